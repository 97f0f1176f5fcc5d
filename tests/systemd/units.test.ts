// The units under a real systemd with cgroup version 2, installed from the standalone tarball as docs/operating.md says. The tests
// share one machine. All need the first, and those of a mistake in the file and of upgrades also need each other.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { newestLevel } from '@reknit/base';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { LAST_RELEASE, levelOfRelease } from '../support/releases.js';
import { buildImage } from './image.js';
import { buildTarball, releasedTarball } from './tarballs.js';
import { VirtualMachine } from './virtual-machine.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const SWAP = /^export SWAP='([^']*)'$/m.exec(readFileSync(join(ROOT, 'docs/operating.md'), 'utf8'))![1];
const SLOWLY = { interval: 2000, timeout: 400_000 };
const LIMIT = `${64 * 2 ** 20}`;

/** The worker leaves a line when it is asked to stop, which tells an orderly stop from a kill. */
const COMPONENTS = `
backup: /mnt/backup/reknit
components:
  worker:
    driver: process
    command: [sh, /etc/reknit/worker.sh]
    limits: { memory: 64MiB }
`;
const WORKER = `trap 'echo stopped >> /root/stops; exit' TERM; echo $$ > /run/worker.pid; sleep 1d & wait`;

const UNINSTALL = 'rm -rf /opt/reknit /etc/reknit /var/lib/reknit /mnt/backup/reknit /root/fleet';

/** A share that is mounted late in the boot. */
const SLOW_MOUNT = '/srv/backup /mnt/backup none bind,_netdev,x-systemd.requires=slow-network.service';
const SLOW_NETWORK = '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=sleep 20';

const scratch = mkdtempSync(join(tmpdir(), 'reknit-systemd-'));
let machine: VirtualMachine;

const show = (property: string, unit = 'reknit') => machine.run(`systemctl show --value -p ${property} ${unit}`);
const running = () => machine.try(`pgrep -f '/opt/reknit|worker.sh|sleep 1d'`).then(({ output }) => output);
const children = () => machine.run(`cat /run/worker.pid; pgrep -f 'main.js node'`);
const workerLimit = () =>
  machine.try('cat "/sys/fs/cgroup$(cut -d: -f3 /proc/$(cat /run/worker.pid)/cgroup)/memory.max"').then(({ output }) => output);
const stops = async () => Number(await machine.run('wc -l < /root/stops'));

const MEMBER = 'cd /root/fleet/clients/root && curl -fsS --cacert ca.pem --cert cert.pem --key key.pem https://127.0.0.1:2379';
const CURL = `${MEMBER}/v3/kv`;
const VERSION = `${MEMBER}/version`;
const stored = () => machine.try(`${CURL}/range -d '{"key":"aw=="}'`).then(({ output }) => output);
const servesItsData = () => expect.poll(stored, SLOWLY).toContain('"value":"dg=="');

/** Waits until systemd has started another main process, and that has said that it is ready. */
async function replacesMain(signal: string): Promise<void> {
  const before = await show('MainPID');
  // The watchdog's minute passes by the machine's clock, which lags far behind on a busy host.
  await machine.run(`kill -${signal} ${before}; timeout 90 tail --pid=${before} -f /dev/null`);
  await expect.poll(() => show('MainPID,SubState').then((text) => text.split('\n')), SLOWLY).not.toContain(before);
  await expect.poll(() => show('SubState'), SLOWLY).toMatch(/^(running|failed)$/);
  expect(await show('SubState')).toBe('running');
}

const install = (tarball: string) =>
  machine.run(`
    cd /root && tar -xzC /opt < ${tarball}
    reknit init --hosts a=127.0.0.1
    cp -r fleet/machines/a /etc/reknit
    echo '${COMPONENTS}' >> /etc/reknit/reknit.yaml
    cat > /etc/reknit/worker.sh <<'END'\n${WORKER}\nEND`);

async function startsAndStores(): Promise<void> {
  await machine.run('systemctl enable --now /etc/reknit/reknit.service');
  await expect.poll(() => machine.try(`${CURL}/put -d '{"key":"aw==","value":"dg=="}'`), SLOWLY).toMatchObject({ code: 0 });
  await expect.poll(workerLimit, SLOWLY).toBe(LIMIT);
}

beforeAll(async () => {
  machine = new VirtualMachine(
    buildImage(scratch, [buildTarball(ROOT, join(scratch, 'new.tar.gz')), releasedTarball(LAST_RELEASE)]),
  );
  await machine.run(`
    touch /root/stops && ln -s /opt/reknit/bin/reknit /usr/local/bin/
    echo '${SLOW_MOUNT}' >> /etc/fstab
    echo '${SLOW_NETWORK}' > /etc/systemd/system/slow-network.service
    mkdir -p /srv/backup /mnt/backup && mount --bind /srv/backup /mnt/backup && systemctl daemon-reload
    cd /root && tar -xzf new.tar.gz && mkdir -p .ssh
    ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519 && cp .ssh/id_ed25519.pub .ssh/authorized_keys
    echo "127.0.0.1 $(cat /etc/ssh/ssh_host_ed25519_key.pub)" > .ssh/known_hosts`);
  await install('new.tar.gz');
}, 1_800_000);

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await machine.diagnosis());
});

afterAll(async () => {
  await machine?.powerOff();
  rmSync(scratch, { recursive: true, force: true });
});

test('the unit starts a member and a program with its memory limit', async () => {
  expect(await machine.run('stat -fc %T /sys/fs/cgroup; ls /sys/class/net')).toBe('cgroup2fs\nlo');
  await startsAndStores();
});

test('a killed main process is replaced beside its children, which keep their limits', async () => {
  const before = await children();
  await replacesMain('KILL');
  expect(await children()).toBe(before);
  expect(await workerLimit()).toBe(LIMIT);
});

test("systemd's watchdog replaces a frozen main process, and nothing else", async () => {
  const before = await children();
  await replacesMain('STOP');
  expect(await machine.run('journalctl -b -u reknit -o cat')).toContain('Watchdog timeout');
  expect(await children()).toBe(before);
}, 1_800_000);

test('a mistake in the file does not part the unit from what runs, so a stop ends everything in order', async () => {
  const before = await children();
  await machine.run('cp /etc/reknit/reknit.yaml /root/ && echo "comonents: 1" >> /etc/reknit/reknit.yaml');
  await replacesMain('KILL');
  expect(await machine.run('journalctl -b -u reknit -o cat')).toContain('comonents');
  expect([await children(), await workerLimit()]).toEqual([before, LIMIT]);
  await machine.run('systemctl stop reknit');
  expect([await running(), await stops()]).toEqual(['', 1]);
});

test('with nothing running, a mistake in the file fails the start once', async () => {
  expect(await machine.try('systemctl start reknit')).toMatchObject({ code: 1 });
  expect([await show('SubState'), await show('ExecMainStatus'), await running()]).toEqual(['failed', '2', '']);
  await machine.run('cp /root/reknit.yaml /etc/reknit/ && systemctl start reknit');
  await servesItsData();
});

test("a reboot stops in order, and the start waits for the backup's share", async () => {
  await expect.poll(workerLimit, SLOWLY).toBe(LIMIT);
  const before = await stops();
  await machine.reboot();
  await servesItsData();
  expect(await stops()).toBe(before + 1);
  const mountedAt = Number(await show('ActiveEnterTimestampMonotonic', 'mnt-backup.mount'));
  expect(mountedAt).toBeGreaterThan(0);
  expect(Number(await show('ExecMainStartTimestampMonotonic'))).toBeGreaterThan(mountedAt);
  await expect.poll(() => machine.try('reknit status'), SLOWLY).toMatchObject({ code: 0 });
});

test('reknit-node@ serves the same data without an agent, and comes back after a kill', async () => {
  await machine.run('systemctl disable --now reknit && cp /etc/reknit/reknit-node@.service /etc/systemd/system/');
  expect(await running()).toBe('');
  await machine.run('systemctl daemon-reload && systemctl start reknit-node@a');
  expect(await stored()).toContain('"value":"dg=="');
  await machine.run('systemctl kill --kill-who=main -s KILL reknit-node@a');
  await expect.poll(() => show('NRestarts', 'reknit-node@a'), SLOWLY).toBe('1');
  await servesItsData();
  await machine.run('systemctl stop reknit-node@a');
  expect([await show('Result', 'reknit-node@a'), await running()]).toEqual(['success', '']);
});

test('init, install and apply --fleet take an empty machine to a deployed program', async () => {
  await machine.run(`${UNINSTALL}
    cat > /root/worker.sh <<'END'\n${WORKER}\nEND
    cd /root && reknit/bin/reknit init --remote-commands --hosts a=127.0.0.1
    reknit/bin/reknit install --timeout 6m --tarball new.tar.gz
    echo '${COMPONENTS.replace('/etc/reknit', '/root')}' >> fleet/reknit.yaml
    reknit/bin/reknit apply --fleet`);
  expect([await show('UnitFileState'), await workerLimit()]).toEqual(['enabled', LIMIT]);
  const before = await children();
  await machine.run('cd /root && reknit/bin/reknit install --timeout 6m --tarball new.tar.gz');
  expect(await children()).toBe(before);
  await machine.run('systemctl disable --now reknit');
  expect(await running()).toBe('');
}, 1_800_000);

test('reknit install upgrades the last release and goes back, under a program that keeps running with its limit', async () => {
  await machine.run(UNINSTALL);
  await install(`reknit-${LAST_RELEASE}.tar.gz`);
  await startsAndStores();
  const worker = await machine.run('cat /run/worker.pid');
  for (const [flag, level] of Object.entries({ '--tarball new.tar.gz': newestLevel(), '--back': levelOfRelease(LAST_RELEASE) })) {
    await machine.run(`cd /root && reknit/bin/reknit install --timeout 6m ${flag}`);
    expect(await machine.run(VERSION)).toContain(`"knows":${level}`);
    expect([await machine.run('cat /run/worker.pid'), await workerLimit()]).toEqual([worker, LIMIT]);
  }
}, 1_800_000);

test('the upgrade by hand leaves no old process, also if systemd has lost the main process', async () => {
  const before = (await running()).split('\n');
  await machine.run(`systemctl kill --kill-who=main -s KILL reknit; (${SWAP}) < /root/new.tar.gz`);
  await servesItsData();
  expect((await running()).split('\n').filter((pid) => before.includes(pid))).toEqual([]);
  expect(await machine.run(VERSION)).toContain(`"knows":${newestLevel()}`);
  await expect.poll(workerLimit, SLOWLY).toBe(LIMIT);
  await replacesMain('KILL');
  await machine.run('systemctl disable --now reknit');
  expect(await running()).toBe('');
});

test('the unit of a user who is not root starts at boot, with its limit', async () => {
  await machine.run(`
    useradd -m ada && loginctl enable-linger ada && systemctl start user@1000
    printf 'components:\\n  job: { driver: process, command: [sleep, 1d], limits: { memory: 64MiB } }\\n' > /home/ada/reknit.yaml
    su - ada -c 'export XDG_RUNTIME_DIR=/run/user/1000
      reknit unit -f reknit.yaml > reknit.service && systemctl --user enable "$PWD/reknit.service"'`);
  await machine.reboot();
  const limit = () => machine.try('cat "/sys/fs/cgroup$(cut -d: -f3 /proc/$(pgrep -u ada -xf "sleep 1d")/cgroup)/memory.max"');
  await expect.poll(limit, SLOWLY).toMatchObject({ output: LIMIT });
  await machine.run(`su - ada -c 'XDG_RUNTIME_DIR=/run/user/1000 systemctl --user stop reknit'`);
  expect(await running()).toBe('');
});
