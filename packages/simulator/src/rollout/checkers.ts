// What a rollout promises, judged by what the simulated programs really did.
import { type ProcessComponent, subjectsOf } from '@reknit/drivers';
import { isUnderWay, type RolloutRecord } from '@reknit/recovery/rollout';
import { isBroken, type Launched } from './programs.js';

/** The version of each instance, without the jobs. */
type Versions = ReadonlyMap<string, string>;

export interface RolloutHistory {
  readonly before: readonly ProcessComponent[];
  readonly after: readonly ProcessComponent[];
  /** The processes that were started after the request. */
  readonly started: readonly Launched[];
  /** What served after each event. */
  readonly moments: readonly Versions[];
  /** Each durable record, with the programs at the moment of its write. */
  readonly writes: readonly { readonly record: RolloutRecord; readonly serving: Versions; readonly living: readonly string[] }[];
}

const versionsOf = (components: RolloutRecord['declaration']['components']): Versions =>
  new Map(
    (components as readonly ProcessComponent[])
      .filter(({ policy }) => policy.oneShot !== true)
      .flatMap((each) => subjectsOf(each).map((one) => [one, each.command[2]!])),
  );

const areEqual = (one: Versions, other: Versions): boolean =>
  one.size === other.size && [...one].every(([subject, version]) => other.get(subject) === version);

const CHECKERS: Readonly<Record<string, (history: RolloutHistory) => boolean>> = {
  'at most one instance is out at a time': ({ before, after, moments }) => {
    const kept = [...versionsOf(before).keys()].filter((subject) => versionsOf(after).has(subject));
    return moments.every((serving) => kept.filter((subject) => !serving.has(subject)).length <= 1);
  },
  // The engine may try a broken version again before the rollout has noticed its exit. A job runs at least once.
  'nothing is restarted needlessly or twice': ({ before, after, started: all }) => {
    const started = all.filter(({ finishedAt }) => finishedAt === undefined);
    const [old, next] = [versionsOf(before), versionsOf(after)];
    const sound = started.filter(({ subject, version }) => !isBroken(subject, version));
    const isRepeated = new Set(sound.map(({ subject, version }) => `${subject} ${version}`)).size < sound.length;
    return !isRepeated && started.every(({ subject }) => old.get(subject) !== next.get(subject));
  },
  'a failure, and nothing else, leads back to the previous declaration': ({ before, after, writes, moments }) => {
    const fails = [...versionsOf(after)].some(([subject, version]) => isBroken(subject, version));
    const goal = versionsOf(fails ? before : after);
    return writes.at(-1)?.record.rollout?.phase === (fails ? 'restored' : 'applied') && areEqual(moments.at(-1)!, goal);
  },
  'done is recorded only when it is true': ({ writes }) =>
    writes.every(({ record: { rollout, declaration }, serving, living }) => {
      const declared = versionsOf(declaration.components);
      if (rollout?.phase === 'applied' || rollout?.phase === 'restored') return areEqual(serving, declared);
      const last = rollout?.steps?.findLast(({ outcome }) => outcome !== undefined);
      if (last?.outcome !== 'done') return true;
      const { subject } = last;
      return declared.has(subject) ? serving.get(subject) === declared.get(subject) : !living.includes(subject);
    }),
  'a changed job finishes before a new version of its dependants starts': ({ after, started }) =>
    after.every((component) => {
      const startsOf = (each: ProcessComponent): readonly Launched[] =>
        started.filter(({ subject, version }) => subjectsOf(each).includes(subject) && version === each.command[2]);
      const jobs = after.filter(({ name, policy }) => policy.oneShot === true && component.policy.dependsOn.includes(name));
      const hasFinished = (job: ProcessComponent, by: number): boolean =>
        startsOf(job).some(({ finishedAt }) => finishedAt !== undefined && finishedAt <= by);
      return jobs.every((job) => startsOf(component).every(({ at }) => hasFinished(job, at)));
    }),
  'it ends': ({ writes }) => writes.length > 0 && !isUnderWay(writes.at(-1)?.record.rollout),
};

export const brokenPromises = (history: RolloutHistory): readonly string[] =>
  Object.entries(CHECKERS).flatMap(([promise, holds]) => (holds(history) ? [] : [promise]));
