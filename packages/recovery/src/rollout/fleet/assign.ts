// Decides, without side effects, which host attempts the current step. A step names an instance and no host, so it follows an
// instance that moves.
import type { Millis } from '@reknit/base';
import type { Component, ComponentRules } from '../components.js';
import type { Progress } from '../contract.js';
import { HELD_FOR_MS } from '../reconcile.js';
import { compareStamps, componentOf, type FleetRecord, isRemoval, type Step } from '../record.js';
import { pauseOf } from '../traffic.js';
import type { Ages, HostSurvey } from './protocol.js';
import { driftOn, isMovable, ownerOf, restraintAmong, statusOn } from './whole.js';

/** A watchdog replaces an agent well within this time. */
const AGENT_BACK_WITHIN_MS: Millis = 30_000;
/** The slowest move is that of a new instance whose first host is down, which waits a minute for that host. */
const MOVED_WITHIN_MS: Millis = 75_000;

export type Assignment =
  /** `reliesOn` names the instances that serve while this one is stopped, by what their hosts have seen so far. */
  | { readonly kind: 'attempt'; readonly host: string; readonly reliesOn?: readonly string[] }
  | { readonly kind: 'finish'; readonly step: Step }
  /** `out` names the instances that do not serve now. */
  | { readonly kind: 'wait'; readonly progress: Progress; readonly out?: readonly string[] };

export interface Question {
  readonly rules: ComponentRules;
  readonly record: FleetRecord;
  readonly hosts: readonly HostSurvey[];
  /** Every host of the fleet has answered. */
  readonly isComplete: boolean;
  /** The time for which the step has waited, apart from restraints. */
  readonly waitedMs: Millis;
  readonly backAgoMs: Ages;
  /** The instances whose probes have just failed. */
  readonly failing?: readonly string[];
}

const finish = (step: Step, outcome: 'skipped' | 'failed', detail: string): Assignment => ({
  kind: 'finish',
  step: { ...step, outcome, detail },
});

export function assign(step: Step, question: Question): Assignment {
  const { record, hosts } = question;
  const { subject } = step;
  const following = hosts.filter(({ stamp, isFollowing }) => isFollowing && compareStamps(stamp, record.stamp) === 0);
  const begun = following.find(({ isAttempting }) => isAttempting) ?? following.find(({ finished }) => finished !== undefined);
  if (begun?.finished !== undefined) return { kind: 'finish', step: { ...begun.finished, host: begun.host } };
  if (begun !== undefined) return { kind: 'attempt', host: begun.host };
  const restraint = restraintAmong(hosts, [subject]);
  if (restraint !== undefined) return { kind: 'wait', progress: { restraint } };
  const component = record.declaration.components.find(({ name }) => name === componentOf(subject));
  // After a change of `hosts`, one host removes the instance and another starts it.
  const concerned = hosts.filter((host) => (driftOn(host, subject)?.presence === 'surplus') === isRemoval(step));
  const owner = ownerOf(concerned, subject);
  if (owner === undefined) return withoutOwner(step, component, question);
  if (!following.includes(owner)) return leaveOut(step, component, `host ${owner.host} does not run this revision`);
  return spareLastServing(step, component, owner.host, question) ?? { kind: 'attempt', host: owner.host };
}

function withoutOwner(step: Step, component: Component | undefined, { hosts, isComplete, waitedMs }: Question): Assignment {
  if (isRemoval(step) && isComplete) return { kind: 'finish', step: { ...step, outcome: 'done' } };
  if (step.action === 'remove') return finish(step, 'skipped', 'its host is down, and removes it when it returns');
  const seen = hosts.flatMap((host) => statusOn(host, step.subject) ?? []);
  const held = seen.flatMap(({ heldBy = [] }) => heldBy)[0];
  const limitMs = held !== undefined ? HELD_FOR_MS : isMovable(component) ? MOVED_WITHIN_MS : AGENT_BACK_WITHIN_MS;
  const cause = held ?? (seen[0]?.reason === undefined ? 'its host does not answer' : `it ${seen[0].reason}`);
  if (waitedMs < limitMs) return { kind: 'wait', progress: { waitingFor: `a host that runs it: ${cause}`, isPausing: true } };
  // No host is down and no operator holds it back, so the declaration is why it runs nowhere.
  if (isComplete && held === undefined && step.isRestoring !== true) return finish(step, 'failed', `no host takes it: ${cause}`);
  return leaveOut(step, component, cause);
}

/** The dependants of a job must not go on without it. */
const leaveOut = (step: Step, component: Component | undefined, cause: string): Assignment =>
  finish(step, component?.policy.oneShot === true && step.isRestoring !== true && !isRemoval(step) ? 'failed' : 'skipped', cause);

/** The plan has put the instances that did not serve first, but a host may have been lost since. */
function spareLastServing(
  step: Step,
  component: Component | undefined,
  host: string,
  { rules, hosts, waitedMs, backAgoMs, failing = [] }: Question,
): Assignment | undefined {
  if (component === undefined || !isMovable(component) || component.policy.oneShot === true) return undefined;
  if (step.action !== 'restart' && step.action !== 'remove') return undefined;
  const serves = (subject: string): boolean =>
    !failing.includes(subject) &&
    hosts.some((each) => {
      const { state, incident } = statusOn(each, subject) ?? {};
      return state === 'living' && incident === undefined && !each.drained.includes(subject);
    });
  // As on one host, no rollout waits for an instance that an operator keeps down.
  const isKeptDown = (subject: string): boolean =>
    ['parked', 'held', 'finished'].includes(statusOn(ownerOf(hosts, subject), subject)?.state ?? '');
  const others = rules.subjectsOf(component).filter((each) => each !== step.subject && !isKeptDown(each));
  if (others.length === 0 || !serves(step.subject)) return undefined;
  if (others.some(serves)) {
    // The host would pause too, but it would not notice the loss of another host meanwhile.
    const pauseMs = pauseOf(component, driftOn(ownerOf(hosts, step.subject), step.subject)?.port);
    const recent = others.find((each) => (backAgoMs[each] ?? pauseMs) < pauseMs);
    const waitingFor = `the pause after ${recent}, so that the proxy uses it again`;
    if (recent === undefined) return { kind: 'attempt', host, reliesOn: others.filter(serves) };
    return { kind: 'wait', progress: { waitingFor, isPausing: true } };
  }
  const cause = `it is the last instance of ${component.name} that serves`;
  if (waitedMs < MOVED_WITHIN_MS)
    return {
      kind: 'wait',
      progress: { waitingFor: `${others.join(' or ')} to serve, because ${cause}`, isPausing: true },
      out: others,
    };
  return finish(step, 'failed', `it was left running, because ${cause}; see  reknit why ${others[0]}`);
}
