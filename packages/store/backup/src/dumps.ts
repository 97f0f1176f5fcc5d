// A place with the snapshots of one database, such as the RDB files of Redis. They are framed like the files of the store's backup.
//
//   database_PLACE_ORIGIN.json                         the identity of the place and of its database
//   TIME_COMPLETE_ORIGIN_GENERATION_TOKEN.dump         one snapshot; its header repeats its name
//   histories/NAME/                                    further places of this kind, which are not part of this one
import { randomBytes } from 'node:crypto';
import { BackupError, isFileFault } from './errors.js';
import { type FileHeader, frame, keyFor, type Repository, readHeader, unframe } from './format/framing.js';
import { type Chunks, chunksOf, type StoredFile } from './storage/storage.js';

export interface DumpLabel {
  readonly origin: string;
  readonly generation: number;
  /** It has every write that was acknowledged before `completeUntil`, and none that began after `time`. */
  readonly completeUntil: number;
  readonly time: number;
  /** It names a known write in the snapshot. */
  readonly token: string;
}

export interface Dump extends DumpLabel, StoredFile {}

export interface DumpListing {
  readonly place: string | undefined;
  readonly origin: string | undefined;
  /** The oldest comes first. */
  readonly dumps: readonly Dump[];
  /** The files of interrupted writes. */
  readonly parts: readonly StoredFile[];
}

const IDENTITY = /^database_([0-9a-f]+)_([0-9a-z-]+)\.json$/;
const DUMP = /^(\d{1,15})_(\d{1,15})_([0-9a-z-]+)_(\d{1,15})_([0-9a-z]+)\.dump$/;
const PART = /^(database_.*\.json|.*\.dump)\.[0-9a-f]{8}\.part$/;

const headerOf = ({ origin, generation, completeUntil, time, token }: DumpLabel): FileHeader => ({
  ...{ kind: 'snapshot', cluster: origin, branch: token },
  ...{ after: completeUntil, revision: generation, time },
});

function dumpIn(file: StoredFile): readonly Dump[] {
  const [, time, completeUntil, origin, generation, token = ''] = DUMP.exec(file.name) ?? [];
  if (origin === undefined) return [];
  return [{ ...file, origin, token, time: Number(time), completeUntil: Number(completeUntil), generation: Number(generation) }];
}

/** @throws BackupError if the place holds something else, or the key does not open it */
export async function listDumps(repository: Repository, signal: AbortSignal): Promise<DumpListing> {
  const { storage } = repository;
  const files = (await storage.list(signal)).filter(({ name }) => !name.startsWith('histories/'));
  const identities = files.map(({ name }) => IDENTITY.exec(name)).filter((match) => match !== null);
  const dumps = files.flatMap(dumpIn).sort((left, right) => left.time - right.time);
  const [origin, second] = new Set([...identities.map((match) => match[2]), ...dumps.map((dump) => dump.origin)]);
  const stranger = files.find(({ name }) => !name.startsWith('.') && !PART.test(name));
  if (second !== undefined)
    throw new BackupError(
      'foreign',
      `${storage.place} holds files of the databases ${origin} and ${second}. Move the files of one of them elsewhere.`,
    );
  if (origin === undefined && stranger !== undefined)
    throw new BackupError(
      'foreign',
      `${storage.place} holds other files, such as ${stranger.name}. Choose an empty destination.`,
    );
  await requireKey(repository, dumps, signal);
  return {
    place: identities.map((match) => match[1]).sort()[0],
    origin,
    dumps,
    parts: files.filter(({ name }) => PART.test(name)),
  };
}

/** The newest header that can be read decides. A test restore reports the damage of a later one. */
async function requireKey(repository: Repository, dumps: readonly Dump[], signal: AbortSignal): Promise<void> {
  const { storage, key } = repository;
  for (const { name } of dumps.toReversed()) {
    const header = await readHeader(storage, name, signal).catch((error) =>
      isFileFault(error) ? undefined : Promise.reject(error),
    );
    if (header === undefined) continue;
    const { encryption } = header;
    if (encryption === undefined ? key === undefined : keyFor(repository, encryption) !== undefined) return;
    throw new BackupError(
      'wrong-key',
      encryption === undefined
        ? `The backup in ${storage.place} is not encrypted. Remove backup.keyFile, or use the key with a new destination.`
        : `The backup in ${storage.place} needs another key (fingerprint ${encryption.fingerprint}). Name its file in backup.keyFile or backup.oldKeyFiles.`,
    );
  }
}

export async function claimForDumps({ storage }: Repository, origin: string, signal: AbortSignal): Promise<void> {
  await storage.write(
    `database_${randomBytes(8).toString('hex')}_${origin}.json`,
    chunksOf(Buffer.from('{"version":1}\n')),
    signal,
  );
}

export async function writeDump(
  { storage, key }: Repository,
  label: DumpLabel,
  content: Chunks,
  signal: AbortSignal,
): Promise<void> {
  const { time, completeUntil, origin, generation, token } = label;
  await storage.write(
    `${time}_${completeUntil}_${origin}_${generation}_${token}.dump`,
    frame(headerOf(label), content, key),
    signal,
  );
}

/** The content is sound only if the stream ends without an error. */
export const readDump = (repository: Repository, dump: Dump, signal: AbortSignal): Chunks =>
  unframe(repository, { ...headerOf(dump), name: dump.name }, signal);

/** The last snapshot before `before` stays, because it stands for that moment. Without the verified one all stay. */
export function expiredDumps(
  dumps: readonly Dump[],
  { before, verified }: { readonly before: number; readonly verified: string },
): readonly Dump[] {
  const firstKept = Math.min(
    dumps.findLastIndex(({ time }) => time <= before),
    dumps.findIndex(({ name }) => name === verified),
  );
  return dumps.slice(0, Math.max(0, firstKept));
}
