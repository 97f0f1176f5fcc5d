// Programs inherit their umask and limits from the agent, so its successor must not take those of the shell that upgrades.
import { copyFileSync } from 'node:fs';
import { expect } from 'vitest';
import { type ApplySite, test } from '../support/apply-site.js';
import { LAUNCHER } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE } from '../support/releases.js';

const OLD = releasedLauncher(LAST_RELEASE);
const REPORT =
  'echo $(umask) $(ulimit -Hn) $(ulimit -Ss) $(nice) $(cat /proc/self/oom_score_adj) $(nproc) >> starts; exec sleep 600';
const AT_START = 'umask 077; ulimit -n 3000; ulimit -Ss 4096; echo 100 > /proc/self/oom_score_adj; exec nice -n 2 taskset -c 0';

const inShell = (site: ApplySite, prefix: string, ...words: readonly string[]) =>
  site.startProgram('sh', '-c', `${prefix} "$@"`, 'sh', ...words).ended();

async function start(site: ApplySite, launcher: string): Promise<void> {
  site.declare({ app: { command: ['sh', '-c', REPORT], verify: [{ soak: '100ms' }] } });
  expect(await inShell(site, AT_START, process.execPath, launcher, 'up', '-d', '-f', 'reknit.yaml')).toMatchObject({ code: 0 });
}

async function expectSameSettings(site: ApplySite): Promise<void> {
  expect(await site.command('restart', 'app')).toMatchObject({ code: 0 });
  await expect.poll(() => site.lines('starts')).toHaveLength(2);
  const [before, after] = site.lines('starts');
  expect([before, after]).toEqual([expect.stringMatching(/^0077 3000 4096 \d+ 100 1$/), before]);
}

test('an upgrade from a shell with lower limits leaves programs their settings', async ({ site }) => {
  await start(site, LAUNCHER);
  const agent = site.agent();
  copyFileSync(process.execPath, site.path('node'));
  expect(await inShell(site, 'umask 022; ulimit -n 1024; exec nice -n 9', site.path('node'), LAUNCHER, 'upgrade')).toMatchObject({
    code: 0,
  });
  expect(site.agent()).not.toBe(agent);
  await expectSameSettings(site);
});

test.skipIf(OLD === undefined)(
  'an upgrade from the last release gives the new agent the settings of the old one',
  async ({ site }) => {
    await start(site, OLD!);
    const agent = site.agent();
    expect(await inShell(site, 'umask 022; ulimit -n 1024; exec nice -n 9', process.execPath, LAUNCHER, 'upgrade')).toMatchObject(
      { code: 0 },
    );
    expect(site.agent()).not.toBe(agent);
    await expectSameSettings(site);
  },
);
