// Three whole members of the store on simulated disks, in virtual time. The guide's chapter on a member's return runs them.
import { assert, type Millis, utf8Encode } from '@reknit/base';
import { createPutRequest, encodePutRequest } from '@reknit/etcd-api';
import { createWorld, SECTOR_BYTES, type World } from '@reknit/runtime/simulated';
import { type Group, MEMBER_DEFAULTS } from '@reknit/store';
import { newCoverage } from './cluster/coverage.js';
import { hashOf, haveAppliedTheSame, haveConverged } from './cluster/final-state.js';
import { SimulatedMember } from './cluster/simulated-member.js';

const NAMES = ['n1', 'n2', 'n3'];
const WAIT_MS_MAX: Millis = 60_000;
const SEGMENT_BYTES = 1024 * 1024;

/** Indexes of log entries. */
interface Position {
  /** The state on disk contains the entries up to this one. */
  readonly saved: number;
  readonly firstInLog: number;
  readonly lastInLog: number;
  readonly applied: number;
}

export class SimulatedMembers {
  /** It is called with each line that a member logs. */
  onLog: ((member: string, message: string, fields: Readonly<Record<string, unknown>>) => void) | undefined;
  readonly #world: World = createWorld({ seed: 1 });
  readonly #members: readonly SimulatedMember[];
  #writes = 0;

  /** @param keptEntries how many entries a log keeps of those that the saved state contains */
  constructor({ keptEntries }: { readonly keptEntries: number }) {
    const cluster = NAMES.map((name) => ({ name, peerUrls: [`http://${name}:2380`] }));
    this.#members = NAMES.map(
      (name) =>
        new SimulatedMember({
          machine: this.#world.machine(name),
          cluster,
          state: 'new',
          plan: {
            ...MEMBER_DEFAULTS,
            snapshotCount: 1,
            catchupEntries: keptEntries,
            segmentBytes: SEGMENT_BYTES,
            valueBytesMax: 0,
          },
          protocol: 'raft',
          prng: this.#world.prng(name),
          coverage: newCoverage(),
          onFatal: ({ detail }) => assert(false, 'no member fails by itself', () => detail),
          log: { log: (_level, message, fields = {}) => this.onLog?.(name, message, fields) },
          scrubEvery: WAIT_MS_MAX,
        }),
    );
    for (const member of this.#members) member.start();
    this.catchUp();
  }

  get leader(): string | undefined {
    return this.#members.find(({ leads }) => leads)?.name;
  }

  /** Writes new keys, and waits for the acknowledgement of each. */
  write(count: number): void {
    for (let done = 0; done < count; done++) assert(this.#put(1), 'a write is acknowledged');
  }

  /** Waits until every running member has saved its state, which each does every few seconds. */
  saveStates(): void {
    this.catchUp();
    const positions = (): readonly Position[] => this.#running.map(({ name }) => this.position(name));
    this.#runUntil('the states are saved', () => positions().every(({ saved, applied }) => saved === applied));
  }

  /** Makes one more write, and ends the member when only a part of it has reached its log. */
  crashWhileWriting(name: string): void {
    const member = this.#member(name);
    this.catchUp();
    member.machine.disk.tearNextWrite('.log', () => member.kill());
    this.#put(2 * SECTOR_BYTES);
    this.#runUntil(`${name} crashes`, () => !member.up);
  }

  /** Returns once the member has read its own disk. */
  restart(name: string): void {
    const member = this.#member(name);
    member.start();
    this.#runUntil(`${name} starts`, () => member.group('default') !== undefined);
  }

  /** Waits until the running members have applied the same entries. */
  catchUp(): void {
    this.#runUntil('the members catch up', () => haveConverged(this.#running) && haveAppliedTheSame(this.#running));
  }

  position(name: string): Position {
    const { space, log, status } = this.#group(name);
    return { saved: space.flushed.index, firstInLog: log.base.index + 1, lastInLog: status.last, applied: space.applied.index };
  }

  /** Returns a hash of all the member's keys and values. */
  hash(name: string): string {
    return hashOf(this.#group(name).space);
  }

  get #running(): readonly SimulatedMember[] {
    return this.#members.filter(({ state }) => state !== 'down');
  }

  #member(name: string): SimulatedMember {
    const member = this.#members[NAMES.indexOf(name)];
    assert(member !== undefined, `there is no member ${name}, only n1, n2 and n3`);
    return member;
  }

  #group(name: string): Group {
    const group = this.#member(name).group('default');
    assert(group !== undefined, `${name} is down: restart it first`);
    return group;
  }

  #put(valueBytes: number): boolean {
    this.#runUntil('a majority elects a leader', () => this.leader !== undefined);
    const request = createPutRequest({ key: utf8Encode(`order-${++this.#writes}`), value: utf8Encode('x'.repeat(valueBytes)) });
    let isAcknowledged: boolean | undefined;
    const end = (response?: unknown): void => {
      isAcknowledged = response instanceof Uint8Array;
    };
    this.#member(this.leader!).call('/etcdserverpb.KV/Put', encodePutRequest(request), 'default', end, end);
    this.#runUntil('a write is answered', () => isAcknowledged !== undefined);
    return isAcknowledged === true;
  }

  #runUntil(what: string, holds: () => boolean): void {
    for (const deadline = this.#world.now + WAIT_MS_MAX; !holds();)
      assert(this.#world.step() && this.#world.now < deadline, what);
  }
}
