// Decides, without side effects, which host attempts the current step. A step names an instance and no host, so it follows an
// instance that moves.
import type { Millis } from '@reknit/base';
import { componentOf } from '@reknit/model';
import type { Component } from '../components.js';
import { type Hold, MOVED_WITHIN_MS, pause } from '../last-serving.js';
import { HELD_FOR_MS } from '../reconcile.js';
import { compareStamps, type FleetRecord, isRemoval, type Step } from '../record.js';
import type { HostSurvey } from './protocol.js';
import { driftOn, isMovable, ownerOf, restraintAmong, statusOn } from './whole.js';

/** A watchdog replaces an agent well within this time. */
const AGENT_BACK_WITHIN_MS: Millis = 30_000;

type Assignment = Hold | { readonly kind: 'attempt'; readonly host: string };

interface Question {
  readonly record: FleetRecord;
  readonly hosts: readonly HostSurvey[];
  /** Every host of the fleet has answered. */
  readonly isComplete: boolean;
  /** The time for which the step has waited, apart from restraints. */
  readonly waitedMs: Millis;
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
  return { kind: 'attempt', host: owner.host };
}

function withoutOwner(step: Step, component: Component | undefined, { hosts, isComplete, waitedMs }: Question): Assignment {
  if (isRemoval(step) && isComplete) return { kind: 'finish', step: { ...step, outcome: 'done' } };
  if (step.action === 'remove') return finish(step, 'skipped', 'its host is down, and removes it when it returns');
  const seen = hosts.flatMap((host) => statusOn(host, step.subject) ?? []);
  const held = seen.flatMap(({ heldBy = [] }) => heldBy)[0];
  const limitMs = held !== undefined ? HELD_FOR_MS : isMovable(component) ? MOVED_WITHIN_MS : AGENT_BACK_WITHIN_MS;
  const cause = held ?? (seen[0]?.reason === undefined ? 'its host does not answer' : `it ${seen[0].reason}`);
  if (waitedMs < limitMs) return pause(`a host that runs it: ${cause}`, limitMs - waitedMs);
  // No host is down and no operator holds it back, so the declaration is why it runs nowhere.
  if (isComplete && held === undefined && step.isRestoring !== true) return finish(step, 'failed', `no host takes it: ${cause}`);
  return leaveOut(step, component, cause);
}

/** The dependants of a job must not go on without it. */
const leaveOut = (step: Step, component: Component | undefined, cause: string): Assignment =>
  finish(step, component?.policy.oneShot === true && step.isRestoring !== true && !isRemoval(step) ? 'failed' : 'skipped', cause);
