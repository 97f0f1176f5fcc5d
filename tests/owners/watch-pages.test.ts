// A watch that pages, from its one command to its removal, on a machine with old failures.
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { SOON } from './deployment.js';
import { Machine } from './machine.js';
import { pagesOn, receivedOn, startReceiver } from './receiver.js';
import { conditionsOf } from './watched.js';

const HOOK = 'http://127.0.0.1:9900';
const UNIT = '/etc/systemd/system/reknit-watch.service';
const OLD = ['mailer', 'indexer'];

let machine: Machine;
const said = async (script: string): Promise<string> => (await machine.try(`exec 2>&1; ${script}`)).stdout;
const headlines = async (): Promise<readonly string[]> => (await pagesOn(machine)).map((text) => text.split('\n')[0]!);
const isPaged = (pattern: RegExp): Promise<void> =>
  vi.waitFor(async () => expect(await headlines()).toContainEqual(expect.stringMatching(pattern)), SOON);

beforeAll(async () => {
  machine = await Machine.boot({ services: ['nginx', 'redis-server'] });
  await startReceiver(machine);
  for (const name of OLD)
    await machine.write(
      `/etc/systemd/system/${name}.service`,
      `[Service]\nExecStart=tail -f /etc/${name}.conf\n[Install]\nWantedBy=multi-user.target`,
    );
  await machine.run(`systemctl enable --now ${OLD.join(' ')}`);
}, 600_000);
afterAll(() => machine.stop());

it('changes nothing if the channel refuses its test', async () => {
  const { code, stdout } = await machine.try(`reknit watch --enable --page ${HOOK}/gone 2>&1`);
  expect([code, stdout]).toEqual([1, expect.stringMatching(/404.*nothing was changed/s)]);
  await machine.run(`test ! -e ${UNIT}; test ! -e /var/lib/reknit-watch`);
});

it('takes over a watch that was started by hand, and sends one message for what is broken already', async () => {
  await machine.run('set -m; reknit watch >hand.out 2>&1 & until grep -q "is watching" hand.out; do kill -0 $!; sleep 0.2; done');
  const output = await machine.run(`URL=${HOOK}/hunter2 reknit watch --enable --page env:URL --heartbeat ${HOOK}/beat-hunter2`);
  expect(output).toMatch(/accepted.*wrote and enabled.*Undo: {2}reknit watch --disable/s);
  expect(
    await machine.run('systemctl is-enabled reknit-watch; cat /proc/$(pgrep -f "agent/config[.]json" | head -1)/cgroup'),
  ).toMatch(/enabled.*reknit-watch\.service/s);
  await isPaged(/broken already/);
  expect(await pagesOn(machine)).toEqual([
    expect.stringMatching(/- indexer is down: .*indexer\.conf.*\n- mailer is down: .*mailer\.conf/),
  ]);
  expect((await receivedOn(machine)).filter(({ path }) => path === '/beat-hunter2').length).toBeGreaterThan(1);
});

it('keeps the URLs out of processes, the unit, logs, status and the printed file', async () => {
  const everything =
    await said(`ps -eo args; cat ${UNIT}; journalctl -o cat; reknit logs agent; reknit status; reknit status --json
    reknit watch --print; reknit pages test; cat /var/lib/reknit-watch/agent/*.json`);
  expect(everything).toMatch(/✔ webhook from .*: accepted/);
  expect(everything).not.toContain('hunter2');
});

it('repeats no page after a boot in which the same units fail again, and pages a new failure to the new channel', async () => {
  expect(await machine.run(`reknit watch --enable --page ${HOOK}/second`)).toMatch(/An earlier channel is no longer used.*kept/s);
  // After a boot the watch may be there before the units have started.
  await machine.run(`systemctl stop reknit-watch; systemctl reset-failed; reknit unit --watch >${UNIT}; systemctl daemon-reload
    systemctl start reknit-watch; systemctl start ${OLD.join(' ')}
    echo "lisen 80;" >/etc/nginx/conf.d/typo.conf; ! systemctl restart nginx`);
  await isPaged(/^nginx is down: .*typo\.conf/);
  await machine.run('touch /etc/indexer.conf; systemctl start indexer');
  await isPaged(/^resolved: indexer/);
  expect(await headlines()).toHaveLength(3);
  expect((await receivedOn(machine)).findLast(({ text }) => text)?.path).toBe('/second');
});

it('restarts a service that it has found, if an operator asks for that', async () => {
  const invocation = (): Promise<string> => machine.run('systemctl show -p InvocationID redis-server');
  const before = await invocation();
  await machine.run('reknit restart redis-server');
  expect(await invocation()).not.toBe(before);
});

it('ignores a service in the running watch and in a single look, until that is undone', async () => {
  await machine.run('reknit watch --ignore mailer.service');
  expect(await conditionsOf(machine)).not.toHaveProperty('mailer');
  expect(await said('reknit status')).toMatch(/ignored +mailer\.service/);
  expect(await said('reknit watch --once')).not.toMatch(/mailer +unit/);
  await machine.run('reknit watch --unignore mailer.service --ignore "redis-*"');
  expect(Object.keys(await conditionsOf(machine))).toEqual(expect.arrayContaining(['mailer', 'nginx']));
});

it('takes a printed file with a probe and a program, keeps the incident, and goes on finding services', async () => {
  const incidentOfNginx = async (): Promise<string> =>
    JSON.parse(await said('reknit status --json')).openIncidents.find(({ subject }: { subject: string }) => subject === 'nginx-1')
      .id;
  const before = await incidentOfNginx();
  await machine.run(`reknit watch --print | sed '/^components:/,$d' >reknit.yaml
    echo 'components: { nginx: { unit: nginx, detect: [{ http: "http://127.0.0.1/" }] }, nap: { command: sleep 1d } }' >>reknit.yaml
    reknit apply -f reknit.yaml; systemd-run --unit=api node -e "require('http').createServer().listen(3000)"`);
  const hasAll = async (): Promise<void> =>
    expect(await conditionsOf(machine)).toMatchObject({ nginx: 'down', nap: 'ok', api: 'ok', mailer: 'down' });
  await vi.waitFor(hasAll, SOON);
  expect(await incidentOfNginx()).toBe(before);
  await machine.run('rm reknit.yaml; systemctl restart reknit-watch');
  await vi.waitFor(hasAll, SOON);
  expect(await conditionsOf(machine)).not.toHaveProperty('redis-server');
  expect((await headlines()).filter((line) => line.includes('nginx'))).toHaveLength(1);
});

it('goes on watching after a boot at which its only program cannot start, and pages that', async () => {
  await machine.run(`cp /bin/sleep /srv/nap; reknit watch --print | sed '/^components:/,$d' >reknit.yaml
    echo 'components: { nap: { command: /srv/nap 1d } }' >>reknit.yaml; reknit apply -f reknit.yaml
    rm /srv/nap; systemctl restart reknit-watch`);
  await isPaged(/^nap is down/);
  expect(await machine.run('systemctl show -p ActiveState -p NRestarts reknit-watch | sort')).toBe(
    'ActiveState=active\nNRestarts=0',
  );
});

it('advises its unit for a watch that was ended by hand', async () => {
  await machine.run('reknit down');
  expect((await machine.try('reknit status')).stdout).toContain('start it with  systemctl restart reknit-watch.service');
  await machine.try('systemctl restart reknit-watch.service');
  expect(await conditionsOf(machine)).toHaveProperty('nginx');
});

it('ends the watch and removes its unit', async () => {
  expect(await machine.run('reknit watch --disable')).toContain('stopped and removed');
  await machine.run(`test ! -e ${UNIT}; systemctl is-active redis-server api; reknit watch --disable`);
  expect(await said('pgrep -af "agent/config[.]json"; ls /etc/systemd/system/*.wants | grep reknit')).toBe('');
});

it('takes a URL out of the arguments of a watch in the foreground', async () => {
  const script = `set -m; reknit watch --data other --page ${HOOK}/$WORD >other.out 2>&1 &
    until grep -q "is watching" other.out; do kill -0 $!; sleep 0.2; done; cat /proc/$!/cmdline; kill -INT $!; wait $!`;
  expect((await machine.run(`WORD=hunter2; ${script}`)).replaceAll('\0', '')).toBe('reknit watch');
});
