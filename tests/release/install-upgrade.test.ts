// `reknit install` upgrades a fleet that the last release has set up by hand, while its programs keep running.
import { appendFileSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { newestLevel } from '@reknit/base';
import { expect, onTestFinished, test } from 'vitest';

import { canHaveMachines, Site } from '../support/machines/site.js';
import { makeTarballs } from '../support/machines/tarballs.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE, levelOfRelease } from '../support/releases.js';

const launcher = releasedLauncher(LAST_RELEASE);
const HOSTS = ['a', 'b', 'c'] as const;
const INSTALL = 'reknit/bin/reknit install --tarball new.tar.gz';
const CURL = 'curl -sw "\\n" --cacert ca.pem --cert cert.pem --key key.pem';
const WITHIN_MS = 1_200_000;

/** The release accepts a Redis without a user and a value that YAML reads as a tag, and would move a program away from its file. */
const COMPONENTS = `components:
  old: { driver: process, command: sleep 1d, instances: 3 }
  cache: { driver: redis, data: /srv/cache, ports: 6400, hosts: [a], env: { REDIS_PASSWORD: a-long-password } }
  keeper: { driver: process, command: [sh, -c, "exec sleep 3d 3>> /srv/notes.db"], env: { KEY: !k7Qw2 } }
`;

test.skipIf(launcher === undefined || !canHaveMachines())(
  'an interrupted upgrade deploys meanwhile, stops at an unhealthy host, restarts no program, and lists what needs mending',
  async () => {
    const level = levelOfRelease(LAST_RELEASE);
    const site = new Site();
    onTestFinished(() => site.close());
    await site.open(...HOSTS);
    await makeTarballs(
      site,
      { old: (await site.type(`node ${launcher} --version`)).trim() },
      resolve(realpathSync(launcher!), '../../../..'),
    );
    await makeTarballs(site, { new: '9.0.0' });
    await site.type(`tar -xzf new.tar.gz; node ${launcher} init --hosts a=10.0.0.1,b=10.0.0.2,c=10.0.0.3`);
    const files = ['fleet', ...HOSTS.map((host) => `fleet/machines/${host}`)].map((folder) => site.atDesk(folder, 'reknit.yaml'));
    const settings = readFileSync(files[0]!, 'utf8').replace('fleet:', 'fleet:\n  remoteCommands: true');
    for (const file of files) writeFileSync(file, settings + COMPONENTS);
    await site.type(`
      for h in a b c; do
        ssh $h 'tar -xzC /opt && ln -s /opt/reknit/bin/reknit /usr/local/bin/' < old.tar.gz
        tar -cC fleet/machines/$h . | ssh $h 'mkdir /etc/reknit && tar -xoC /etc/reknit'
        ssh $h systemctl enable --now --no-block /etc/reknit/reknit.service
      done
      until ssh a reknit status; do sleep 5; done`);
    const pids = async (command: string) =>
      (await site.type(`for h in a b c; do ssh $h "pgrep -fx '${command}'" || true; done`)).match(/\d+/g);
    const versions = async () =>
      (await site.type(`(cd fleet/clients/root; ${CURL} https://10.0.0.{1,2,3}:2379/version)`))
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line).reknit);
    const known = async () => (await versions()).map(({ knows }) => knows).sort((left, right) => left - right);
    const before = await pids('sleep 1d');
    expect(before).toHaveLength(3);

    // Ctrl-C cuts all connections while the first agent is being replaced.
    const interrupted = site.start('setsid', ...INSTALL.split(' '));
    const first = await interrupted.said(/(\w): replacing the agent/);
    await site.type(`ssh ${first} 'until [ -e /etc/reknit/.restart-pending ]; do sleep 0.1; done'`);
    process.kill(-interrupted.child.pid!, 'SIGINT');
    expect(await interrupted.ended()).toMatchObject({ code: 1 });

    for (const file of files) appendFileSync(file, '  new: { driver: process, command: sleep 2d, hosts: [c] }\n');
    const applied = await site.type('reknit/bin/reknit apply --fleet');
    const onNewHost = await site.type(`ssh ${first} 'reknit --version; reknit apply --fleet -f /etc/reknit/reknit.yaml'`);
    for (const output of [applied, onNewHost]) expect(output).not.toMatch(/^host \w$/m);
    expect(onNewHost).toMatch(/^9\.0\.0/);
    expect(await pids('sleep 2d')).toHaveLength(1);

    await site.type('ssh c reknit stop new');
    const stopped = await site.start(...INSTALL.split(' '), '--timeout', '15s').ended();
    expect(stopped).toMatchObject({ code: 1, errors: expect.stringMatching(/c: it is not healthy \(component\/new/) });
    expect(await known()).toEqual([level, level, newestLevel()]);
    await site.type('ssh c reknit start new');

    await site.type('reknit/bin/reknit install --back');
    expect(await known()).toEqual([level, level, level]);
    const upgraded = await site.type(INSTALL);
    expect(upgraded).toContain('The upgrade is not finished');
    expect(upgraded).toMatch(/Unsafe, and still running: .*cache\.user/);
    expect(upgraded).toMatch(/Unsafe, and still running: .*keeper\.env\.KEY/);
    expect(upgraded.match(/\S+ stays on .*/g)).toEqual([expect.stringMatching(/^keeper-1 stays on a.*notes\.db/)]);
    expect(await versions()).toMatchObject(HOSTS.map(() => ({ knows: newestLevel(), level })));
    expect(await pids('sleep 1d')).toEqual(before);
  },
  WITHIN_MS,
);
