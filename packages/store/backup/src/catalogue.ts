// The names of the files are the catalogue, so there is no index that two writers could disagree on, and listing needs no key:
//
//   place-ID.json                                     the identity of the place
//   GENERATION-CLUSTER-RANDOM/                        a branch: a stretch of one history without a gap
//     snapshot-REVISION-TIME.rkb
//     log-AFTER-LAST-TIME-RANDOM.rkb                  the revisions above AFTER up to LAST; logs may overlap
//     verified-REVISION-LAST-TIME-of-TIME.json        the snapshot of REVISION and the second TIME was restored, with the log up to LAST
//     history-ID-TIME.json                            the history that the branch belongs to
//     origin-LINEAGE-STORE-TIME.json                  see `Origin`; zeros stand for none
//     late-AFTER-LAST-TIME-to-TIME.json               these revisions were written at unknown moments between the two times
//
// Earlier versions do not know the files `place`, `history`, `origin` and `late`, and leave them alone.
// Files are never changed. The generation rises when a user declares that a cluster with lower revisions succeeds the stored one.
import { toHex } from '@reknit/base';
import type { Random } from '@reknit/runtime';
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

export interface HistoryNote extends StoredFile {
  readonly id: string;
  /** When the branch began. */
  readonly time: number;
}

export interface Origin {
  /** A branch has the lineage of the one that it provably follows, and else a new one. The first lineage of a place has no id. */
  readonly lineage?: string | undefined;
  /** The id that the store gives its own history. etcd has none. */
  readonly store?: string | undefined;
}

export interface OriginNote extends StoredFile, Origin {
  readonly time: number;
}

/** The backup did not follow the cluster from `time` to `until`, and caught up with the revisions above `after` afterwards. */
export interface LateSpan {
  readonly after: number;
  readonly revision: number;
  readonly time: number;
  readonly until: number;
}

export interface Branch {
  readonly name: string;
  readonly generation: number;
  readonly cluster: string;
  /** Snapshots, logs and marks begin with the oldest. */
  readonly snapshots: readonly SnapshotEntry[];
  readonly logs: readonly LogEntry[];
  readonly marks: readonly VerifiedMark[];
  readonly history: HistoryNote | undefined;
  readonly origin: OriginNote | undefined;
  readonly late: readonly (LateSpan & StoredFile)[];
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
  /** The ids of the place. It has several if several writers began at once. */
  readonly places: readonly string[];
  /** Files whose writer has not finished them, and notes of a branch that has no other files, with the time in their names. */
  readonly unfinished: readonly (StoredFile & { readonly time: number })[];
  /** The names of files that belong to no backup. They are left alone. */
  readonly strangers: readonly string[];
}

const revisionText = (revision: number): string => String(revision).padStart(16, '0');
const timeText = (time: number): string => formatTime(time).replace(/[-:.]/g, '');
const timeOf = (text: string): number => Date.parse(text.replace(/^(.{4})(..)(.{5})(..)(..)/, '$1-$2-$3:$4:$5.'));
const randomText = (random: Random): string => toHex(random.bytes(4));

export const newBranchName = (generation: number, cluster: string, random: Random): string =>
  `${generation}-${cluster}-${randomText(random)}`;

export function fileNameOf({ kind, branch, after, revision, time }: FileHeader, random: Random): string {
  const end = `${revisionText(revision)}-${timeText(time)}`;
  return kind === 'log'
    ? `${branch}/log-${revisionText(after)}-${end}-${randomText(random)}.rkb`
    : `${branch}/snapshot-${end}.rkb`;
}

export const markNameOf = (mark: Omit<VerifiedMark, keyof StoredFile>): string =>
  `${mark.branch}/verified-${revisionText(mark.snapshotRevision)}-${revisionText(mark.revision)}-${timeText(mark.time)}-of-${timeText(mark.snapshotTime)}.json`;

export const placeNameOf = (id: string): string => `place-${id}.json`;

export const historyNameOf = (branch: string, id: string, time: number): string =>
  `${branch}/history-${id}-${timeText(time)}.json`;

const NO_ID = '0'.repeat(16);

export const originNameOf = (branch: string, { lineage = NO_ID, store = NO_ID }: Origin, time: number): string =>
  `${branch}/origin-${lineage}-${store}-${timeText(time)}.json`;

export const lateNameOf = (branch: string, { after, revision, time, until }: LateSpan): string =>
  `${branch}/late-${revisionText(after)}-${revisionText(revision)}-${timeText(time)}-to-${timeText(until)}.json`;

const PLACE_NAME = /^place-([0-9a-f]{16})\.json$/;
/** These files have catalogues of their own; see keyspaces/. */
const OF_KEYSPACES = /^(?:shard|keyspaces)-[0-9a-f]{16}-\d/;
const NOTE_NAME = /^([\da-f-]+)\/(?:history-([0-9a-f]{16})|late-(\d{16})-(\d{16}))-(\d{8}T\d{9}Z)(?:-to-(\d{8}T\d{9}Z))?\.json$/;
const ORIGIN_NAME = /^([\da-f-]+)\/origin-([0-9a-f]{16})-([0-9a-f]{16})-(\d{8}T\d{9}Z)\.json$/;
const NAME =
  /^(\d{1,9}-([0-9a-f]{16})-[0-9a-f]{8})\/(snapshot|log|verified)-(?:(\d{16})-)?(\d{16})-(\d{8}T\d{9}Z)(?:-[0-9a-f]{8}|-of-(\d{8}T\d{9}Z))?\.(?:rkb|json)(\.[0-9a-f]{8}\.part)?$/;

interface Files {
  readonly snapshots: SnapshotEntry[];
  readonly logs: LogEntry[];
  readonly marks: VerifiedMark[];
}

export async function readCatalogue(storage: Pick<Storage, 'list'>, signal?: AbortSignal): Promise<Catalogue> {
  const byBranch = new Map<string, Files>();
  const unfinished: (StoredFile & { time: number })[] = [];
  const strangers: string[] = [];
  const listed = (await storage.list(signal)).filter(({ name }) => !OF_KEYSPACES.test(name));
  const places = listed.flatMap(({ name }) => PLACE_NAME.exec(name)?.[1] ?? []).sort();
  const notes = [...listed.flatMap(noteOf), ...listed.flatMap(originOf)];
  for (const file of listed.filter(({ name }) => ![PLACE_NAME, NOTE_NAME, ORIGIN_NAME].some((form) => form.test(name)))) {
    const [, branch = '', cluster = '', kind, first = '0', last, stamp = '', of = '', part] = NAME.exec(file.name) ?? [];
    const time = timeOf(stamp);
    if (Number.isNaN(time)) strangers.push(file.name);
    else if (part !== undefined) unfinished.push({ ...file, time });
    else {
      const files = byBranch.getOrInsertComputed(branch, () => ({ snapshots: [], logs: [], marks: [] }));
      const common = { ...file, branch, revision: Number(last), time };
      if (kind === 'verified') files.marks.push({ ...common, snapshotRevision: Number(first), snapshotTime: timeOf(of) });
      else if (kind === 'log') files.logs.push({ ...common, cluster, kind, after: Number(first) });
      else files.snapshots.push({ ...common, cluster, kind: 'snapshot', after: 0 });
    }
  }
  const branches = [...byBranch]
    .map(([name, files]) =>
      branchOf(
        name,
        files,
        notes.filter(({ branch }) => branch === name),
      ),
    )
    .sort((a, b) => b.generation - a.generation || b.lastRevision - a.lastRevision || b.lastTime - a.lastTime);
  const verified = branches.map(newestMark).find((mark) => mark !== undefined);
  for (const note of notes) if (!byBranch.has(note.branch)) unfinished.push(note);
  const highestRevision = Math.max(0, ...branches.map((one) => one.lastRevision));
  return { branches, verified, highestRevision, places, unfinished, strangers };
}

type Note = (HistoryNote | (OriginNote & Required<Origin>) | (LateSpan & StoredFile)) & { readonly branch: string };

function noteOf(file: StoredFile): Note[] {
  const [, branch, id, after, revision, stamp = '', until = stamp] = NOTE_NAME.exec(file.name) ?? [];
  if (branch === undefined) return [];
  const common = { ...file, branch, time: timeOf(stamp) };
  return [
    id === undefined ? { ...common, after: Number(after), revision: Number(revision), until: timeOf(until) } : { ...common, id },
  ];
}

function originOf(file: StoredFile): Note[] {
  const [, branch, ...fields] = ORIGIN_NAME.exec(file.name) ?? [];
  const [lineage, store, stamp = ''] = fields.map((field) => (field === NO_ID ? undefined : field));
  return branch === undefined ? [] : [{ ...file, branch, lineage, store, time: timeOf(stamp) }];
}

export const isMarkOf = (mark: VerifiedMark, snapshot: SnapshotEntry): boolean =>
  mark.snapshotRevision === snapshot.revision && mark.snapshotTime === snapshot.time;

export const newestMark = ({ marks, snapshots }: Branch): VerifiedMark | undefined =>
  marks.findLast((mark) => snapshots.some((snapshot) => isMarkOf(mark, snapshot)));

function branchOf(name: string, files: Files, notes: readonly Note[]): Branch {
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
    history: notes.filter((note) => 'id' in note).sort((a, b) => a.time - b.time)[0],
    origin: notes.find((note) => 'lineage' in note),
    late: notes.filter((note) => 'until' in note),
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
