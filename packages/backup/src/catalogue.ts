// The names of the files are the catalogue, so there is no index that two writers could disagree on, and listing needs no key:
//
//   GENERATION-CLUSTER-RANDOM/                        a branch: a stretch of one history without a gap
//     snapshot-REVISION-TIME.rkb
//     log-AFTER-LAST-TIME-RANDOM.rkb                  the revisions above AFTER up to LAST; logs may overlap
//     verified-REVISION-LAST-TIME-of-TIME.json        the snapshot of REVISION and the second TIME was restored, with the log up to LAST
//
// Files are never changed. The generation rises when a user declares that a cluster with lower revisions succeeds the stored one.
import { randomBytes } from 'node:crypto';
import type { FileHeader } from './format/framing.js';
import type { Storage, StoredFile } from './storage/storage.js';
import { formatTime } from './time.js';

export interface SnapshotEntry extends StoredFile, FileHeader {}
export interface LogEntry extends StoredFile, FileHeader {}

export interface VerifiedMark extends StoredFile {
  readonly branch: string;
  readonly snapshotRevision: number;
  readonly snapshotTime: number;
  readonly revision: number;
  readonly time: number;
}

export interface Branch {
  readonly name: string;
  readonly generation: number;
  readonly cluster: string;
  /** Snapshots, logs and marks begin with the oldest. */
  readonly snapshots: readonly SnapshotEntry[];
  readonly logs: readonly LogEntry[];
  readonly marks: readonly VerifiedMark[];
  /** The highest revision that a file names. */
  readonly lastRevision: number;
  readonly firstTime: number;
  readonly lastTime: number;
}

export interface Catalogue {
  /** They begin with the newest. Revisions decide that before times do, because the clocks of two writers may differ. */
  readonly branches: readonly Branch[];
  /** The newest mark whose snapshot exists. */
  readonly verified: VerifiedMark | undefined;
  readonly highestRevision: number;
  /** Files whose writer has not finished them, with the time in their names. */
  readonly unfinished: readonly (StoredFile & { readonly time: number })[];
  /** The names of files that belong to no backup. They are left alone. */
  readonly strangers: readonly string[];
}

const revisionText = (revision: number): string => String(revision).padStart(16, '0');
const timeText = (time: number): string => formatTime(time).replace(/[-:.]/g, '');
const timeOf = (text: string): number => Date.parse(text.replace(/^(.{4})(..)(.{5})(..)(..)/, '$1-$2-$3:$4:$5.'));
const randomText = (): string => randomBytes(4).toString('hex');

export const newBranchName = (generation: number, cluster: string): string => `${generation}-${cluster}-${randomText()}`;

export function fileNameOf({ kind, branch, after, revision, time }: FileHeader): string {
  const end = `${revisionText(revision)}-${timeText(time)}`;
  return kind === 'log' ? `${branch}/log-${revisionText(after)}-${end}-${randomText()}.rkb` : `${branch}/snapshot-${end}.rkb`;
}

export const markNameOf = (mark: Omit<VerifiedMark, keyof StoredFile>): string =>
  `${mark.branch}/verified-${revisionText(mark.snapshotRevision)}-${revisionText(mark.revision)}-${timeText(mark.time)}-of-${timeText(mark.snapshotTime)}.json`;

const NAME =
  /^(\d{1,9}-([0-9a-f]{16})-[0-9a-f]{8})\/(snapshot|log|verified)-(?:(\d{16})-)?(\d{16})-(\d{8}T\d{9}Z)(?:-[0-9a-f]{8}|-of-(\d{8}T\d{9}Z))?\.(?:rkb|json)(\.[0-9a-f]{8}\.part)?$/;

interface Files {
  readonly snapshots: SnapshotEntry[];
  readonly logs: LogEntry[];
  readonly marks: VerifiedMark[];
}

export async function readCatalogue(storage: Storage, signal?: AbortSignal): Promise<Catalogue> {
  const byBranch = new Map<string, Files>();
  const unfinished: (StoredFile & { time: number })[] = [];
  const strangers: string[] = [];
  for (const file of await storage.list(signal)) {
    const [, branch = '', cluster = '', kind, first = '0', last, stamp = '', of = '', part] = NAME.exec(file.name) ?? [];
    const time = timeOf(stamp);
    if (Number.isNaN(time)) strangers.push(file.name);
    else if (part !== undefined) unfinished.push({ ...file, time });
    else {
      const files = byBranch.get(branch) ?? { snapshots: [], logs: [], marks: [] };
      byBranch.set(branch, files);
      const common = { ...file, branch, revision: Number(last), time };
      if (kind === 'verified') files.marks.push({ ...common, snapshotRevision: Number(first), snapshotTime: timeOf(of) });
      else if (kind === 'log') files.logs.push({ ...common, cluster, kind, after: Number(first) });
      else files.snapshots.push({ ...common, cluster, kind: 'snapshot', after: 0 });
    }
  }
  const branches = [...byBranch]
    .map(([name, files]) => branchOf(name, files))
    .sort((a, b) => b.generation - a.generation || b.lastRevision - a.lastRevision || b.lastTime - a.lastTime);
  const verified = branches.map(newestMark).find((mark) => mark !== undefined);
  return { branches, verified, highestRevision: Math.max(0, ...branches.map((one) => one.lastRevision)), unfinished, strangers };
}

export const isMarkOf = (mark: VerifiedMark, snapshot: SnapshotEntry): boolean =>
  mark.snapshotRevision === snapshot.revision && mark.snapshotTime === snapshot.time;

export const newestMark = ({ marks, snapshots }: Branch): VerifiedMark | undefined =>
  marks.findLast((mark) => snapshots.some((snapshot) => isMarkOf(mark, snapshot)));

function branchOf(name: string, files: Files): Branch {
  const { snapshots, logs, marks } = files;
  for (const list of [snapshots, logs, marks]) list.sort((a, b) => a.revision - b.revision || a.time - b.time);
  const [generation, cluster] = name.split('-');
  const times = [...snapshots, ...logs].map(({ time }) => time).sort((a, b) => a - b);
  const lastRevision = Math.max(...[snapshots, logs, marks].map((list) => list.at(-1)?.revision ?? 0));
  return {
    name,
    generation: Number(generation),
    cluster: cluster!,
    ...files,
    lastRevision,
    firstTime: times[0] ?? 0,
    lastTime: times.at(-1) ?? 0,
  };
}

/** Returns the highest revision that the logs lead to without a gap. */
export function reachOf({ logs }: Branch, from: number): number {
  return logs
    .toSorted((a, b) => a.after - b.after)
    .reduce((reach, log) => (log.after <= reach ? Math.max(reach, log.revision) : reach), from);
}

/** Two writers overlap for a moment after a fail-over, and their clocks differ. */
const OVERLAP_MS = 60_000;

/** Returns a branch of another history that was written at the same time as this one. Clusters on different machines can have equal ids. */
export function rivalOf({ branches }: Catalogue, branch: Branch): Branch | undefined {
  const endsBefore = (a: Branch, b: Branch): boolean => a.lastRevision < (b.snapshots[0]?.revision ?? 0);
  return branches.find(
    (other) =>
      other.generation === branch.generation &&
      Math.min(other.lastTime, branch.lastTime) > Math.max(other.firstTime, branch.firstTime) + OVERLAP_MS &&
      (other.cluster !== branch.cluster || endsBefore(other, branch) || endsBefore(branch, other)),
  );
}
