// What a rollout promises, judged by what the simulated programs really did.

import { subjectsOf } from '@reknit/config';
import type { ProcessComponent } from '@reknit/kinds';
import { isUnderWay, type RolloutRecord } from '@reknit/rollout';
import { isBroken, type Launched } from './programs.js';

/** The version of each instance, without the jobs. */
type Versions = ReadonlyMap<string, string>;

export interface RolloutHistory {
  readonly before: readonly ProcessComponent[];
  readonly after: readonly ProcessComponent[];
  /** An operator cancels the rollout after this time, or replaces it by one to these components. */
  readonly meanwhile?: { readonly afterMs: number; readonly request: 'cancel' | readonly ProcessComponent[] } | undefined;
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
    const [old, next] = [versionsOf(before), versionsOf(after)];
    const started = all.filter(({ subject }) => old.has(subject) || next.has(subject));
    const sound = started.filter(({ subject, version }) => !isBroken(subject, version));
    const isRepeated = new Set(sound.map(({ subject, version }) => `${subject} ${version}`)).size < sound.length;
    return !isRepeated && started.every(({ subject }) => old.get(subject) !== next.get(subject));
  },
  'a failure, and nothing else, leads back to the previous declaration': ({ before, after, meanwhile, writes, moments }) => {
    const last = typeof meanwhile?.request === 'object' ? meanwhile.request : after;
    const isBad = (each: ProcessComponent): boolean => subjectsOf(each).some((subject) => isBroken(subject, each.command[2]!));
    const fails = meanwhile?.request === 'cancel' || last.some(isBad);
    const goal = versionsOf(fails ? before : last);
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
  // The next agent cannot know how a run has ended that its predecessor began, so it runs the job once more.
  'a job that fails is not repeated, and no older one runs instead': ({ after, started }) =>
    after
      .filter(({ policy, command }) => policy.oneShot === true && command[2] === 'broken')
      .map((job) => started.filter(({ subject }) => subjectsOf(job).includes(subject)))
      .every((runs) => runs.length <= 2 && runs.every(({ version }) => version === 'broken')),
  'it ends': ({ writes }) => writes.length > 0 && !isUnderWay(writes.at(-1)?.record.rollout),
};

export const brokenPromises = (history: RolloutHistory): readonly string[] =>
  Object.entries(CHECKERS).flatMap(([promise, holds]) => (holds(history) ? [] : [promise]));
