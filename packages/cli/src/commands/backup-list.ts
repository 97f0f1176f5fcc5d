// What `reknit backup list` shows: the branches, their snapshots and keys, and why a restore of the newest state would fail.
import {
  type Branch,
  type Catalogue,
  fingerprintOf,
  isSameHistory,
  type KeyOfFile,
  mapInBatches,
  newestRestorable,
  type Repository,
  reachOf,
  readCatalogue,
  readKeyOfFile,
  rivalsOf,
  type SnapshotEntry,
} from '@reknit/backup';
import { dateTime, formatBytes, plural } from '@reknit/operations/common';
import { renderTable } from '../output/table.js';
import type { Terminal } from '../output/terminal.js';

interface DescribedBranch extends Pick<Branch, 'name' | 'cluster' | 'lastRevision' | 'lastTime'> {
  /** How it relates to the branch that ranks first. */
  readonly relation: 'same-history' | 'other-history' | 'competing';
  readonly snapshots: readonly (Pick<SnapshotEntry, 'name' | 'revision' | 'time' | 'bytes'> & {
    readonly reaches: number;
    readonly verifiedAt: number | undefined;
    readonly key: KeyOfFile;
  })[];
  readonly logFiles: number;
  readonly logBytes: number;
}

const RELATIONS: Readonly<Record<DescribedBranch['relation'], string>> = {
  'same-history': '',
  'other-history': '; another history, which is never pruned',
  competing: '; competes with another branch',
};

export async function listBackup(repository: Repository, terminal: Terminal): Promise<object> {
  const { storage, key } = repository;
  const catalogue = await readCatalogue(storage);
  const { strangers } = catalogue;
  const branches: DescribedBranch[] = [];
  for (const branch of catalogue.branches) branches.push(await describeBranch(repository, catalogue, branch));
  for (const line of branches.flatMap(linesOf)) terminal.line(line);
  const fingerprint = key && fingerprintOf(key);
  if (fingerprint !== undefined) terminal.line(`the key file has the fingerprint ${fingerprint}`);
  if (strangers.length > 0) terminal.line(`not part of a backup: ${plural(strangers.length, 'file')}, such as ${strangers[0]}`);
  const problem = problemOf(branches, repository);
  if (problem !== undefined) terminal.line(problem);
  return { command: 'list', ok: problem === undefined, problem, place: storage.place, fingerprint, branches, strangers };
}

function problemOf(branches: readonly DescribedBranch[], { storage, key }: Repository): string | undefined {
  const [newest] = branches;
  const snapshot = newest?.snapshots.at(-1);
  if (newest === undefined)
    return `${storage.place} holds no backup; if it had one, check its path and its mount, else make one with  reknit backup now`;
  if (snapshot === undefined) return `${storage.place} holds no snapshot of the newest data; make one with  reknit backup now`;
  if (branches.some(({ relation }) => relation === 'competing'))
    return 'several clusters wrote here, so a restore needs --branch; remove the branch of a trial with  reknit backup prune --remove-branch NAME';
  if (snapshot.reaches !== newest?.lastRevision)
    return `the log after revision ${snapshot.reaches} is missing; take a new snapshot with  reknit backup now`;
  if (snapshot.key.kind === 'unreadable') return 'the newest snapshot is damaged; take a new one with  reknit backup now';
  if (key !== undefined && (snapshot.key.kind === 'other' || snapshot.key.kind === 'plain'))
    return 'the key file does not open the newest snapshot; give the right one with --key-file';
  return undefined;
}

function linesOf({ name, relation, snapshots, logFiles, logBytes, lastRevision, lastTime }: DescribedBranch): readonly string[] {
  const rows = snapshots.map((one) => [
    dateTime(one.time),
    String(one.revision),
    formatBytes(one.bytes),
    String(one.reaches),
    one.verifiedAt === undefined ? '-' : dateTime(one.verifiedAt),
    one.key.fingerprint ?? (one.key.kind === 'plain' ? 'none' : 'unknown'),
  ]);
  return [
    `branch ${name}: up to revision ${lastRevision} of ${dateTime(lastTime)}; ${plural(logFiles, 'log file')}, ${formatBytes(logBytes)}${RELATIONS[relation]}`,
    ...renderTable(['SNAPSHOT', 'REVISION', 'SIZE', 'LOG UP TO', 'VERIFIED', 'KEY'], rows, '  '),
  ];
}

async function describeBranch(repository: Repository, { branches }: Catalogue, branch: Branch): Promise<DescribedBranch> {
  const { name, cluster, lastRevision, lastTime, logs, marks } = branch;
  const snapshots = await mapInBatches(branch.snapshots, async (snapshot) => {
    const { name, revision, time, bytes } = snapshot;
    const verifiedAt = marks.findLast((mark) => mark.snapshotTime === time)?.time;
    return {
      name,
      revision,
      time,
      bytes,
      reaches: reachOf(branch, revision),
      verifiedAt,
      key: await readKeyOfFile(repository, snapshot),
    };
  });
  const newest = newestRestorable(branches) ?? branch;
  const rivals = rivalsOf(branches, newest);
  const competes = branch === newest ? rivals.length > 0 : rivals.includes(branch);
  return {
    name,
    cluster,
    relation: competes ? 'competing' : isSameHistory(branch, newest) ? 'same-history' : 'other-history',
    lastRevision,
    lastTime,
    snapshots,
    logFiles: logs.length,
    logBytes: logs.reduce((sum, { bytes }) => sum + bytes, 0),
  };
}
