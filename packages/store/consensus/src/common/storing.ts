// Builds a turn's store effect from the log, the hard state and the waiting promises, and handles its acknowledgement.
import { assert } from '@reknit/base';
import type { Outbox } from '../outbox.js';
import type { StoreEffect } from '../replica.js';
import type { Entry, HardState } from '../types.js';
import { type Core, clock } from './core.js';

type Storing = Pick<Core, 'log' | 'promises' | 'storeSequence' | 'storedSequence' | 'diskAnsweredAt' | 'now'>;

export const mustStore = ({ log, promises }: Pick<Core, 'log' | 'promises'>, current: HardState): boolean =>
  log.hasUnstored || promises.mustStore(current);

const NO_ENTRIES: readonly Entry[] = [];

/** Collects, at the end of a turn, the changes of the log and the hard state, and the promises that depend on them. */
export function takeStore<Message>(
  state: Storing & { readonly outbox: Outbox<Message> },
  current: HardState,
): StoreEffect<Message> | undefined {
  const { log, promises, outbox } = state;
  if (!mustStore(state, current)) {
    outbox.settlePromises(state.storedSequence < state.storeSequence ? state.storeSequence : undefined);
    return undefined;
  }
  if (state.storedSequence === state.storeSequence) state.diskAnsweredAt = clock(state);
  const sequence = ++state.storeSequence;
  const hardState = promises.handOut(sequence, current);
  const { truncateFrom, entries } = log.hasUnstored ? log.handOut(sequence) : { truncateFrom: undefined, entries: NO_ENTRIES };
  return { sequence, truncateFrom, entries, hardState, durableThrough: log.contiguous, unlocks: outbox.takeUnlocks() };
}

/** After this the protocol may count its own vote or its own copies. */
export function acknowledgeStored<Message>(
  state: Storing & Pick<Core, 'delivered'> & { readonly outbox: Outbox<Message> },
  sequence: number,
): void {
  assert(sequence <= state.storeSequence, 'only what was handed out is stored', () => ({ sequence, last: state.storeSequence }));
  state.storedSequence = sequence;
  state.diskAnsweredAt = clock(state);
  state.log.acknowledge(sequence);
  state.promises.acknowledge(sequence);
  state.outbox.acknowledge(sequence);
  state.log.release(state.delivered);
}
