// With `hidepid`, /proc hides the processes of other users.
import { chmodSync } from 'node:fs';
import { expect } from 'vitest';
import { entryOf } from '../../packages/drivers/linux/src/processes/proc-table.js';
import { test } from '../support/apply-site.js';
import { COMMAND_PACE, LAUNCHER } from '../support/reknit-command.js';

/** The agent stays root, so that it can read the checkout, but loses the right to inspect the processes of others. */
const RESTRICTED = 'mount -t proc -o hidepid=ptraceable proc /proc; exec setpriv --bounding-set -sys_ptrace "$@"';

test('a program that /proc hides is started once, adopted by the next agent, restarted and stopped', async ({ site }) => {
  chmodSync(site.directory, 0o777);
  site.declare({
    worker: {
      driver: 'process',
      user: 'nobody',
      command: ['sh', '-c', "cut -d' ' -f4 /proc/self/stat >> starts; exec sleep 600"],
    },
  });
  const up = site.startProgram(
    'unshare',
    '--mount',
    'sh',
    '-ec',
    RESTRICTED,
    'sh',
    process.execPath,
    LAUNCHER,
    'up',
    '-f',
    'reknit.yaml',
  );
  const living = (): readonly boolean[] => site.lines('starts').map((pid) => entryOf(Number(pid)) !== undefined);
  await up.said(/Ctrl-C stops/);
  process.kill(site.agent(), 'SIGKILL');
  await up.said(/the agent is back/);
  await expect.poll(() => site.command('status'), COMMAND_PACE).toMatchObject({ code: 0 });
  expect(living()).toEqual([true]);
  process.kill(Number(site.lines('starts')[0]), 'SIGKILL');
  await expect.poll(living).toEqual([false, true]);
  await up.kill('SIGINT');
  expect(living()).toEqual([false, false]);
});
