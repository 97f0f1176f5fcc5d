// These faults hit a member's process.
import type { Millis } from '@reknit/base';
import type { FaultScene, HealingFault } from './healing-fault.js';

/** This is as long as a large garbage collection. A detector that takes it for a hang restarts healthy members. */
const SHORT_PAUSE_MS: Millis = 150;
/** This is several times as long as the engine should wait for a blocked event loop. */
const BLOCKED_MS: Millis = 30_000;
const EXIT_CODE = 37;

export const CRASH: HealingFault = {
  kind: 'crash',
  right: 'crash',
  response: 'heal',
  strike: ({ victim }) => victim.member.kill(),
};

export const CRASH_ALL: HealingFault = {
  kind: 'crash-all',
  right: 'crash',
  response: 'heal',
  spreads: 'to others',
  strike: ({ supervisedMembers }) => {
    for (const { member } of supervisedMembers) member.kill();
  },
};

export const HANG: HealingFault = {
  kind: 'hang',
  right: 'hang',
  response: 'heal',
  strike: ({ victim }) => victim.stop(),
};

export const SHORT_PAUSE: HealingFault = {
  kind: 'short-pause',
  right: 'silence',
  response: 'nothing',
  strike: (scene) => {
    scene.victim.stop();
    goOnAfter(scene, SHORT_PAUSE_MS);
  },
};

export const BLOCKED_LOOP: HealingFault = {
  kind: 'blocked-loop',
  right: 'blocked-loop',
  response: 'heal',
  passesAfter: BLOCKED_MS,
  strike: (scene) => {
    scene.victim.compute();
    goOnAfter(scene, BLOCKED_MS);
  },
};

export const CRASH_LOOP: HealingFault = {
  kind: 'crash-loop',
  right: 'crash-loop',
  response: 'escalate',
  strike: ({ victim }) => {
    victim.exitsWith = EXIT_CODE;
    victim.member.kill();
  },
  removeCause: ({ victim }) => {
    victim.exitsWith = undefined;
  },
};

/** The member's flags were changed while it ran, and no longer fit its data. This shows only at its next start. */
export const CONFIG_ERROR: HealingFault = {
  kind: 'config-error',
  right: 'config-error',
  response: 'escalate',
  strike: ({ victim }) => {
    const { protocol } = victim.member.member!.group('default')!;
    victim.flags = { protocol: protocol.name === 'raft' ? 'zab' : 'raft' };
    victim.member.kill();
  },
  removeCause: ({ victim }) => {
    victim.flags = {};
  },
};

export const TWO_AT_ONCE: HealingFault = {
  kind: 'two-at-once',
  right: 'crash',
  alsoRight: ['hang'],
  response: 'heal',
  spreads: 'to others',
  strike: ({ supervisedMembers, victim }) => {
    victim.member.kill();
    supervisedMembers.find((supervisedMember) => supervisedMember !== victim)?.stop();
  },
};

export const NOTHING: HealingFault = { kind: 'nothing', right: 'silence', response: 'nothing', strike: () => undefined };

function goOnAfter({ victim, after }: FaultScene, duration: Millis): void {
  const { process } = victim.member;
  if (process !== undefined) after(duration, () => victim.goOn(process));
}
