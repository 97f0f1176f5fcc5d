import { vi } from 'vitest';
import { Group } from '../../src/group/group.js';

/** Returns how often each shard's replicas call this method of theirs while the action runs. */
export function shardCalls(method: 'onPart' | 'beginTurn' | 'tick', action: () => void): number {
  const spy = vi.spyOn(Group.prototype, method);
  action();
  const count = spy.mock.contexts.filter((group) => (group as Group).name.includes('/')).length;
  spy.mockRestore();
  return count;
}
