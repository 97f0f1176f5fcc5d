// Ends what prolongs a shutdown. Clients are gone from its first moment, but PostgreSQL waits without a limit: before its last
// checkpoint for base backups and for consumers of logical slots, and afterwards for the archiver and for receivers of WAL.
//
// The checkpoint and the streams to the replicas are never cut short. WAL that waits for the archive is left to the next primary.
import { attempt, type Millis } from '@reknit/base';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { type Child, type Control, childProcesses, readControl, readPostmaster, runningPostmaster } from './data-directory.js';
import type { Layout } from './layout.js';
import { REPLICATION_USER } from './names.js';
import type { Site } from './site.js';

/** Whatever works normally is done within this time. */
const PATIENCE_MS: Millis = 1000;
/** An interrupted command may leave a part of a file in the archive, so it gets longer, especially if no successor waits. */
const ARCHIVER_MS = { replicated: 3000, alone: 15_000 } as const;
/** Each look reads the table of all processes. */
const LOOK_EVERY_MS: Millis = 200;

export class Shutdown {
  readonly #site: Site;
  #seen: { readonly pid: number; readonly phase: Control['phase']; readonly since: Millis } | undefined;
  #lookedAt = Number.NEGATIVE_INFINITY;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Call it often. It does nothing to a server that has not been told to stop. */
  hasten(): void {
    const { layout, instance } = this.#site;
    const postmaster = readPostmaster(layout)?.isStopping === true ? runningPostmaster(layout) : undefined;
    const phase = postmaster && readControl(layout.data)?.phase;
    if (postmaster === undefined || phase === undefined) return;
    const now = performance.now();
    if (this.#seen?.pid !== postmaster.pid || this.#seen.phase !== phase) this.#seen = { pid: postmaster.pid, phase, since: now };
    const waitedMs = now - this.#seen.since;
    if (phase === 'last checkpoint' || waitedMs < PATIENCE_MS || now - this.#lookedAt < LOOK_EVERY_MS) return;
    this.#lookedAt = now;
    const children = childProcesses(postmaster);
    const senders = children.filter(({ title }) => title.includes(': walsender '));
    for (const { pid } of senders.filter((each) => !feedsReplica(layout, each))) signal(pid, 'SIGTERM');
    const archiver = children.find(({ title }) => title.includes(': archiver'));
    if (phase !== 'shut down' || archiver === undefined) return;
    const limitMs = ARCHIVER_MS[instance.peers.length > 1 ? 'replicated' : 'alone'];
    // After this signal it finishes the current file, and begins no other.
    if (waitedMs >= limitMs / 3) signal(archiver.pid, 'SIGTERM');
    if (waitedMs < limitMs || senders.some((each) => feedsReplica(layout, each))) return;
    // The data are shut down cleanly by now, and an immediate shutdown does not change that.
    signal(postmaster.pid, 'SIGQUIT');
    signal(-archiver.pid, 'SIGKILL');
  }
}

/** Only its temporary slot tells the WAL stream of a clone from that of a replica. */
const feedsReplica = (layout: Layout, { title, pid }: Child): boolean =>
  title.includes(`: walsender ${REPLICATION_USER} `) &&
  !/ (sending backup|BASE_BACKUP)/.test(title) &&
  !fs.existsSync(layout.inData(`pg_replslot/pg_basebackup_${pid}`));

const signal = (pid: number, name: NodeJS.Signals): void => void attempt(() => process.kill(pid, name));
