// Which units one look lists, and what it says of each. All faults are on one machine, so each must be told from the others.
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { SOON } from './deployment.js';
import { Machine } from './machine.js';
import { job, service, timer, writeUnits } from './unit-files.js';

const IDLE = 'ExecStart=/bin/sleep 1000';
const YEARLY = timer('OnCalendar=*-02-29');

/** The units that systemd cannot set up, with their settings and the cause of each. */
const SETUPS: readonly (readonly [name: string, settings: string, cause: string])[] = [
  ['program', 'ExecStart=/opt/shop/bin/server', 'its program /opt/shop/bin/server is missing'],
  ['before', `ExecStartPre=/opt/check\n${IDLE}`, 'its program /opt/check is missing'],
  ['mode', 'ExecStart=/srv/plain.sh', 'its program /srv/plain.sh is not executable'],
  ['script', 'ExecStart=/srv/old.py', 'the interpreter /srv/venv/bin/python of its script is missing'],
  ['windows', 'ExecStart=/srv/windows.sh', 'its script /srv/windows.sh has the line ends of Windows'],
  ['format', 'ExecStart=/srv/text.sh', 'at the step EXEC: Exec format error'],
  ['directory', `WorkingDirectory=/srv/gone\n${IDLE}`, 'its working directory /srv/gone is missing'],
  ['closed', `User=nobody\nWorkingDirectory=/root\n${IDLE}`, 'at the step CHDIR: Permission denied'],
  ['user', `User=shopper\n${IDLE}`, 'its user shopper does not exist'],
  ['group', `SupplementaryGroups=adm buyers\n${IDLE}`, 'its group buyers does not exist'],
  [
    'paths',
    `ProtectSystem=strict\nReadWritePaths=/srv/uploads\n${IDLE}`,
    'the path /srv/uploads, which its unit names, is missing',
  ],
  ['output', `StandardOutput=append:/var/log/gone/out.log\n${IDLE}`, 'at the step STDOUT: No such file or directory'],
  ['variables', `EnvironmentFile=/etc/gone.env\n${IDLE}`, '/etc/gone.env is missing'],
];

const UNITS = {
  ...Object.fromEntries(SETUPS.map(([name, settings]) => [`${name}.service`, service(settings)])),
  'limited.service': job(IDLE, 'TimeoutStartSec=100ms'),
  'own-status.service': service('ExecStart=/bin/sh -c "exit 217"'),
  'srv-photos.mount': '[Mount]\nWhat=tmpfs\nWhere=/srv/photos\nType=tmpfs\nOptions=size=wrong',
  'gallery.service': service(IDLE, '[Unit]', 'RequiresMountsFor=/srv/photos'),
  'thumbs.socket': '[Socket]\nListenStream=0.0.0.0:80',
  'thumbs.service': service(IDLE),
  'inbox.path': '[Path]\nPathExists=/etc/hostname',
  'inbox.service': '[Unit]\nStartLimitBurst=2\n[Service]\nType=oneshot\nExecStart=/bin/true',
  'mailer.service': service(IDLE),
  'frozen.service': service(IDLE),
  'quitter.service': service('ExecStart=/bin/true', 'Restart=on-failure'),
  'forgotten.service': service(IDLE),
  'boot-script.service': service('ExecStart=/bin/true'),
  'once.service': service('Type=oneshot', 'ExecStart=/bin/true'),
  'skipped.service': service(IDLE, '[Unit]', 'ConditionPathExists=/gone'),
  'declined.service': service('ExecCondition=/bin/false', IDLE, 'Restart=on-failure'),
  'lazy.socket': '[Socket]\nListenStream=/run/lazy.sock',
  'lazy.service': service(IDLE),
  'good.service': job('ExecStart=/bin/true'),
  'busy.service': job(IDLE),
  'bad.service': job('ExecStart=/bin/sh -c "cat /etc/backup.conf; exit 3"'),
  'dismissed.service': job('ExecStart=/bin/false'),
  'unscheduled.service': job('ExecStart=/bin/true'),
  'remains.service': job('ExecStart=/bin/true', 'RemainAfterExit=yes'),
  ...Object.fromEntries(['good', 'busy', 'bad', 'dismissed', 'unscheduled', 'remains'].map((name) => [`${name}.timer`, YEARLY])),
  'unprimed.service': job('ExecStart=/bin/true'),
  'unprimed.timer': timer('OnUnitActiveSec=1h'),
  '/lib/systemd/system/packaged.service': job('ExecStart=/bin/false'),
  '/lib/systemd/system/packaged.timer': YEARLY,
};

interface Looked {
  readonly name: string;
  readonly state: string;
  readonly reason: string;
  readonly rootCause?: { readonly name: string; readonly summary: string };
}

let machine: Machine;
let services: readonly Looked[];
const named = (name: string): Looked | undefined => services.find((each) => each.name === name);

beforeAll(async () => {
  machine = await Machine.boot({ services: ['nginx', 'redis-server'] });
  await writeUnits(machine, UNITS);
  await machine.run(`cd /srv; echo '#!/bin/sh' >plain.sh; echo '#!/srv/venv/bin/python' >old.py; printf '#!/bin/sh\\r\\n' >windows.sh
    echo true >text.sh; chmod +x old.py windows.sh text.sh
    systemctl enable forgotten lazy {good,busy,bad,dismissed,unscheduled,remains,unprimed}.timer
    systemctl enable --now gallery mailer frozen quitter boot-script once skipped declined || true
    systemctl start {good,busy,bad,dismissed,unscheduled,remains,unprimed,packaged,dpkg-db-backup,systemd-tmpfiles-clean}.timer
    systemctl start ${SETUPS.map(([name]) => name).join(' ')} own-status limited {thumbs,lazy}.socket inbox.path || true
    systemctl start good bad dismissed remains packaged dpkg-db-backup || true
    systemctl start --no-block busy; systemctl reset-failed dismissed
    systemctl stop redis-server unscheduled.timer; systemctl kill -s STOP frozen`);
  const failing = [...SETUPS.map(([name]) => name), 'own-status', 'limited', 'inbox.path'].join(' ');
  await vi.waitFor(() => machine.run(`for unit in ${failing}; do systemctl -q is-failed $unit; done; journalctl --sync`), SOON);
  await vi.waitFor(
    async () => {
      ({ services } = JSON.parse((await machine.try('reknit watch --once --json')).stdout));
      expect(services.filter(({ state }) => state === 'unknown')).toEqual([]);
    },
    { ...SOON, timeout: 120_000 },
  );
}, 600_000);
afterAll(() => machine.stop());

it.each(SETUPS)('names what systemd lacks for the unit %s', (name, _, cause) => {
  expect(named(name)).toMatchObject({ state: 'down', rootCause: { summary: expect.stringContaining(cause) } });
});

it("does not take a program's own exit code for a step of systemd", () => {
  expect(named('own-status')?.state).toBe('down');
  expect(named('own-status')?.rootCause?.name).not.toBe('unit-setup');
});

it.each([
  ['srv-photos.mount', 'down', /exit code 32/],
  ['gallery', 'down', /needs srv-photos\.mount/],
  ['thumbs.socket', 'down', /again: resources/],
  ['inbox.path', 'down', /again: unit-start-limit-hit/],
  ['mailer', 'running', /not probed/],
  ['frozen', 'failing', /process is stopped/],
  ['quitter', 'down', /exited cleanly/],
  ['forgotten', 'down', /enabled, but has not been started/],
  ['redis-server', 'stopped', /stopped through systemd/],
  ['good', 'stopped', /waits for its timer/],
  ['dismissed', 'stopped', /waits for its timer/],
  ['busy', 'running', /its timer has started it/],
  ['bad', 'down', /last run has failed: exit code 3/],
  ['packaged', 'down', /last run has failed: exit code 1/],
  ['unscheduled', 'failing', /unscheduled\.timer is enabled, but not active/],
  ['remains', 'failing', /RemainAfterExit/],
  ['unprimed', 'failing', /unprimed\.timer has no next run/],
])('shows %s as %s', (name, state, reason) => {
  expect(named(name)).toMatchObject({ state, reason: expect.stringMatching(reason) });
});

it('names the causes of a job, a socket and a time limit', () => {
  expect(named('bad')?.rootCause?.summary).toContain('/etc/backup.conf');
  expect(named('thumbs.socket')?.rootCause?.name).toBe('port-in-use');
  expect(named('limited')?.rootCause?.summary).toContain('time limit');
});

it('lists nothing that has finished, is idle or was skipped, and no part of the system that is well', () => {
  const others = /boot-script|once|skipped|declined|lazy|apt|dpkg|fstrim|e2scrub|systemd|dbus|\.timer/;
  expect(services.map(({ name }) => name).filter((name) => others.test(name))).toEqual([]);
});

it('prints a file that can be read, without the units that run no program', async () => {
  const file = await machine.run('reknit watch --print | tee reknit.yaml; reknit config check -f reknit.yaml >/dev/null');
  expect(file).toContain('unit: mailer');
  expect(file).not.toMatch(/\.(mount|socket|path)/);
});
