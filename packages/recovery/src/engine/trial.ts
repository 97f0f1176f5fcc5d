// When instances of one program fail alike, one is restarted as a trial, and the others follow only if that has helped. The state
// of the trial is read from their incidents, so it outlasts the agent.
import type { Millis } from '@reknit/base';
import { isFailingProbe } from '../detect/signal.js';
import { isAlive } from '../faults/shared/process.js';
import { type Incident, isFinal } from '../incidents/incident.js';
import { DISRUPTIVE } from '../recover/brakes.js';
import { isPlainProgram, type Trial, WITHHELD_MS_MAX } from '../recover/cause-rules.js';
import type { HostContext } from './host-context.js';

/** Failures that begin further apart are not taken for one. */
const ALIKE_WITHIN_MS: Millis = 60_000;

export function trialOf(host: HostContext, subject: string): Trial | undefined {
  const onset = host.supervisors.get(subject)?.incident?.moments.onset;
  if (onset === undefined) return undefined;
  const policy = host.policy(subject);
  const others = host.beside(subject).map((kin) => kin.subject);
  if (others.length === 0 || !isPlainProgram(policy) || policy.state === 'volatile') return undefined;
  const tried = host.incidents().filter((each) => others.includes(each.subject) && isTrial(each, onset));
  const unproven = tried.find((each) => !isFinal(each) && host.stamp() - (each.moments.firstAction ?? onset) < WITHHELD_MS_MAX);
  if (tried.some((each) => each.phase.kind === 'resolved' && each.phase.at > onset && serves(host, each.subject)))
    return { kind: 'helped' };
  if ([subject, ...others].some((each) => each !== unproven?.subject && serves(host, each))) return undefined;
  const isOnTrial = host.supervisors.get(subject)?.incident?.runs.some(({ action }) => DISRUPTIVE.has(action));
  return unproven === undefined || isOnTrial ? { kind: 'due' } : { kind: 'unproven', subject: unproven.subject };
}

const isTrial = ({ diagnosis, moments, runs }: Incident, onset: number): boolean =>
  diagnosis !== undefined &&
  isAlive(diagnosis.facts) &&
  Math.abs(moments.onset - onset) <= ALIKE_WITHIN_MS &&
  runs.some(({ action }) => DISRUPTIVE.has(action));

/** An instance about which only a metric or a log pattern complains still serves. */
function serves(host: HostContext, subject: string): boolean {
  const state = host.supervisors.get(subject)?.state;
  return state?.kind === 'living' && !host.signals(subject).some((signal) => signal.at >= state.since && isFailingProbe(signal));
}
