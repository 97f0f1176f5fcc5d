// When instances of one program fail alike, one is restarted as a trial, and the others follow only if that has helped. The state
// of the trial is read from their incidents, so it outlasts the agent.
import type { Millis } from '@reknit/base';
import { type Incident, isClosed, isFailingProbe, isFinal } from '@reknit/model';
import { allowsTrials, hasTriedRestart, isOutside, type Trial, WITHHELD_MS_MAX } from '@reknit/repair';
import type { HostContext } from './host-context.js';

/** Failures that begin further apart are not taken for one. */
const ALIKE_WITHIN_MS: Millis = 60_000;

export function trialOf(host: HostContext, subject: string): Trial | undefined {
  const supervisor = host.supervisors.get(subject);
  const own = supervisor?.incident ?? supervisor?.handedOver;
  if (own === undefined || !allowsTrials(host.policy(subject))) return undefined;
  const all = [subject, ...host.beside(subject).map((kin) => kin.subject)];
  if (all.length === 1) return undefined;
  const tried = host
    .once(`restarts in ${host.policy(subject).group}`, () => restartsAmong(host, new Set(all)))
    .filter((each) => isAlike(each, own));
  const cured = tried.findLast(
    ({ phase, subject: other }) =>
      phase.kind === 'resolved' && phase.at > own.moments.onset && other !== subject && serves(host, other),
  );
  if (cured !== undefined) return { kind: 'helped', at: cured.phase.at };
  const [first, ...later] = tried.filter((each) => !isFinal(each)).sort((a, b) => triedAt(a) - triedAt(b));
  const onTrial = new Set([first, ...later].map((trial) => trial?.subject));
  const isServed = all.some((each) => !onTrial.has(each) && host.once(`${each} serves`, () => serves(host, each)));
  if (isServed && !hasOutsideCause(own)) return undefined;
  if (first !== undefined && first.subject !== subject && host.stamp() < turnOf(host, own, first, later))
    return { kind: 'unproven', subject: first.subject };
  return isServed ? undefined : { kind: 'due' };
}

const restartsAmong = (host: HostContext, subjects: ReadonlySet<string>): readonly Incident[] =>
  host.incidents().filter((each) => subjects.has(each.subject) && hasTriedRestart(each));

/** Another instance may hold, unseen, what all of them wait for. So in a long outage the others are restarted in turn, but seldom. */
function turnOf(host: HostContext, own: Incident, first: Incident, later: readonly Incident[]): number {
  const rounds = host.beside(own.subject).length;
  const ends = later.map(
    (each) =>
      Math.max(triedAt(each), host.recall(each.subject).budget.lastAt) + WITHHELD_MS_MAX * (each.id === own.id ? rounds : 1),
  );
  const isUnderWay = !isClosed(own) && hasTriedRestart(own);
  return isUnderWay ? 0 : Math.max(triedAt(first) + WITHHELD_MS_MAX, ...ends);
}

const triedAt = ({ moments }: Incident): number => moments.firstAction ?? moments.onset;
const hasOutsideCause = ({ rootCause }: Incident): boolean => rootCause !== undefined && isOutside(rootCause);

function isAlike(other: Incident, own: Incident): boolean {
  const laterMs = other.moments.onset - own.moments.onset;
  // A trial may have turned into a crash loop, or an operator's restart may have taken its place.
  if (hasOutsideCause(own)) return laterMs >= -ALIKE_WITHIN_MS || other.rootCause?.name === own.rootCause?.name;
  // The other one only suffers from what this one holds.
  if (own.rootCause?.confidence === 'confirmed' && hasOutsideCause(other)) return false;
  return (
    Math.abs(laterMs) <= ALIKE_WITHIN_MS &&
    other.diagnosis !== undefined &&
    other.runs.some(({ process }) => process !== undefined)
  );
}

/** An instance about which only a metric or a log pattern complains still serves. */
function serves(host: HostContext, subject: string): boolean {
  const state = host.supervisors.get(subject)?.state;
  return state?.kind === 'living' && !host.signals(subject).some((signal) => signal.at >= state.since && isFailingProbe(signal));
}
