import { AccessError } from '@reknit/mvcc';
import { DiskError, type Runtime } from '@reknit/runtime';
import { createWorld, ProcessEndedError } from '@reknit/runtime/simulated';
import { describe, expect, it } from 'vitest';
import { deriveCluster } from '../src/cluster/identity.js';
import { RESERVE } from '../src/storage/atomic-file.js';
import { DataDirectory } from '../src/storage/data-directory.js';
import { InstallNotes } from '../src/storage/install-notes.js';
import { TestCluster } from './support/test-cluster.js';

interface Ground {
  readonly runtime: Runtime;
  readonly directory: DataDirectory;
}

const cluster = deriveCluster([{ name: 'n1', peerUrls: ['http://n1:2380'] }], 'token');
const genesis = { branch: '0123456789abcdef', voters: {}, protocol: 'raft', started: true } as const;
const configuration = { version: 1, epoch: 1, protocol: 'raft', members: [], removed: [], requests: [] } as const;
const position = { branch: genesis.branch, epoch: 1, index: 7, round: 1 };

const notesOf = (runtime: Runtime): InstallNotes => new InstallNotes(runtime, '/data', 'default');

const NOTES: readonly (readonly [string, (ground: Ground) => void])[] = [
  ['genesis.json', ({ directory }) => directory.writeGenesis(genesis)],
  ['configuration.json', ({ directory }) => directory.writeConfiguration(configuration)],
  ['prepared-default.json', ({ directory }) => directory.writePrepared('default', { epoch: 2, plan: 'a', protocol: 'raft' })],
  ['removed.json', ({ directory }) => directory.writeTombstone({ reason: 'it was removed', epoch: 2, index: 7 })],
  ['installing-default.json', ({ runtime }) => notesOf(runtime).begin(position, position)],
];

describe.each(NOTES)('a running member whose disk refuses %s', (name, write) => {
  it.each(['no-space', 'io'] as const)('ends at once: %s (durability, rule 8)', (code) => {
    const world = createWorld({ seed: 1 });
    const machine = world.machine('n1');
    const causes: unknown[] = [];
    const runtime = machine.boot({ onFatal: (reason, cause) => causes.push(reason, cause) });
    const directory = DataDirectory.open(runtime, '/data', cluster, cluster.members[0]!);
    if (code === 'io') machine.disk.failNextSync();
    else {
      runtime.disk.remove(`/data/${RESERVE}`);
      machine.disk.capacityBytes = machine.disk.usedBytes();
    }
    expect(() => write({ runtime, directory })).toThrow(ProcessEndedError);
    expect(causes).toEqual([expect.stringContaining(`/data/${name}`), expect.any(DiskError)]);
    expect(causes[1]).toMatchObject({ code });
  });
});

it.each(NOTES)('On a full disk %s takes the place of what was reserved', (name, write) => {
  const machine = createWorld({ seed: 1 }).machine('n1');
  const runtime = machine.boot();
  const directory = DataDirectory.open(runtime, '/data', cluster, cluster.members[0]!);
  machine.disk.capacityBytes = machine.disk.usedBytes();
  write({ runtime, directory });
  expect(runtime.disk.exists(`/data/${name}`)).toBe(true);
});

it('a note that is to go and whose removal the disk does not keep ends the process, too', () => {
  const world = createWorld({ seed: 1 });
  const machine = world.machine('n1');
  const runtime = machine.boot();
  runtime.disk.makeDirectory('/data');
  notesOf(runtime).begin(position, position);
  machine.disk.failNextSync();
  expect(() => notesOf(runtime).settle(position.index)).toThrow(ProcessEndedError);
});

it('a directory in which nothing can be made any more is refused at the start, not at the first change of members', () => {
  const runtime = createWorld({ seed: 1 }).machine('n1').boot();
  DataDirectory.open(runtime, '/data', cluster, cluster.members[0]!);
  const { disk } = runtime;
  const open = disk.open.bind(disk);
  Object.assign(disk, {
    open: (path: string, mode: Parameters<typeof open>[1]) => {
      if (mode === 'create') throw new DiskError('not-permitted', path, 'EACCES: permission denied');
      return open(path, mode);
    },
  });
  expect(() => DataDirectory.open(runtime, '/data', cluster, cluster.members[0]!)).toThrow(
    /cannot use the data directory \/data: EACCES: permission denied; make it readable and writable/,
  );
});

it('a quarantine that the disk does not show is not taken for none', () => {
  const runtime = createWorld({ seed: 1 }).machine('n1').boot();
  const { disk } = runtime;
  DataDirectory.open(runtime, '/data', cluster, cluster.members[0]!).quarantine({ reason: 'it lost writes' });
  const [exists, open] = [disk.exists.bind(disk), disk.open.bind(disk)];
  Object.assign(disk, {
    exists: (path: string) => !path.endsWith('/quarantined.json') && exists(path),
    open: (path: string, mode: Parameters<typeof open>[1]) => {
      if (path.endsWith('/quarantined.json')) throw new DiskError('io', path, 'EIO: i/o error');
      return open(path, mode);
    },
  });
  expect(() => DataDirectory.open(runtime, '/data', cluster, cluster.members[0]!)).toThrow(/cannot use .* EIO: i\/o error; /);
});

it('a state that the disk refuses is told with its cure, and is no crash', () => {
  const pagesHome = (): never => {
    throw new AccessError('/data/keyspaces/default: EACCES: permission denied');
  };
  const cluster = new TestCluster(1, { pagesHome });
  const [member] = cluster.members;
  member!.start();
  cluster.until(() => member!.failures.length > 0, 'it cannot go on');
  expect(member!.failures).toEqual([expect.stringMatching(/cannot use the data directory.*permission denied; make it readable/)]);
});
