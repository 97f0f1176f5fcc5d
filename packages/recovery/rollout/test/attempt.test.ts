import { expect, test } from 'vitest';
import { Attempt } from '../src/attempt.js';

test.each([
  ['a database is asked again', { replication: {} }, 1000, { command: { kind: 'wait' } }],
  ['a database fails in the end', { replication: {} }, 11_000, { finished: { outcome: 'failed' } }],
  ['a program fails at once', {}, 1000, { finished: { outcome: 'failed' } }],
])('after a refused start on the way back, %s', (_, policy, afterMs, expected) => {
  const status = { subjects: [{ subject: 'db-1', state: 'halted' }], open: [], pauses: [], modes: [] };
  const instances = { drift: () => [], policy: () => policy, whyNotStartable: () => undefined, lastLines: () => [] };
  const view = { now: 0, soakMs: 0, status: () => status, instances: () => instances };
  const context = { declaration: { components: [] }, rollout: { by: 'me' }, readyAt: new Map(), backAt: new Map() };
  const attempt = new Attempt({ action: 'start', subject: 'db-1', isRestoring: true }, context, view);
  const { command } = attempt.look(view);
  expect(command.kind).toBe('restart');
  expect(attempt.answered({ ...view, now: afterMs }, { ...command, result: { failure: 'it is held' } })).toMatchObject(expected);
});
