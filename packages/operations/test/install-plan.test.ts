import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { valuesOf } from '@reknit/config/read';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { type GrowOptions, openFleet } from '../src/grow/fleet.js';
import { readFleetFolder, withDeclarationOf, withMountsOf } from '../src/install/fleet-folder.js';
import { digestOf, type HostFacts } from '../src/install/inspect.js';
import { planHost, problemsOf, problemsOfFleet, type Situation } from '../src/install/plan.js';
import type { Ssh } from '../src/install/ssh.js';
import { initMachines } from '../src/machines/init.js';
import { parseMachines } from '../src/machines/settings.js';

const dir = scratchDirectory();
await initMachines(dir, parseMachines('a=10.0.0.1,b=10.0.0.2'), { insecure: true });
const SETTINGS = readFleetFolder(dir).text;
const DEPLOYED = `${SETTINGS}components: { web: { driver: process, command: v1, hosts: [a, b] } }\n`;
const BUILD = { id: 'one', version: '1.9.0' };
const EMPTY = { builds: {}, isActive: false, hasData: false, hasMemberData: false, digests: new Map(), yaml: undefined };
const membersNamed = (...names: string[]) => names.map((name) => ({ name, id: name, peerUrls: [] }));

/** Plans for host `a` of a healthy fleet that runs DEPLOYED. */
function plan(ofA: Partial<HostFacts>, text: string = DEPLOYED, changes: Partial<Situation> = {}, ofB: Partial<HostFacts> = {}) {
  writeFileSync(join(dir, 'reknit.yaml'), text);
  const folder = readFleetFolder(dir);
  const machines = folder.machines.map((machine) => {
    const files = [...machine.files, { path: 'reknit.yaml', content: DEPLOYED }];
    const digests = new Map(files.map(({ path, content }) => [path, digestOf(content)]));
    const facts: HostFacts = {
      ...{ system: 'Linux', arch: 'x64', missingTools: [], clockAheadMs: 0, addresses: [machine.address], busyPorts: [] },
      ...{ builds: { current: BUILD }, otherProgram: undefined, otherUnit: undefined, isPending: false, isLocked: false },
      ...{ isActive: true, hasProcesses: false, hasData: true, hasMemberData: true, isOutlived: false },
      ...{ digests, unedited: new Set(digests.keys()), yaml: DEPLOYED },
      ...(machine.name === 'a' ? ofA : ofB),
    };
    return { ...machine, facts };
  });
  const release = { ...BUILD, arches: ['x64'] };
  const situation = { folder, machines, release, members: membersNamed('a', 'b'), force: false, start: true, ...changes };
  const own = machines.find(({ name }) => name === 'a')!;
  const planned = planHost(situation, own);
  return { ...planned, problems: [...problemsOf(situation, own, planned), ...problemsOfFleet(situation)] };
}

test('a declaration that is not deployed reaches neither a running host nor a new one', () => {
  const draft = DEPLOYED.replace('v1', 'v2');
  expect(plan({}, `# A comment.\n${draft}`)).toMatchObject({ yaml: undefined, restarts: false, problems: [] });
  expect(plan({}, draft.replace('7401', '7500'))).toMatchObject({ yaml: expect.stringMatching(/7500.*v1/s), restarts: true });
  expect(plan(EMPTY, draft)).toMatchObject({ yaml: expect.stringContaining('v1'), program: 'install', problems: [] });
});

test('a stopped fleet is not started from a folder that lacks all its components', () => {
  const stopped = plan({ isActive: false }, SETTINGS, {}, { isActive: false });
  expect(stopped.problems).toEqual([expect.stringMatching(/lacks the deployed web; .*--confirm web/)]);
});

test('an emptied host is added only if the cluster does not list it', () => {
  expect([plan(EMPTY).joins, plan(EMPTY, DEPLOYED, { members: membersNamed('b') }).joins]).toEqual([false, true]);
});

test('a revision of the fleet outlives a restart only if the settings stay', () => {
  const obeysFile = (text: string) => plan({ isOutlived: true }, text).obeysFile;
  expect([DEPLOYED, DEPLOYED.replace('7401', '7500')].map(obeysFile)).toEqual([false, true]);
});

test('a stopped host with data starts as it is, and is upgraded in its turn', () => {
  const builds = { current: { id: 'old', version: '1.0.0' } };
  expect(plan({ isActive: false, builds })).toMatchObject({ program: 'upgrade', starts: true, restarts: true });
});

test('a fleet before 0.7.0 gets the new version at its start, but only if no host runs the older one', () => {
  const stopped = { isActive: false, builds: { current: { id: 'old', version: '0.6.0' } } };
  const programWith = (ofB: Partial<HostFacts>) => plan(stopped, DEPLOYED, {}, ofB).program;
  expect([stopped, {}, { ...stopped, hasProcesses: true }].map(programWith)).toEqual(['install', 'install', 'upgrade']);
  expect(plan(stopped, DEPLOYED, {}, stopped)).toMatchObject({ starts: true, restarts: false, problems: [] });
});

test.each<[RegExp, ...Parameters<typeof plan>]>([
  [/Linux on riscv64/, { arch: 'riscv64' }],
  [/is arm64, and the tarball is for x64/, { arch: 'arm64' }],
  [/lacks systemctl/, { missingTools: ['systemctl'] }],
  [/does not have the address 10.0.0.1/, { addresses: ['10.0.0.2'] }],
  [/its clock differs/, { clockAheadMs: -3_600_000 }],
  [/belongs to another cluster/, { digests: new Map([['secret', 'other']]) }, DEPLOYED, { force: true }],
  [/is another installation/, { otherProgram: '/usr/local/bin/reknit' }],
  [/1.10.0, which is newer than 1.9.0/, { builds: { current: { id: 'new', version: '1.10.0' } } }],
  [/no earlier version/, {}, DEPLOYED, { release: undefined }],
  [/reknit.yaml was changed on the host/, { yaml: DEPLOYED.replace('7401', '7500'), unedited: new Set() }],
  [/changes cluster.clientPort/, {}, DEPLOYED.replace('2379', '3379')],
  [/changes data/, { hasMemberData: false }, DEPLOYED.replace('/var/lib', '/srv')],
  [/the deployed components.web.hosts/, {}, SETTINGS.replace(/ +b: .*\n/, ''), { members: membersNamed('a') }],
  [
    /components.web.hosts.*run {2}reknit host remove b$/,
    {},
    SETTINGS.replace(/ +b: .*\n/, '  remoteCommands: true\n'),
    { members: membersNamed('a') },
  ],
  [/host b was removed from the fleet/, { removedHosts: ['b 10.0.0.2:7400'] }],
  [/has data, but is not a member/, {}, DEPLOYED, { members: membersNamed('b') }],
  [/reknit member remove c/, {}, DEPLOYED, { members: membersNamed('a', 'b', 'c') }],
  [/leave --no-start out/, { isPending: true }, DEPLOYED, { start: false }],
])('it refuses with %s', (problem, ...given) => {
  expect(plan(...given).problems).toEqual([expect.stringMatching(problem)]);
});

test('a declaration moves between files although it refers to an anchor outside it', () => {
  const merged = withDeclarationOf('data: &place /srv\nbackup: *place', 'pages: &none []\nmetrics: *none');
  expect(valuesOf(merged)).toEqual({ metrics: [], backup: '/srv' });
});

test('the unit is ordered after each possible mount of the declared data, and requires none of them', () => {
  const declaring = (data: string): string =>
    `${SETTINGS}components: { db: { driver: redis, hosts: [a, b], ports: 6379, envFile: db.env, data: "${data}" } }\n`;
  writeFileSync(join(dir, 'reknit.yaml'), declaring(`/mnt/my dätä/\${subject}`));
  const unit = readFleetFolder(dir).machines[0]!.files.find(({ path }) => path === 'reknit.service')!;
  const disk = String.raw`mnt-my\x20d\xc3\xa4t\xc3\xa4`;
  expect(String(unit.content).match(/^.*mnt.*$/gm)).toEqual([
    String.raw`After=${disk}-db\x2d1.mount ${disk}-db\x2d2.mount ${disk}.mount mnt.mount`,
  ]);
  const moved = withMountsOf(declaring('/srv'), unit, '/etc/reknit');
  expect(String(moved.content).match(/^.*\.mount$/gm)).toEqual(['After=srv.mount']);
  expect(withMountsOf(SETTINGS, moved, '/etc/reknit').content).toEqual(readFileSync(join(dir, 'machines/a/reknit.service')));
});

test('grow asks for a host that cannot be reached to be brought back, which an install cannot do', async () => {
  const fleet = scratchDirectory();
  await initMachines(fleet, parseMachines('a=10.0.0.1'), { insecure: true, remoteCommands: true });
  const ssh = { connect: () => Promise.reject(new Error('no route to host')) } as unknown as Ssh;
  const options = { host: 'a', path: '/srv/shop/reknit.yaml', undo: true } as GrowOptions;
  await expect(openFleet(ssh, fleet, options)).rejects.toThrow(/does not answer on a.*bring back/);
});

test('a folder without a fleet is refused with the command for a single machine', () => {
  expect(() => readFleetFolder(scratchDirectory())).toThrow(/is not a folder of {2}reknit init.*reknit unit/);
});
