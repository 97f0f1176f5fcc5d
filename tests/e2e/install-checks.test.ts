// What `reknit install` refuses, over a real sshd. No cluster is started, and the tests follow each other on the same machines.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { requireShape } from '../support/json-shapes.js';
import { canHaveMachines, type MachineName, Site } from '../support/machines/site.js';
import { SUDO_PASSWORD } from '../support/machines/system-files.js';
import { makeTarballs } from '../support/machines/tarballs.js';

const site = new Site();
afterAll(() => site.close());
const INSTALL = 'reknit/bin/reknit install --tarball light.tar.gz --no-start';

async function install(flags: string = '') {
  const { code, output } = await site.start('sh', '-c', `${INSTALL} --json ${flags}`).ended();
  const report = JSON.parse(output);
  requireShape('install', report);
  return { code, ...report };
}

async function expectRefusal(flags: string, problems: Partial<Record<MachineName, RegExp>>): Promise<void> {
  const report = await install(flags);
  const expected = Object.entries(problems).map(([host, text]) => ({ host, text: expect.stringMatching(text) }));
  expect(report).toMatchObject({ code: 1, outcome: 'refused', problems: expected });
}

function expectUntouched(): void {
  const paths = ['/etc/reknit', '/opt/reknit', '/opt/reknit.next', '/usr/local/bin/reknit'];
  for (const host of ['a', 'b'] as const) expect(paths.filter((path) => existsSync(site.fileOn(host, path)))).toEqual([]);
}

describe.skipIf(!canHaveMachines())('reknit install', () => {
  beforeAll(async () => {
    await site.open('a', 'b');
    await makeTarballs(site, { light: '1.0.0' });
    await site.type('tar -xzf light.tar.gz; reknit/bin/reknit init --insecure --hosts a=10.0.0.1,b=10.0.0.2');
  });

  test("obeys the user's ssh configuration, accepts no unknown host key, and needs sudo", async () => {
    const config = 'Include /etc/ssh/ssh_config\nHost a\nHostKeyAlias stranger\nHost b\nUser guest\n';
    writeFileSync(site.atDesk('config'), config);
    await expectRefusal('--ssh-config config', { a: /Host key verification failed/, b: /guest cannot become root/ });
  });

  test("names a taken port and another cluster's data, which --force does not override", async () => {
    await site.type(`ssh a /usr/sbin/sshd -p 2380 -o PidFile=/run/other.pid; ssh b mkdir -p /var/lib/reknit/n1`);
    await expectRefusal('--force', { a: /port 2380 is in use/, b: /holds the data of an unknown cluster/ });
    await site.type(`ssh a 'kill $(cat /run/other.pid)'; ssh b rm -r /var/lib/reknit`);
    expectUntouched();
  });

  test('refuses the unsafe settings of a new fleet', async () => {
    const unsafe =
      'components:\n  cache: { driver: redis, data: /srv/cache, ports: 6400 }\n  web:\n    command: sleep 1d\n    env:\n      KEY: !k7Qw2\n';
    const plain = readFileSync(site.atDesk('fleet/reknit.yaml'), 'utf8');
    writeFileSync(site.atDesk('fleet/reknit.yaml'), plain + unsafe);
    const problems = [/web\.env\.KEY/, /REDIS_PASSWORD/, /cache\.user/].map((text) => ({
      host: null,
      text: expect.stringMatching(text),
    }));
    expect(await install('--force')).toMatchObject({ code: 1, outcome: 'refused', problems: expect.arrayContaining(problems) });
    writeFileSync(site.atDesk('fleet/reknit.yaml'), plain);
    expectUntouched();
  });

  test('finds a closed firewall, and takes its uploads back', async () => {
    await site.type('ssh b ip rule add to 10.0.0.1 dport 7400 prohibit');
    await expectRefusal('', { b: /cannot reach a at 10.0.0.1:7400 \(\w+\);/ });
    await site.type('ssh b ip rule del to 10.0.0.1 dport 7400 prohibit');
    expect(await install('--dry-run')).toMatchObject({ code: 0, outcome: 'dry-run' });
    expectUntouched();
  });

  test('names the package of a library that Node.js needs, and takes its uploads back', async () => {
    const loader = 'node: error while loading shared libraries: libatomic.so.1: cannot open shared object file';
    await site.type(`mkdir bare; tar -xzf light.tar.gz -C bare
      printf '#!/bin/sh\\necho ${loader} >&2; exit 127' > bare/reknit/bin/reknit; tar -czf bare.tar.gz -C bare reknit`);
    const { code, errors } = await site.start(...INSTALL.replace('light', 'bare').split(' ')).ended();
    expect([code, errors]).toEqual([1, expect.stringMatching(/lacks libatomic.*libatomic1/s)]);
    expectUntouched();
  });

  test("asks once for sudo's password, and neither shows it nor writes it into a file", async () => {
    await site.type('mkfifo keyboard');
    const terminal = site.start('sh', '-c', `script -qec '${INSTALL} --user careful' /dev/null <> keyboard`);
    await terminal.said(/password for careful on a: /);
    writeFileSync(site.atDesk('keyboard'), `${SUDO_PASSWORD}\r`);
    const { code, output } = await terminal.ended();
    expect([code, output.includes(SUDO_PASSWORD)], output).toEqual([0, false]);
    expect(readFileSync(site.fileOn('b', '/etc/reknit/secret'))).toEqual(readFileSync(site.atDesk('fleet/secret')));
  });

  test('replaces a file that was edited on a host only with --force, and keeps a copy', async () => {
    await site.type(`echo '# ours' >> fleet/machines/a/a.env; ssh b 'echo "# theirs" >> /etc/reknit/b.env'`);
    await expectRefusal('--user root', { b: /b.env was changed on the host/ });
    expect(await install('--user root --force')).toMatchObject({ code: 0, hosts: [{ files: ['a.env'] }, { files: ['b.env'] }] });
    const etc = site.fileOn('b', '/etc/reknit');
    const edited = readdirSync(etc).filter((name) => readFileSync(`${etc}/${name}`).includes('# theirs'));
    expect(edited).toEqual([expect.stringMatching(/^b\.env\.edited-/)]);
  });

  test('lets a user read the files that its component names, and nobody any other, whatever the umask was', async () => {
    const readableBy = (user: string) =>
      site.type(
        `ssh a 'cd /etc/reknit; for f in $(find * .installed -type f ! -name "*.service" | sort); do runuser -u ${user} -- test ! -r $PWD/$f || echo $f; done'`,
      );
    const web = 'components: { web: { driver: process, user: www-data, command: web/run.sh, envFile: web.env } }';
    await site.type(`(cd fleet/machines/a; umask 0; echo > web.env; echo > token; umask 077; mkdir web; echo true > web/run.sh; chmod u+x web/run.sh)
      ssh a 'echo > /etc/reknit/by-hand'; cp fleet/reknit.yaml plain.yaml; echo '${web}' >> fleet/reknit.yaml
      ${INSTALL}; ssh a runuser -u www-data -- /etc/reknit/web/run.sh`);
    expect([await readableBy('www-data'), await readableBy('guest')]).toEqual(['web/run.sh\n', '']);
    await site.type(`ssh a 'echo > /etc/reknit/stray'`);
    expect(await readableBy('guest')).toBe('');
    await site.type(
      `echo >> fleet/machines/a/web/run.sh; echo > fleet/machines/a/later; cp plain.yaml fleet/reknit.yaml; ${INSTALL}`,
    );
    expect(await readableBy('www-data')).toBe('web/run.sh\n');
    await site.type(INSTALL);
    expect(await readableBy('www-data')).toBe('');
  });
});
