// Keeps the WAL archive whole when the primary changes, and says when it fails. Only PostgreSQL's archiver writes to the archive.
//
// With archive_mode = on, a standby takes all WAL that it receives for archived, and removes its own that is not. So the primary
// keeps a ledger, each instance keeps the WAL that the ledger names, and the next primary queues that WAL again.

import type { Millis } from '@reknit/base';
import { archiveCommand } from '../backup/archive-command.js';
import { dropBacklog, gapProblems } from '../backup/backlog.js';
import type { Findings, Inspected } from '../check.js';
import { LocalServer } from '../local-server.js';
import { ARCHIVE_SLOT } from '../names.js';
import type { Identity } from '../remote.js';
import { lsnText, parseLsn, segmentStart } from '../timelines.js';
import { decodeLedger, type Ledger, settledFiles, writingLedger } from './ledger.js';
import { dequeue, releaseSaved, savedFiles } from './queue.js';
import { type ArchiveState, readArchiveState } from './state.js';
import { type Outcome, type OwnArchive, Takeover } from './takeover.js';
import { isSegment } from './wal-files.js';

/** By this time the archiver has used up its three attempts. */
export const FAILS_AFTER_MS: Millis = 8000;
export const HANGS_AFTER_MS: Millis = 30_000;
const CHECKPOINT_MS: Millis = 30 * 60_000;

export class Archive {
  #takeover: Takeover | undefined;
  #checkpoint: Promise<unknown> | undefined;

  async check(inspected: Inspected, backup: OwnArchive | undefined): Promise<Findings> {
    const {
      site: { layout },
      server,
      status,
      call,
    } = inspected;
    const identity = (await server.query<Identity>('IDENTIFY_SYSTEM', call))[0]!;
    const found = await readArchiveState(inspected);
    const own = found.command === archiveCommand(layout) ? backup : undefined;
    const dropped = new Set(own && !status.isStandby ? await dropBacklog(layout, found) : []);
    const state = { ...found, queued: found.queued.filter((name) => !dropped.has(name)) };
    const stalls = state.mode === 'always' || !status.isStandby ? stallsOf(state) : [];
    if (state.mode !== 'on') return forget(inspected, state).then(() => ({ problems: stalls }));
    const { ledger, problems } = await (status.isStandby
      ? asReplica(inspected, state)
      : this.#asPrimary(inspected, state, identity, own));
    await releaseSaved(layout, ledger === undefined ? [] : settledFiles(ledger, savedFiles(layout), state.segmentBytes));
    await keepWal(inspected, state, ledger);
    if (dropped.size > 0) this.#freeSpace(inspected);
    // The backup reports the other problems of its archive, with their cause.
    return { problems: own ? gapProblems(layout) : [...problems, ...stalls] };
  }

  /** Only a checkpoint removes WAL. It may take long, so no inspection waits for it. */
  #freeSpace({ site, call }: Inspected): void {
    const server = new LocalServer(site.layout);
    this.#checkpoint ??= Promise.allSettled([server.query('checkpoint', call, CHECKPOINT_MS)]).then(() => {
      server.close();
      this.#checkpoint = undefined;
    });
  }

  #asPrimary(
    inspected: Inspected,
    state: ArchiveState,
    { timeline, xlogpos }: Identity,
    own: OwnArchive | undefined,
  ): Promise<Outcome> {
    if (this.#takeover?.timeline !== Number(timeline)) this.#takeover = new Takeover(Number(timeline));
    return this.#takeover.advance(inspected, state, parseLsn(xlogpos), own);
  }
}

/** A former primary still has its queue, and would archive it again after a promotion. */
async function asReplica({ site, status }: Inspected, state: ArchiveState): Promise<Outcome> {
  const ledger = decodeLedger(state.ledger, state.segmentBytes);
  if (ledger !== undefined && status.hasReceiver)
    await dequeue(site.layout, settledFiles(ledger, state.queued, state.segmentBytes));
  return { ledger, problems: [] };
}

/** The command is not quoted, because it may hold a password. */
function stallsOf({ queued, failing, stalledMs, command }: ArchiveState): readonly string[] {
  if (failing !== null && stalledMs >= FAILS_AFTER_MS)
    return [`the WAL archive fails at ${failing}, and WAL piles up: look for the error of archive_command in the server's log`];
  if (stalledMs < HANGS_AFTER_MS) return [];
  const cure = command === '' ? 'set archive_command, or check archive_library' : 'check whether archive_command hangs';
  return [`the WAL archive has not taken ${queued[0]} within ${HANGS_AFTER_MS / 1000} s, and WAL piles up: ${cure}`];
}

const DROP_SLOT = `select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name = '${ARCHIVE_SLOT}'`;

async function forget({ server, status, call }: Inspected, { slot, ledger, segmentBytes }: ArchiveState): Promise<void> {
  if (slot !== null) await server.query(DROP_SLOT, call);
  if (!status.isStandby && decodeLedger(ledger, segmentBytes) !== undefined) await server.query(writingLedger(null), call);
}

/** Like any slot, this one keeps no more than max_slot_wal_keep_size. */
async function keepWal(
  { server, status, call }: Inspected,
  { slot, files, segmentBytes }: ArchiveState,
  ledger: Ledger | undefined,
): Promise<void> {
  if (!slot?.lsn)
    return void (await server.query(`${DROP_SLOT}; select pg_create_physical_replication_slot('${ARCHIVE_SLOT}', true)`, call));
  const open = new Set([...(ledger?.queued ?? []), ...(ledger?.unqueued ?? [])]);
  const replayed = parseLsn(status.replayed ?? slot.lsn);
  const needed = files
    .filter((name) => isSegment(name) && open.has(name))
    .reduce(
      (lowest, name) => Math.min(lowest, segmentStart(name, segmentBytes)),
      ledger?.next ?? replayed - (replayed % segmentBytes),
    );
  if (needed > parseLsn(slot.lsn))
    await server.query(`select pg_replication_slot_advance('${ARCHIVE_SLOT}', '${lsnText(needed)}')`, call);
}
