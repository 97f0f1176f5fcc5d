// The processes of a container are in the host's process table, and may name the same paths as the host's own.
import { mkdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { createProcessGroups } from '../../packages/drivers/linux/src/processes/process-group.js';
import { markedIn } from '../../packages/drivers/programs/src/process/instance-processes.js';
import { serversIn } from '../../packages/drivers/redis/src/other-server.js';
import { createNodeProcesses } from '../../packages/runtime/src/node/index.js';
import { useBench } from '../support/reknit-command.js';

test.each([
  ['a directory of its own at the same path is left alone', 'mount -t tmpfs tmpfs "$0"', false],
  ['the same directory is found', 'true', true],
])('a process in another mount namespace with %s', async (_, mount, isFound) => {
  const site = useBench();
  const directory = site.path('data');
  mkdirSync(directory);
  const server = 'redis-server --port 0 --unixsocket socket --set-proc-title no';
  const script = `${mount}; cd "$0"; REKNIT_INSTANCE="cache-1@$0" exec ${server}`;
  await site.startProgram('unshare', '--map-root-user', '--mount', 'sh', '-ec', script, directory).said(/ready to accept/i);
  const subjects = markedIn(createProcessGroups(createNodeProcesses()), directory).map(([subject]) => subject);
  expect([subjects, (await serversIn(directory)).length]).toEqual(isFound ? [['cache-1'], 1] : [[], 0]);
});
