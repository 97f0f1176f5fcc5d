// The status of a ReconfigurableReplica: that of its replica, and how far the hand-over between two epochs has come.
import { unreachable } from '@reknit/base';
import { higher } from '../index-arithmetic.js';
import type { ReplicaStatus } from '../replica.js';
import { noRound } from '../types.js';
import { mayLeave } from './end-announcement.js';
import { preflightOf } from './preflight.js';
import { endOf, type ReconfigurableState } from './state.js';
import type { HandOver, ReconfigurableStatus } from './types.js';

export function statusOf(state: ReconfigurableState): ReconfigurableStatus {
  const { stage, start, phase } = state;
  const replica = phase.kind === 'running' ? phase.engine.status() : idle(state);
  const { epoch, protocol } = stage;
  const preflight = preflightOf(state);
  const { role, round, leader, commit, last, ready, phase: protocolPhase, stopSign, resigned, progress } = replica;
  const handOver = handOverOf(state, replica);
  // The fields are written out because this runs in every turn, and a spread costs as much as the rest of the turn.
  return {
    role,
    round,
    leader,
    commit,
    last,
    ready,
    phase: protocolPhase,
    stopSign,
    resigned,
    progress,
    epoch,
    protocol,
    stage,
    start,
    handOver,
    preflight,
  };
}

const RUNNING: HandOver = { kind: 'running' };

function handOverOf(state: ReconfigurableState, { stopSign }: ReplicaStatus): HandOver {
  const { phase } = state;
  switch (phase.kind) {
    case 'running':
      if (state.informed !== undefined) return { kind: 'catching-up', end: state.informed.end };
      return stopSign === undefined ? RUNNING : { kind: 'stopping', index: stopSign };
    case 'beginning':
      return { kind: 'ended', end: phase.end };
    case 'retired':
      return { kind: 'retired', end: phase.end, mayLeave: mayLeave(state) };
    default:
      return unreachable(phase);
  }
}

/** The status between two epochs. */
function idle(state: ReconfigurableState): ReplicaStatus {
  const end = endOf(state);
  return {
    role: state.stage.voters.includes(state.self) ? 'follower' : 'learner',
    round: noRound,
    leader: undefined,
    commit: state.delivered,
    last: higher(state.durable, end?.index ?? state.delivered),
    ready: false,
    phase: undefined,
    stopSign: end?.index,
    resigned: undefined,
    progress: [],
  };
}
