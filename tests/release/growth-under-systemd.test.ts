// `reknit grow` on one machine with a real systemd. A script stands in for ssh, and gives each command a scope as a login would.
// The tests follow each other on the same machine.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Run } from '@reknit/model';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CHECKOUT, Machine } from '../owners/machine.js';
import { makeTarballs } from '../support/machines/tarballs.js';
import { COMMAND_PACE } from '../support/reknit-command.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url)).replace(/\/$/, '');
const GROW = 'reknit grow a:/srv/shop/reknit.yaml';
const PATIENCE = { timeout: 180_000, interval: 300 };

const SSH = `#!/bin/bash
case " \${*:1:$#-1} " in *' -G '* | *' -O '*) exit ;; esac
COMMAND=\${!#} exec systemd-run --scope --quiet --collect --slice=logins.slice sh -c 'eval "$(printenv COMMAND)"'`;

/** In the fleet the job waits for the test to choose its exit code. */
const JOB = `[ -n "$IN_FLEET" ] || exit 0
touch /tmp/waiting; until [ -s /tmp/code ]; do sleep 0.1; done
code=$(cat /tmp/code); exit "$code"`;

const DECLARATION = `components:
  job: { command: [sh, job.sh], oneShot: true, start: { within: 10m } }
  worker: { command: [sleep, 1d], verify: [{ soak: 500ms }], recover: { dependsOn: [job] } }
  tick: { command: ["true"], schedule: "*/10 * * * * *" }
  report: { command: [sh, -c, "echo ran | tee -a reports"], schedule: "0 0 29 2 *" }
`;
const TICK_MS = 10_000;
const tickAfter = (at: number): number => at - (at % TICK_MS) + TICK_MS;

describe('a machine that grows under systemd', { timeout: 600_000 }, () => {
  let machine: Machine;
  afterAll(() => machine?.stop());

  const asOwner = (line: string): Promise<string> =>
    machine.run(`cd /srv/shop; runuser -u shop -- env XDG_RUNTIME_DIR=/run/user/$(id -u shop) sh -ec '${line}'`);
  const workerCgroups = async (): Promise<string> =>
    (await machine.try("for pid in $(pgrep -fx 'sleep 1d'); do grep ^0:: /proc/$pid/cgroup; done")).stdout;
  const untilWorkerIn = (unit: RegExp): Promise<void> =>
    expect.poll(workerCgroups, PATIENCE).toMatch(new RegExp(`^0::\\S*/${unit.source}(/\\S*)?$`));
  const untilStage = (stage: string): Promise<void> =>
    expect.poll(() => machine.run('cat /var/lib/reknit/growth.json'), PATIENCE).toContain(`"stage":"${stage}"`);

  const ticks = new Map<string, Run>();

  /** Each run of `tick` must be for the first due time after the start of the one before, whichever side has made them. */
  async function expectSchedulesKept(run: (line: string) => Promise<string>): Promise<void> {
    const runsOf = async (job: string): Promise<readonly Run[]> => JSON.parse(await run(`reknit job runs ${job} --json`)).runs;
    const since = Date.now();
    await expect.poll(async () => (await runsOf('tick')).at(-1)?.startedAt, COMMAND_PACE).toBeGreaterThan(since - TICK_MS);
    for (const tick of await runsOf('tick')) ticks.set(tick.id, tick);
    const all = [...ticks.values()];
    expect(all.slice(1).map(({ dueAt }) => dueAt)).toEqual(all.slice(0, -1).map(({ startedAt }) => tickAfter(startedAt)));
    const reports = (await machine.run('cat /srv/shop/reports')).split('\n');
    expect(await runsOf('report')).toMatchObject(reports.map((line) => ({ trigger: 'manual', log: [line] })));
  }

  /** Resolves once the fleet runs the job. */
  async function beginGrowing(): Promise<{ readonly ended: ReturnType<Machine['try']> }> {
    await machine.run('rm -f /tmp/waiting /tmp/code');
    const ended = machine.try(`${GROW} 2>&1`);
    const isWaiting = machine.try('until [ -e /tmp/waiting ]; do sleep 0.1; done');
    expect(await Promise.race([ended, isWaiting])).toEqual({ code: 0, stdout: '', stderr: '' });
    expect(await workerCgroups()).toBe('');
    return { ended };
  }

  const endLogins = (): Promise<string> => machine.run('systemctl kill --signal=KILL logins.slice');

  beforeAll(async () => {
    machine = await Machine.boot();
    const directory = mkdtempSync(join(tmpdir(), 'reknit-tarball-'));
    try {
      const version = await machine.run('reknit --version');
      await makeTarballs({ directory, atDesk: (name) => join(directory, name!) }, { light: version });
      await machine.write('/root/light.tar.gz', readFileSync(join(directory, 'light.tar.gz')));
    } finally {
      rmSync(directory, { recursive: true });
    }
    await machine.write('/usr/local/bin/ssh', SSH);
    await machine.write('/srv/shop/job.sh', JOB);
    await machine.write('/srv/shop/reknit.yaml', DECLARATION);
    // The tarball links to the libraries and the Node.js of the host.
    await machine.run(`chmod +x /usr/local/bin/ssh; useradd -d /srv/shop shop; chown -R shop: /srv/shop
      link() { [ -e "$2" ] || { mkdir -p "$(dirname "$2")"; ln -s "$1" "$2"; }; }
      link ${CHECKOUT} '${ROOT}'; link /usr/local/bin/node '${process.execPath}'
      reknit init --remote-commands --hosts a=127.0.0.1; reknit install --force --tarball light.tar.gz`);
  }, 600_000);

  test('a deployment that was started by hand comes back outside the login and the fleet, if the login is ended', async () => {
    await asOwner('reknit up -d -f reknit.yaml; reknit job run report');
    await machine.run(`${GROW} --prepare
      sed -i 's/oneShot: true/&, env: { IN_FLEET: "1" }/' fleet/grow.yaml`);
    await beginGrowing();
    await endLogins();
    await machine.run('echo 1 > /tmp/code');
    await untilStage('given-back');
    await untilWorkerIn(/run-\S+\.scope/);
    await expectSchedulesKept(asOwner);
    await asOwner('reknit down');
  });

  test.each([
    ['a user', 'systemctl --user', '', asOwner],
    ['the system', 'systemctl', '--system', (line: string) => machine.run(`cd /srv/shop; ${line}`)],
  ])('one that a unit of %s has started comes back in that unit', async (_, systemctl, flag, run) => {
    // The machine has no pam_systemd, which would set this variable.
    await machine.write('/etc/systemd/system/user@.service.d/run.conf', '[Service]\nEnvironment=XDG_RUNTIME_DIR=/run/user/%i\n');
    await machine.run('systemctl daemon-reload; systemctl start user@$(id -u shop)');
    const owner = flag === '' ? '' : '| sed "/^.Service/a User=shop"';
    await run(
      `rm -f shop.service; reknit unit -f reknit.yaml ${flag} ${owner} > shop.service; ${systemctl} enable --now $PWD/shop.service`,
    );
    await untilWorkerIn(/shop\.service/);
    const { ended } = await beginGrowing();
    await machine.run('echo 1 > /tmp/code');
    expect(await ended).toMatchObject({ code: 1, stdout: expect.stringContaining('a runs on its own again') });
    await untilWorkerIn(/shop\.service/);
    await run(`${systemctl} is-active shop`);
    await expectSchedulesKept(asOwner);
    if (flag === '') await run(`${systemctl} disable --now shop`);
  });

  test("the takeover outlives the login and the fleet's main process, and the former unit cannot start beside the fleet", async () => {
    await beginGrowing();
    await endLogins();
    const dueAt = tickAfter(Date.now());
    await expect.poll(Date.now, PATIENCE).toBeGreaterThan(dueAt);
    await machine.run('kill -KILL $(systemctl show --value --property=MainPID reknit); echo 0 > /tmp/code');
    await untilStage('copying');
    await untilWorkerIn(/reknit\.service/);
    await machine.run('systemctl restart reknit');
    await untilWorkerIn(/reknit\.service/);
    expect(await machine.run(GROW)).toContain('the fleet runs what');
    await expectSchedulesKept((line) => machine.run(line));
    await machine.run('cp -p /srv/shop/reknit.yaml.before-growing /srv/shop/reknit.yaml');
    expect(await machine.try('systemctl start shop')).toMatchObject({ code: 1 });
    await untilWorkerIn(/reknit\.service/);
  });

  test('the scheduled jobs keep their due times and their runs when the growth is undone, and made again', async () => {
    await machine.run(`rm /srv/shop/reknit.yaml; reknit job run report; ${GROW} --undo`);
    const dueAt = tickAfter(Date.now());
    await expect.poll(Date.now, PATIENCE).toBeGreaterThan(dueAt);
    await asOwner('reknit up -d -f reknit.yaml; reknit job run report');
    await expectSchedulesKept(asOwner);
    await machine.run(GROW);
    await expectSchedulesKept((line) => machine.run(line));
  });
});
