// Says what an instance is and how far it has got.
import type { Millis } from '@reknit/base';
import { bypassesTunnel, endpointsOf, isCopiedAlone, peerBehind } from '@reknit/databases';
import { askTcp } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { Call, Extent, Observation, Peer, Position } from '@reknit/model';
import type { ClosedStandby } from './closed-standby.js';
import { hasLowerLimits, readUpstream, upstreamOf } from './configuration.js';
import {
  type Control,
  datasetOf,
  incarnationOf,
  readControl,
  readOnlyMark,
  rewindMark,
  runningPostmaster,
} from './data-directory.js';
import { MB, sizeText, spaceAt } from './layout.js';
import { type LocalServer, NotUp, OUT_OF_WAL, type Status } from './local-server.js';
import { slotOf } from './names.js';
import { hasOutsideWrites } from './outside-writes.js';
import type { Identity } from './remote.js';
import { replayState } from './replay.js';
import type { Site } from './site.js';
import type { SynchronousSet } from './synchronous.js';
import { forkOf, parseLsn, readLineage, tipOf } from './timelines.js';
import { hasUnloggedRelations } from './unlogged.js';
import { extentAt, mayEndInRecord, recordEnd } from './wal-end.js';

/** Two segments of WAL. A server that cannot create the next one exits. */
const FREE_BYTES_MIN: number = 32 * MB;
/** The smallest size of a shutdown checkpoint, which is the last record of a primary. */
const CHECKPOINT_BYTES = 114;
const PORT_MS: Millis = 250;
const READ_LIMITS_EVERY_MS: Millis = 2000;

const UNKNOWN = 'an unknown server';

type Process = Omit<Observation, 'data'>;

const datedBy = ({ checkpoint }: Control, extent: Extent): Extent => ({
  ...extent,
  writtenAt: extent.writtenAt ?? checkpoint.at,
});

export class Observer {
  readonly #site: Site;
  readonly #server: LocalServer;
  readonly #synchronous: SynchronousSet;
  readonly #closed: ClosedStandby;
  /** The start of the postmaster that was seen to have replayed all its own WAL. */
  #recovered: string | undefined;
  /** The last end of a complete record that was seen. */
  #complete: (Position & { readonly started: string }) | undefined;
  #unlogged: { readonly at: string; readonly exist: boolean } | undefined;
  #limits: { readonly at: Millis; readonly areLower: boolean } = { at: Number.NEGATIVE_INFINITY, areLower: false };

  constructor(site: Site, server: LocalServer, synchronous: SynchronousSet, closed: ClosedStandby) {
    this.#closed = closed;
    this.#site = site;
    this.#server = server;
    this.#synchronous = synchronous;
  }

  async observe(isRunning: boolean, call: Call): Promise<Observation> {
    const { layout, volume, instance } = this.#site;
    // Its socket and its files are out of reach then, and those at the path say nothing about it.
    if (isRunning && volume.isDisplaced() && volume.isDisplaced(runningPostmaster(layout)?.pid))
      return { data: 'present', role: 'starting', isDisplaced: true };
    const isBroken = fs.existsSync(rewindMark(layout));
    const control = isBroken ? undefined : readControl(layout.data);
    const process = isRunning ? await this.#running(call) : await this.#stopped(control);
    const fault = this.#fault();
    if (control === undefined) return { data: isBroken ? 'broken' : 'absent', ...process, fault };
    const identity = { dataset: datasetOf(layout.data, control), incarnation: incarnationOf(layout) };
    const outside = hasOutsideWrites(layout, isRunning) && { hasOutsideWrites: true };
    const copied = isCopiedAlone(layout.data, instance) && { isCopied: true };
    // A person weighs the only copy against its backup by their ages, also if it has replayed no commit.
    const dated = instance.peers.length === 1 && process.extent && { extent: datedBy(control, process.extent) };
    return { data: 'present', ...identity, ...outside, ...copied, ...process, ...dated, fault };
  }

  #fault(): string | undefined {
    const { data, wal } = this.#site.layout;
    const full = [data, wal].map((path) => ({ path, ...spaceAt(path) })).find(({ freeBytes }) => freeBytes < FREE_BYTES_MIN);
    return full && `the disk of ${full.path} has only ${sizeText(full.freeBytes)} free`;
  }

  async #stopped(control: Control | undefined): Promise<Process> {
    const { layout, instance } = this.#site;
    const { address, port } = instance.self;
    if (runningPostmaster(layout) !== undefined) return { role: 'unmanaged' };
    const { outcome } = await askTcp(`${address.includes(':') ? `[${address}]` : address}:${port}`, PORT_MS);
    if (outcome === 'good') return { role: 'unmanaged' };
    if (control?.isCleanPrimary !== true) return { role: 'stopped' };
    const { timeline, offset } = control.checkpoint;
    const at = `${control.dataset} ${offset}`;
    if (this.#unlogged?.at !== at) this.#unlogged = { at, exist: hasUnloggedRelations(layout) };
    const lineage = readLineage(layout, timeline);
    // The size of a segment is not known here. It is at least 1 MB, and decides the size of a page's header.
    const [end, atMost] = [1024 * MB, MB].map((segmentBytes) => recordEnd(offset, CHECKPOINT_BYTES, segmentBytes));
    return {
      role: 'stopped',
      extent: extentAt(lineage, end!, { atMost }),
      canResume: this.#unlogged.exist,
      ...(hasLowerLimits(this.#site) && { canResume: true, restartsInPlace: true }),
      position: { history: tipOf(lineage).history, offset: offset + CHECKPOINT_BYTES },
    };
  }

  async #running(call: Call): Promise<Process> {
    try {
      const status = await this.#server.statusIfUp(call);
      if (status === undefined) return await this.#withoutQueries(call);
      return await (status.isStandby ? this.#replica(status, call) : this.#primary(status, call));
    } catch (error) {
      if (error instanceof NotUp) return this.#starting();
      throw error;
    }
  }

  async #withoutQueries(call: Call): Promise<Process> {
    const starting = this.#starting();
    const extent = starting.upstream === undefined ? await this.#closed.extent(call) : undefined;
    return extent === undefined
      ? starting
      : { role: 'replica', position: extent.position, extent, isStreaming: false, staysReadOnly: this.#staysReadOnly() };
  }

  #starting(): Process {
    const conninfo = readUpstream(this.#site.layout);
    return { role: 'starting', upstream: conninfo && (this.#peerAt(conninfo)?.name ?? UNKNOWN) };
  }

  #peerAt(conninfo: string): Peer | undefined {
    const { instance } = this.#site;
    return instance.peers.find((peer) =>
      endpointsOf(instance, peer).some((path) => upstreamOf(this.#site, peer, path) === conninfo),
    );
  }

  async #primary(status: Status, call: Call): Promise<Process> {
    const { peers } = this.#site.instance;
    const inForce = await this.#synchronous.inForce(status, call);
    const replicas = peers.flatMap((peer) => {
      const sender = status.senders.find(({ name, state }) => name === slotOf(peer) && state === 'streaming');
      if (!sender?.flushed) return [];
      const offset = parseLsn(sender.flushed);
      return [{ name: peer.name, offset, ...(mayEndInRecord(offset) && { mayEndInRecord: true }) }];
    });
    const synchronous = peers.filter((peer) => inForce.includes(slotOf(peer))).map(({ name }) => name);
    // The position is read last, so that it includes every commit that has not waited.
    return { role: 'primary', ...(await this.#positions(status, call)), replicas, synchronous, ...this.#pendingLimits() };
  }

  #pendingLimits(): Pick<Observation, 'restartsInPlace'> {
    const at = performance.now();
    if (at - this.#limits.at >= READ_LIMITS_EVERY_MS) this.#limits = { at, areLower: hasLowerLimits(this.#site) };
    return this.#limits.areLower ? { restartsInPlace: true } : {};
  }

  async #replica(status: Status, call: Call): Promise<Process> {
    // A standby answers queries before it has replayed all its own WAL, and until then its position is too low.
    if (status.received !== null || status.replayWait === OUT_OF_WAL) this.#recovered = status.started;
    if (this.#recovered !== status.started) return this.#starting();
    const { receiver, conninfo, hasReceiver } = status;
    const { instance } = this.#site;
    const followed = this.#peerAt(conninfo);
    const path = { address: receiver?.host ?? '', port: receiver?.port ?? 0 };
    const connected = peerBehind(instance, path);
    const { position, extent } = await this.#positions(status, call);
    return {
      role: 'replica',
      position,
      extent,
      upstream: conninfo === '' && !hasReceiver ? undefined : ((followed ?? connected)?.name ?? UNKNOWN),
      isStreaming:
        receiver?.status === 'streaming' && followed !== undefined && followed === connected && !bypassesTunnel(instance, path),
      staysReadOnly: this.#staysReadOnly(),
      ...replayState(status, position?.offset ?? 0),
    };
  }

  /** The file `promote` alone proves nothing: a request may still wait in a session, and replay removes the file when it sees it. */
  #staysReadOnly(): boolean {
    const { layout } = this.#site;
    return fs.existsSync(readOnlyMark(layout)) && !fs.existsSync(layout.inData('promote'));
  }

  async #positions(status: Status, call: Call): Promise<Pick<Observation, 'position' | 'extent' | 'forkedFrom'>> {
    const { timeline, xlogpos } = (await this.#server.query<Identity>('IDENTIFY_SYSTEM', call))[0]!;
    const lineage = readLineage(this.#site.layout, Number(timeline));
    const { history, begin } = tipOf(lineage);
    const offset = parseLsn(xlogpos);
    const earlier =
      this.#complete?.started === status.started && this.#complete.history === history ? this.#complete.offset : begin;
    const complete = mayEndInRecord(offset) ? Math.max(earlier, parseLsn(status.replayed ?? '0/0')) : offset;
    this.#complete = { started: status.started, history, offset: complete };
    const writtenAt = status.isStandby ? (status.committedAt ?? undefined) : Date.now();
    const extent = extentAt(lineage, complete, {
      writtenAt,
      ...(complete < offset && status.replayWait !== OUT_OF_WAL && { atMost: offset }),
    });
    return { position: { history, offset }, extent, forkedFrom: forkOf(lineage) };
  }
}
