// The start of a leadership (section 3.4). The leader appends a no-op, because it knows what was decided before only once an entry
// of its own round is decided. Its further duties are the same in every protocol.
import { assert, EMPTY_BYTES } from '@reknit/base';
import { beginLeading } from '../common/leadership.js';
import { appendOwn } from '../common/own-log.js';
import { following } from '../index-arithmetic.js';
import type { RaftState } from './state.js';

export function lead(state: RaftState): void {
  assert(state.leaderSeen === undefined, 'a round has one leader', () => ({ seen: state.leaderSeen, round: state.round }));
  state.leaderSeen = state.self;
  state.suspected = undefined;
  state.role = { ...beginLeading(state), firstOwn: following(state.log.last) };
  appendOwn(state, [EMPTY_BYTES], 'noop');
}
