// Adds a suspected change to a cause: what it was, when it came, and the way back.

import { codeAndValues, joined, type Message, type Said, say } from '@reknit/base/codes';
import type { CauseEvidence, RootCause } from '@reknit/model';
import { isFilePath } from '@reknit/model';
import { describeSpan, explanationOf, system } from '../causes/cause-entry.js';
import { isInServersWords, isSpecific, likely, nameOf, type Witness } from './links.js';
import { overrules, type Scene, type Suspect } from './suspects.js';

const RIVALS_MAX = 2;

const fileOf = ({ change }: Suspect): string | Message => change.what[0] ?? say('term.some-file');

function describe(suspect: Suspect): Message {
  const { kind, what, revision } = suspect.change;
  const { component } = suspect.witness.place;
  if (kind === 'job') return say('term.change-job', { component });
  if (kind === 'container') return say('term.change-container', { component, what });
  if (kind === 'deploy') return say('term.change-deploy', { component, revision, what });
  return say('term.change-edit', { component, file: fileOf(suspect) });
}

/** Returns what is left to say of the mechanism beside this change. */
export function mechanismBeside(suspect: Suspect, scene: Scene): RootCause {
  const { cause } = scene;
  if (cause === undefined || overrules(suspect, scene)) {
    const summary = say('cause.recent-change', { change: describe(suspect) });
    const evidence = cause?.evidence.filter(({ source }) => source === 'log' || source === 'probe') ?? [];
    return { ...likely('recent-change', summary, say('fix.recent-change')), location: 'deployment', evidence };
  }
  const error = cause.name === 'new-error' ? cause.values?.error : undefined;
  if (typeof error !== 'string') return cause;
  const summary = isInServersWords(cause) ? { text: cause.summary, ...codeAndValues(cause) } : say('cause.new-error', { error });
  const told = explanationOf({ summary, nextStep: say('fix.new-error') });
  return { ...cause, ...told, location: 'deployment', restartCures: false };
}

function wayBack(suspect: Suspect, { heard }: Scene): readonly Said[] {
  const { kind, what, revision, rollback, isRollingOut, from } = suspect.change;
  const { component, host, isOnlyHost } = suspect.witness.place;
  if (kind === 'job') return [say('fix.recent-change.job', { component })];
  if (kind === 'container') return [say('fix.recent-change.container', { component, what })];
  const restore = (file: string | Message): Said =>
    isOnlyHost
      ? say('fix.recent-change.edit-here', { file, component })
      : say('fix.recent-change.edit', { file, component, host });
  if (kind !== 'deploy') return [restore(fileOf(suspect))];
  const files = what.filter(isFilePath);
  const ofFiles = files.length === 0 ? [] : [restore(files.join(', '))];
  if (files.length > 0 && files.length === what.length) return ofFiles;
  const jobs = heard.filter(({ timeline }) =>
    timeline?.changes.some((each) => each.kind === 'job' && (each.from >= from || each.revision === revision)),
  );
  const undo =
    rollback === undefined
      ? say(isOnlyHost ? 'fix.recent-change.earlier' : 'fix.recent-change.earlier-fleet', { revision })
      : rollback === 'fleet'
        ? say('fix.recent-change.fleet', { revision })
        : isOnlyHost
          ? say('fix.recent-change.deploy-here', { revision })
          : say('fix.recent-change.deploy', { revision, host });
  const names = [...new Set(jobs.map(({ place }) => place.component))];
  const step = isRollingOut ? say('fix.recent-change.rolling-out', { revision, step: undo }) : undo;
  return [...(names.length === 0 ? [] : [say('fix.recent-change.migrated', { jobs: names })]), step, ...ofFiles];
}

function historyOf(suspect: Suspect, now: number): CauseEvidence {
  const { from, writtenAt } = suspect.change;
  const values = { change: describe(suspect), age: describeSpan(now - (writtenAt ?? from)) };
  if (writtenAt === undefined) return { source: 'history', ...say('evidence.change', values) };
  return { source: 'history', ...say('evidence.change-read', { ...values, read: describeSpan(now - from) }) };
}

/** Returns the healthy siblings, if the deploy has reached none of them. Probes that miss the failure prove nothing. */
function sparedBy({ relation, change, witness }: Suspect, siblings: readonly Witness[]): readonly Witness[] {
  const lacksIt = ({ timeline }: Witness): boolean =>
    timeline?.changes.every(({ revision }) => revision !== change.revision) === true;
  const isReplaced = change.kind === 'deploy' && !change.what.includes('instances');
  return relation === 'own' && isReplaced && witness.signs.state === 'failing' && siblings.every(lacksIt) ? siblings : [];
}

/** Nothing shows whether a release's migration has broken the schema, or its code expects more than the migration has done. */
const partnerOf = ({ change }: Suspect, suspects: readonly Suspect[]): Suspect | undefined =>
  change.kind === 'job'
    ? suspects.find(
        (each) => each.relation === 'own' && each.change.kind === 'deploy' && each.change.revision === change.revision,
      )
    : undefined;

/** @param suspects the likeliest first */
export function withBlame(cause: RootCause, suspects: readonly Suspect[], scene: Scene, siblings: readonly Witness[]): RootCause {
  const [suspect] = suspects;
  if (suspect === undefined) return cause;
  const { kind } = suspect.change;
  const { component } = suspect.witness.place;
  const distinct = suspects.filter((each, at) => suspects.findIndex((one) => describe(one).text === describe(each).text) === at);
  const spared = sparedBy(suspect, siblings);
  const partner = partnerOf(suspect, suspects);
  const change = partner ? say('term.change-both', { job: describe(suspect), deploy: describe(partner) }) : describe(suspect);
  const since = cause.name === 'recent-change' ? [] : [say('cause.recent-change.since', { change })];
  // The usual advice for a schema is to run a migration, which is wrong if one has broken it.
  const isUseful = isSpecific(cause) && !(kind === 'job' && cause.name === 'schema-mismatch');
  const fix = isUseful ? [say('fix.recent-change.or', { step: { text: cause.nextStep, ...cause.coded?.nextStep } })] : [];
  return {
    ...cause,
    ...explanationOf({
      summary: joined([{ text: cause.summary, ...codeAndValues(cause) }, ...since]),
      nextStep: joined([...wayBack(suspect, scene), ...fix]),
    }),
    ...(spared.length > 0 && scene.path.length === 1 && !isSpecific(cause) && { confidence: 'confirmed' }),
    change: { kind: kind === 'container' || kind === 'restart' ? 'deploy' : kind, component },
    evidence: [
      ...cause.evidence.filter(({ code }) => code !== 'evidence.changed' && code !== 'evidence.examined'),
      ...distinct.slice(0, 1 + RIVALS_MAX).map((each) => historyOf(each, scene.path[0]!.timeline!.now)),
      ...(spared.length > 0 ? [system(say('evidence.spared', { healthy: spared.map(nameOf) }))] : []),
    ],
  };
}
