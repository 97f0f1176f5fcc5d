// A former primary may have archived a file after its last note. Many commands refuse to archive a file twice, and the archiver
// would then never get past it. Such a file is found by a look into the archive, or else by how the command treats other files.
import type { Inspected } from '../check.js';
import { sqlText } from '../names.js';
import type { ArchiveState } from './state.js';
import { datasetInHeader, HEADER_BYTES, isSegment } from './wal-files.js';

/** Returns the path of a command that begins like `test ! -f /archive/%f`. */
export const guardedPath = (command: string): string | undefined =>
  /^\s*(?:test|\[) +! +-[ef] +(['"]?)(\/[\w/.@+=-]*%f[\w.-]*)\1\s/.exec(command)?.[2];

export interface Copies {
  readonly whole: readonly string[];
  /** The paths of files that are cut short, or are those of another cluster. */
  readonly damaged: readonly string[];
}

/** The server does the reading, because the archive may hang. A compressed or encrypted copy cannot be checked. */
export async function findCopies(
  { server, call }: Inspected,
  { dataset, segmentBytes }: ArchiveState,
  pattern: string,
  names: readonly string[],
): Promise<Copies> {
  const copies = await server.query<{ name: string; path: string; size: number; header: Buffer }>(
    `select name, path, size::float8, pg_read_binary_file(path, 0, ${HEADER_BYTES}) as header
      from unnest(array[${names.map(sqlText).join()}]::text[]) name, replace(${sqlText(pattern)}, '%f', name) path, pg_stat_file(path, true)
      where size is not null`,
    call,
  );
  const isWhole = ({ name, size, header }: (typeof copies)[number]): boolean => {
    const found = datasetInHeader(header, name, segmentBytes);
    return found === undefined ? size > (isSegment(name) ? HEADER_BYTES : 0) : found === dataset && size === segmentBytes;
  };
  return {
    whole: copies.filter(isWhole).map(({ name }) => name),
    damaged: copies.filter((copy) => !isWhole(copy)).map(({ path }) => path),
  };
}

/** The archiver tries a file this often before it pauses. */
const FAILURES_PER_ROUND = 3;
const ROUNDS = 2;

type Counters = Pick<ArchiveState, 'successes' | 'failures' | 'lastArchived'>;

/** A file counts as archived if the command refuses it in two rounds, and archives another segment after each. */
export class Refusals {
  /** The files that are out of the queue until another one has passed, each with the successes until then. */
  readonly held: Map<string, number> = new Map();
  readonly archived: Set<string> = new Set();
  readonly #rounds: Map<string, number> = new Map();
  #watched: { readonly name: string; readonly failuresBefore: number } | undefined;

  /** @param refused the file of an earlier timeline at which the archiver fails now */
  note(refused: string | undefined, { successes, failures, lastArchived }: Counters): void {
    for (const [name, before] of this.held) {
      // A small file may still fit into a full archive.
      if (successes === before || !isSegment(lastArchived ?? '')) continue;
      this.held.delete(name);
      this.#rounds.set(name, (this.#rounds.get(name) ?? 0) + 1);
      if (this.#rounds.get(name) === ROUNDS) this.archived.add(name);
    }
    if (refused !== this.#watched?.name)
      this.#watched = refused === undefined ? undefined : { name: refused, failuresBefore: failures - 1 };
    if (this.#watched === undefined || failures - this.#watched.failuresBefore < FAILURES_PER_ROUND) return;
    this.held.set(this.#watched.name, successes);
    this.#watched = undefined;
  }
}
