// A rolling upgrade between two versions for real: a release, and this one with a next log format that is made up here. Three hosts,
// each with an agent and a member, under a checked load. The second test lets `reknit upgrade` do it on three machines, with the real formats.
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { newestLevel } from '@reknit/base';
import { verifySnapshotFile } from '@reknit/etcd-snapshot/node';
import { expect, onTestFinished, test } from 'vitest';
import { startCheckedLoad } from '../support/checked-load.js';
import { Fleet } from '../support/fleet.js';
import { requireShape } from '../support/json-shapes.js';
import { canHaveMachines, Site } from '../support/machines/site.js';
import { freePortBlock } from '../support/ports.js';
import {
  COMMAND_PACE,
  expectCleanStop,
  expectFailure,
  killQuietly,
  LAUNCHER,
  useBenchForEach,
  type Workbench,
} from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { levelOfRelease } from '../support/releases.js';

/** The level of this version with the made-up formats. */
const NEXT = newestLevel() + 1;
const HOSTS = ['a', 'b', 'c'] as const;
type Host = (typeof HOSTS)[number];
type Version = 'released' | 'next';

interface Versions {
  readonly reknit: { readonly level: number; readonly knows: number };
}

const BASE = new URL('../../packages/base/dist/index.js', import.meta.url).href;
const NEXT_FORMATS = `
import { FORMATS, newestLevel } from ${JSON.stringify(BASE)};
const level = newestLevel() + 1;
for (const known of [FORMATS.log, FORMATS.state]) known.push({ level, format: known.at(-1).format + 1 });
`;

const LOAD = fileURLToPath(new URL('../support/machines/load.mjs', import.meta.url));
/** The release runs under a unit of its own beside that of `reknit init`, so that each step can switch between the two. */
const releasedFiles = (launcher: string) => ({
  'reknit.yaml': `data: /var/lib/reknit
fleet: { hosts: { a: "10.0.0.1:7400", b: "10.0.0.2:7400", c: "10.0.0.3:7400" }, secret: secret, insecure: true }
cluster: { nodes: 3 }`,
  'released.service': `[Service]\nExecStart=${launcher} up -f /etc/reknit/reknit.yaml`,
});
const ENDPOINTS = ['http://10.0.0.1:2379', 'http://10.0.0.2:2389', 'http://10.0.0.3:2399'];

export async function testSideBySide(commit: string): Promise<void> {
  const [released, level] = [releasedLauncher(commit), levelOfRelease(commit)];
  const bench = useBenchForEach(new Fleet());
  const port = await freePortBlock(60);
  const endpoints = HOSTS.map((_, at) => `127.0.0.${at + 1}:${port + at * 10}`);

  /** Modules run instead of packed programs: all of them have the same table of formats. */
  const environmentOf = (version: Version): NodeJS.ProcessEnv =>
    version === 'next' ? { NODE_OPTIONS: `--import=${bench.path('next.mjs')}`, REKNIT_TRACE: '1' } : {};

  /** As an operator changes the version of a host: stop, start. */
  async function change(host: Host, version: Version): Promise<void> {
    bench.environment = environmentOf(version);
    await bench.restartHost(host, version === 'released' ? released! : LAUNCHER);
  }

  const levels = (): Promise<readonly unknown[]> =>
    Promise.all(
      endpoints.map(async (endpoint) => ((await (await fetch(`http://${endpoint}/version`)).json()) as Versions).reknit),
    );

  const reknit = (...words: readonly string[]): ReturnType<Workbench['run']> =>
    bench.run(...words, '--endpoints', endpoints.join());

  test.skipIf(released === undefined)(
    'two versions work side by side, and the older one comes back with all data until the upgrade is finished',
    async () => {
      bench.write('next.mjs', NEXT_FORMATS);
      bench.write('reknit.yaml', { fleet: bench.section(HOSTS, port + 40), cluster: { nodes: 3, clientPort: port } });
      await bench.startHosts(HOSTS, released);
      // A new cluster of the release takes a moment to reach its level, and below that no newer member joins it.
      await expect.poll(levels).toMatchObject(HOSTS.map(() => ({ level })));
      const expectCleanHistory = startCheckedLoad(endpoints, 3);

      await change('b', 'next');
      await change('c', 'next');
      // In a fleet, `up` stops waiting after 10 s, although its member may not listen yet.
      await expect.poll(levels).toMatchObject([
        { level, knows: level },
        { level, knows: NEXT },
        { level, knows: NEXT },
      ]);
      const refused = reknit('upgrade', 'finish');
      expectFailure(refused, 1, /agent of a, member n1 still run an older version; start/);
      // The agent of each version heals its member, and the other one reads its record.
      for (const host of ['a', 'b'] as const) {
        const member = `n${HOSTS.indexOf(host) + 1}`;
        // A busy machine may have given the member an earlier incident.
        const from = bench.upOf(host).output.length;
        killQuietly(bench.processes(`/${host}/${member}`)[0]!);
        await bench.upOf(host).said(new RegExp(`resolved +${member}`), from);
      }
      expect(reknit('incidents').output).toMatch(/n1.*resolved[\s\S]*n2.*resolved/);

      await change('a', 'next');
      await expect
        .poll(() => reknit('status').output, COMMAND_PACE)
        .toMatch(/every member and agent runs the new version.*reknit upgrade finish/);
      await expect.poll(levels).toMatchObject(HOSTS.map(() => ({ level, knows: NEXT })));
      // All at once: what the older version knows then is what it finds on the disks.
      await Promise.all(HOSTS.map((host) => change(host, 'released')));
      await expect.poll(levels).toMatchObject(HOSTS.map(() => ({ level, knows: level })));

      await expectCleanHistory(1000);
      await Promise.all(HOSTS.map((host) => expectCleanStop(bench.upOf(host))));
    },
  );
}

export function testUpgradeOfMachines(commit: string): void {
  const [released, level] = [releasedLauncher(commit), levelOfRelease(commit)];
  test.skipIf(released === undefined || !canHaveMachines())(
    'three machines go from the release to this version and back under load, lose nothing, and return after a power cut',
    async () => {
      const site = new Site();
      onTestFinished(() => site.close());
      await site.open(...HOSTS);
      await site.type(`
      ln -s ${LAUNCHER} /usr/local/bin/reknit
      reknit init --insecure --hosts a=10.0.0.1,b=10.0.0.2,c=10.0.0.3
      export REKNIT_ENDPOINTS=${ENDPOINTS.join()} REKNIT_SECRET_FILE=fleet/secret`);
      for (const host of HOSTS) {
        for (const [name, text] of Object.entries(releasedFiles(released!)))
          writeFileSync(site.atDesk('fleet/machines', host, name), text);
        await site.type(`
        tar -cC fleet/machines/${host} . | ssh ${host} 'mkdir /etc/reknit && tar -xC /etc/reknit'
        ssh ${host} 'ln -s ${LAUNCHER} /usr/local/bin/reknit && systemctl enable --now /etc/reknit/released.service'`);
      }
      const status = async (): Promise<{ health: string; members: { role: string }[] }> =>
        JSON.parse(await site.type('reknit status --json || true'));
      const healthy = (): Promise<void> => expect.poll(async () => (await status()).health, { interval: 500 }).toBe('healthy');
      const powerCut = async (...hosts: readonly Host[]): Promise<void> => {
        await site.powerOff(...hosts);
        await Promise.all(hosts.map((host) => site.boot(host)));
        await healthy();
      };
      const roll = async (
        flags: string,
        from: string,
        to: string,
      ): Promise<{ changed: string[]; snapshot: { file: string } }> => {
        const step = `ssh $ADDRESS "systemctl disable --now ${from} && systemctl enable --now /etc/reknit/${to}.service"`;
        const report = JSON.parse(await site.type(`reknit upgrade ${flags} --json --run '${step}'`));
        requireShape('upgrade-steps', report);
        expect(report.changed.toSorted()).toEqual(HOSTS);
        return report;
      };
      const known = async (): Promise<readonly number[]> =>
        [...(await site.type(`curl -s ${ENDPOINTS.map((url) => `${url}/version`).join(' ')}`)).matchAll(/"knows":(\d+)/g)].map(
          ([, level]) => Number(level),
        );
      const leader = async (): Promise<Host> => HOSTS[(await status()).members.findIndex(({ role }) => role === 'leader')]!;
      await healthy();
      const load = site.start('node', LOAD, ...ENDPOINTS);
      await load.said(/begun/);
      await powerCut(await leader());

      load.signal('SIGUSR2');
      const last = await leader();
      expect(await site.type('reknit upgrade')).toMatch(
        new RegExp(`saved \\d+ keys[^]*3\\. ${last}: leader[^]*Next: start.*upgrade finish`),
      );
      const refusal = (flags: string): Promise<string> => site.type(`if reknit upgrade ${flags}; then exit 1; fi`);
      expect(await refusal("--run 'exit 7'")).toMatch(/--run ended with 7 for \w, so no further host is changed/);
      expect(await refusal('--run true --timeout 5s')).toMatch(/\w is not verified, so no further host is changed/);
      const { snapshot } = await roll('', 'released', 'reknit');
      expect((await verifySnapshotFile(snapshot.file)).keys).toBeGreaterThan(10);
      expect(await known()).toEqual(HOSTS.map(newestLevel));
      load.signal('SIGUSR2');
      await roll('--back', 'reknit', 'released');
      expect(await known()).toEqual(HOSTS.map(() => level));

      load.signal('SIGUSR2');
      await roll('', 'released', 'reknit');
      expect(await site.type('reknit upgrade finish')).toMatch(/finished: level/);
      expect(await refusal('--back')).toMatch(/the upgrade is finished: .*before-upgrade-.*\.db/);
      load.signal('SIGUSR2');
      await powerCut(await leader());
      load.signal('SIGUSR2');
      await powerCut(...HOSTS);

      load.signal('SIGTERM');
      const { operations, clean, gapsMs, ...found } = JSON.parse(await load.said(/^(\{.*\})$/m));
      const phases = ['old leader lost', 'upgrade', 'back', 'upgrade and finish', 'new leader lost', 'all lost'];
      console.log(`longest gaps between writes: ${phases.map((phase, at) => `${phase} ${gapsMs[at]} ms`).join(', ')}`);
      expect(operations).toBeGreaterThan(1000);
      expect(clean, JSON.stringify(found)).toBe(true);
    },
  );
}
