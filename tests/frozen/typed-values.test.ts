import { expect, test } from 'vitest';
import { LAUNCHER } from '../support/reknit-command.js';
import type { TypedFindings } from './inside/open-typed-values.js';
import { Sandbox } from './sandbox.js';
import { TYPED_VALUES, unpack } from './sets.js';

test('a deployment of 0.6.0 keeps its data under values that are now refused, and its private store closes', async () => {
  using sandbox = new Sandbox();
  unpack(TYPED_VALUES.name, sandbox.project);
  expect(JSON.parse(await sandbox.run('open-typed-values.ts', TYPED_VALUES.name, LAUNCHER))).toEqual({
    warned: [['data', 'backup', 'log', 'settings.unixsocketperm', 'env.REDIS_PASSWORD', 'user'], []],
    kept: ['yes', 'yes'],
    answerToStranger: expect.stringContaining('this is the private store'),
  } satisfies TypedFindings);
});
