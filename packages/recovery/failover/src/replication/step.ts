// One step of the role machine: its state, its view, and the effects so far.
import type { Millis } from '@reknit/base';
import type { Observation, Peer, ReplicationSettings } from '@reknit/model';
import { FRESH_MS } from '@reknit/model';
import type { Command, DriverCommand, Effect, HeardReport, Lane, RoleMemory, RoleReport, RoleView } from './contract.js';
import { formatOf, type RoleRecord } from './record.js';
import { NEVER, type RoleState } from './state.js';

/** One change is usually followed by another within this time. */
const URGENT_FOR_MS: Millis = 2000;
/** A store that has just failed is not asked again at once. */
const WRITE_AGAIN_MS: Millis = 250;
/** A check of a disk that works ends much sooner. */
const DISK_STALLED_AFTER_MS: Millis = 3000;

export class Step {
  readonly self: RoleState;
  readonly view: RoleView;
  readonly now: Millis;
  readonly name: string;
  readonly effects: Effect[] = [];

  constructor(self: RoleState, view: RoleView) {
    this.self = self;
    this.view = view;
    this.now = view.now;
    this.name = view.self.name;
  }

  get record(): RoleRecord | undefined {
    return this.self.known?.record;
  }

  /** The state of the database now, or undefined if it has to be looked at first. */
  get current(): Observation | undefined {
    const { observed } = this.self;
    return observed?.isCurrent === true ? observed.observation : undefined;
  }

  get others(): readonly Peer[] {
    return this.view.settings.peers.filter(({ name }) => name !== this.name);
  }

  /** The others that may become the primary. */
  get promotable(): readonly Peer[] {
    return this.others.filter(({ name }) => mayBePrimary(this.view.settings, name));
  }

  /** Nothing is written to the instance's files meanwhile, because that would block the agent. */
  get isDiskStalled(): boolean {
    return this.busyForMs('disk') >= DISK_STALLED_AFTER_MS;
  }

  get isUrgent(): boolean {
    return this.now < this.self.urgentUntil;
  }

  /** The record gives this instance the right to take writes. */
  get isNamed(): boolean {
    return this.record?.primary === this.name && this.record.phase !== 'electing';
  }

  heardFrom(name: string): HeardReport | undefined {
    return this.view.reports.find(({ report }) => report.name === name);
  }

  freshReport(name: string): RoleReport | undefined {
    const heard = this.heardFrom(name);
    return heard !== undefined && heard.ageMs <= FRESH_MS ? heard.report : undefined;
  }

  freshObservation(name: string): Observation | undefined {
    const heard = this.heardFrom(name);
    return heard !== undefined && heard.ageMs + heard.report.observedAgoMs <= FRESH_MS ? heard.report.observation : undefined;
  }

  /** For example `db-2 on b`. */
  label(name: string): string {
    const peer = this.view.settings.peers.find((each) => each.name === name);
    return peer === undefined ? `the instance on ${name}` : labelOf(peer);
  }

  isFree(lane: Lane): boolean {
    return !this.self.busy.has(lane);
  }

  sinceBegun(lane: Lane): Millis {
    return this.now - (this.self.begunAt.get(lane) ?? NEVER);
  }

  busyForMs(lane: Lane): Millis {
    return this.isFree(lane) ? 0 : this.sinceBegun(lane);
  }

  send(lane: Lane, command: Command): void {
    if (!this.isFree(lane)) return;
    this.self.busy.set(lane, { command, sentAt: this.now });
    this.self.begunAt.set(lane, this.now);
    this.effects.push({ kind: 'command', lane, command });
  }

  /** Asks the driver for a change, unless it is busy or the back-off of its last failure lasts. */
  call(command: DriverCommand): void {
    const { observed, failure } = this.self;
    if (!this.isFree('driver') || this.isDiskStalled || this.now < (failure?.retryAt ?? NEVER)) return;
    if (observed !== undefined) observed.isCurrent = false;
    this.send('driver', command);
  }

  /** A write that has failed is followed by a read, because its outcome is unknown. */
  get mayWrite(): boolean {
    const { isReadDue, storeFailure } = this.self;
    return this.isFree('store') && !isReadDue && (storeFailure === undefined || this.sinceBegun('store') >= WRITE_AGAIN_MS);
  }

  write(record: Omit<RoleRecord, 'version'>, revision: number, lease: Extract<Command, { kind: 'write' }>['lease']): void {
    if (!this.mayWrite) return;
    const own = this.self.watermark;
    const isHigher = own?.epoch === record.epoch && own.position.offset >= (record.watermark?.position.offset ?? 0);
    const next = {
      ...record,
      ...(isHigher && { watermark: own }),
      format: formatOf(record),
      version: this.self.memory.version + 1,
    };
    this.send('store', { kind: 'write', record: next, revision, lease });
  }

  /** Each process is told once in each way. */
  endProcess(how: 'in order' | 'now', reason: string): void {
    const { process } = this.view;
    if (process === undefined || this.self.evicted === `${process} ${how}`) return;
    this.self.evicted = `${process} ${how}`;
    this.effects.push({ kind: 'end-process', how, reason });
  }

  remember(change: Partial<RoleMemory>): void {
    this.self.memory = { ...this.self.memory, ...change };
    this.effects.push({ kind: 'remember', memory: this.self.memory });
  }

  hurry(): void {
    this.self.urgentUntil = this.now + URGENT_FOR_MS;
  }

  tell(text: string): void {
    this.effects.push({ kind: 'tell', text });
  }
}

export const mayBePrimary = ({ neverPromote = [] }: Pick<ReplicationSettings, 'neverPromote'>, name: string): boolean =>
  !neverPromote.includes(name);

export const labelOf = ({ subject, host }: Pick<Peer, 'subject' | 'host'>): string =>
  host === undefined ? subject : `${subject} on ${host}`;
