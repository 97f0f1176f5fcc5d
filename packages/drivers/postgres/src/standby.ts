// Points a standby at a primary, detaches it, and promotes it.
//
// After a clone or a rewind, a standby may answer no query until it has streamed some WAL. So following and detaching also work
// without a connection to it.

import type { Millis } from '@reknit/base';
import { guardedFs as fs, listDirectory } from '@reknit/linux/guarded-fs';
import type { Call, Peer } from '@reknit/model';
import { isAccessClosed, writeAccess } from './access.js';
import { saveUnarchived } from './archive/queue.js';
import { reserveNextTimeline } from './backup/timeline-numbers.js';
import type { ClosedStandby } from './closed-standby.js';
import { cleanAlterSystem, SLOT_COPIES_SINCE, upstreamOf, writePasswords, writeUpstream } from './configuration.js';
import { childTitles, datasetOf, majorOf, readOnlyMark, runningPostmaster, signalChild } from './data-directory.js';
import { dropSupersededSlots } from './failover-slots.js';
import { type LocalServer, NotUp, OUT_OF_WAL, type Status } from './local-server.js';
import { missingWalFile, type WalEnd } from './missing-wal.js';
import { askSource, type Identity, type Source } from './remote.js';
import { isReplayBlocked, unblockReplay } from './replay.js';
import { codeOf, until } from './session.js';
import type { Site } from './site.js';
import { keepSlotsFor } from './slots.js';
import { contains, deadEnds, markNextTimeline, parseLsn, readLineage, tipOf } from './timelines.js';
import { readControlData } from './tools.js';

/** An election waits for this call, which may be asking a primary whose host is lost. */
const ASK_MS: Millis = 2000;
const DETACH_MS: Millis = 30_000;
/** A promotion first replays all WAL that has arrived. */
const PROMOTE_MS: Millis = 10 * 60_000;

const NOT_IN_RECOVERY = '55000';

interface Progress {
  readonly replayed: WalEnd;
  /** It is absent while the standby may still have, or get, more WAL than it shows. */
  readonly end: WalEnd | undefined;
}

export class Standby {
  readonly #site: Site;
  readonly #server: LocalServer;
  readonly #closed: ClosedStandby;

  constructor(site: Site, server: LocalServer, closed: ClosedStandby) {
    this.#closed = closed;
    this.#site = site;
    this.#server = server;
  }

  async follow(primary: Peer, dataset: string, call: Call): Promise<'ok' | 'diverged'> {
    const site = this.#site;
    const own = datasetOf(site.layout.data);
    if (own !== dataset)
      throw new Error(`${site.layout.data} holds another cluster (${own}, not ${dataset}): move it away, or correct  data:`);
    if ((await this.#server.statusIfUp(call))?.isStandby === false)
      throw new Error('a primary cannot follow another one: it must be restarted first');
    const source = await askSource(site, primary, dataset, call, ASK_MS);
    // The standby is read last, or it might have received a file that the primary has removed since.
    const status = await this.#server.statusIfUp(call);
    const { replayed, end } = await (status ? this.#progress(status, call) : this.#progressWithoutQueries(source, call));
    const isAncestor = this.#isAncestor(replayed, source);
    const missing = isAncestor && end ? missingWalFile(end, listDirectory(site.layout.wal), source) : undefined;
    if (missing !== undefined) call.tell?.(`it needs the WAL file ${missing}, which the primary does not have`);
    // Without space for that, the files stay in pg_wal, and a replica that streams matters more.
    await saveUnarchived(site.layout, source, call).catch(() => undefined);
    if (!isAncestor || missing !== undefined) return 'diverged';
    if (status !== undefined) await dropSupersededSlots(site, this.#server, call);
    this.#closed.forgetPosition();
    writePasswords(site);
    writeUpstream(site, primary);
    // A reload without a change disturbs no stream, and ends the pause before the next attempt.
    if (status?.conninfo !== upstreamOf(site, primary) || !status.hasReceiver) await this.#reload(call);
    if (status !== undefined) await keepSlotsFor(this.#server, [], call);
    // Only replay can start the receiver, and a strict primary may commit nothing until then.
    if (status?.hasReceiver === false && site.instance.mode === 'strict') await unblockReplay(this.#server, status, call);
    return 'ok';
  }

  async detach(call: Call): Promise<void> {
    const before = await this.#server.statusIfUp(call);
    if (before?.isStandby === false) throw new Error('a PostgreSQL primary becomes read-only only by a restart');
    writeUpstream(this.#site, undefined);
    await this.#reload(call);
    // A promotion waits for this process, which may be waiting for a primary whose host is lost.
    if (majorOf(this.#site.layout.data) >= SLOT_COPIES_SINCE) signalChild(this.#site.layout, 'slotsync', 'SIGTERM');
    // Replay starts the receiver, so it must have loaded the change. It does so after each record and after each pause.
    const positions = new Set<string | null>();
    let hasLoaded = false;
    const isDetached = async (): Promise<boolean> => {
      const status = await this.#server.statusIfUp(call);
      if (status === undefined) return !this.#titles().some((title) => title.includes(': walreceiver'));
      if (hasLoaded && status.conninfo === '' && !status.hasReceiver) return true;
      hasLoaded ||= positions.add(status.replayed).size > 2 || status.replayWait === OUT_OF_WAL || isReplayBlocked(status);
      // It is replay that stops the receiver, which it cannot do while it is blocked.
      if (status.hasReceiver && isReplayBlocked(status)) signalChild(this.#site.layout, 'walreceiver', 'SIGTERM');
      return false;
    };
    if (!(await until(isDetached, { signal: call.signal, withinMs: DETACH_MS })))
      throw new Error('the WAL receiver of PostgreSQL has not exited: look at its log and its disk');
  }

  async promote(call: Call): Promise<void> {
    const { layout } = this.#site;
    const status = await this.#server.statusIfUp(call);
    if (status?.isStandby === false) {
      layout.remove(readOnlyMark(layout));
      return this.#admitClients(call);
    }
    if (status === undefined || status.conninfo !== '' || status.hasReceiver) await this.detach(call);
    const timeline = status
      ? (await this.#identify(call)).timeline
      : (await readControlData(this.#site.tools(call), layout.data)).reached.timeline;
    const isBackedUp = this.#site.instance.settings.backup !== undefined;
    markNextTimeline(layout, Number(timeline), isBackedUp ? { beganAt: Date.now() } : {});
    // A promotion that an earlier call has asked for may have chosen its number.
    if (isBackedUp && fs.existsSync(readOnlyMark(layout))) reserveNextTimeline(this.#site, layout.wal, Number(timeline));
    layout.remove(readOnlyMark(layout));
    if (status === undefined) this.#promoteBySignal();
    else await this.#promoteByQuery(call);
    const isPromoted = async (): Promise<boolean> => {
      const now = await this.#server.statusIfUp(call, DETACH_MS);
      if (now === undefined && runningPostmaster(layout) === undefined)
        throw new Error('PostgreSQL has exited during its promotion');
      if (now !== undefined) await unblockReplay(this.#server, now, call);
      return now?.isStandby === false;
    };
    if (!(await until(isPromoted, { signal: call.signal, withinMs: PROMOTE_MS })))
      throw new Error('PostgreSQL has not finished its promotion: look at its log');
    if (isAccessClosed(layout)) await this.#admitClients(call);
  }

  /** It reloads even without a change, because the last agent may have been killed before its reload. */
  async #admitClients(call: Call): Promise<void> {
    if (isAccessClosed(this.#site.layout)) writeAccess(this.#site, 'open');
    await this.#reload(call);
  }

  async #promoteByQuery(call: Call): Promise<void> {
    try {
      await this.#server.query('select pg_promote(false) where pg_is_in_recovery()', call);
    } catch (error) {
      // The promotion that an earlier call began has just ended.
      if (codeOf(error) !== NOT_IN_RECOVERY) throw error;
    }
  }

  /** This is what pg_ctl does. */
  #promoteBySignal(): void {
    const { layout } = this.#site;
    const postmaster = runningPostmaster(layout);
    if (postmaster === undefined) throw new NotUp('PostgreSQL does not run');
    layout.write(layout.inData('promote'), '');
    process.kill(postmaster.pid, 'SIGUSR1');
  }

  /** What was received may end with a part of a record after the fork. Only what was replayed cannot be taken back. */
  async #progress({ received, replayed, replayWait, receiver }: Status, call: Call): Promise<Progress> {
    const identity = await this.#identify(call);
    const timeline = Number(identity.timeline);
    const isAtEnd = (received !== null || replayWait === OUT_OF_WAL) && receiver?.status !== 'streaming';
    const offset = Math.max(parseLsn(identity.xlogpos), parseLsn(received ?? '0/0'));
    return {
      replayed: { timeline, offset: parseLsn(replayed ?? identity.xlogpos) },
      end: isAtEnd ? { timeline, offset } : undefined,
    };
  }

  async #progressWithoutQueries({ segmentBytes }: Source, call: Call): Promise<Progress> {
    const { reached } = await readControlData(this.#site.tools(call), this.#site.layout.data);
    return { replayed: reached, end: await this.#closed.stuckAt(segmentBytes, call) };
  }

  #isAncestor({ timeline, offset }: WalEnd, { lineage }: Source): boolean {
    const { layout } = this.#site;
    return contains(lineage, tipOf(readLineage(layout, timeline)), offset) && deadEnds(layout, timeline, lineage).length === 0;
  }

  async #identify(call: Call): Promise<Identity> {
    return (await this.#server.query<Identity>('IDENTIFY_SYSTEM', call))[0]!;
  }

  #reload(call: Call): Promise<void> {
    cleanAlterSystem(this.#site);
    return this.#server.reload(call);
  }

  #titles(): readonly string[] {
    const postmaster = runningPostmaster(this.#site.layout);
    return postmaster === undefined ? [] : childTitles(postmaster);
  }
}
