// Checks the replicas that sleep, from outside and throughout a run: none may sleep on for long after its partners have moved on,
// nor beyond the end of a lease. The clients' leases are too short to let a shard sleep, so this grants longer ones and abandons them.
import type { Millis } from '@reknit/base';
import { createLeaseGrantRequest, encodeLeaseGrantRequest } from '@reknit/etcd-api';
import type { Group, StoreMember } from '@reknit/store';
import type { SimulatedMember } from '../simulated-member.js';
import type { OperatorOptions } from './operator.js';

const LOOK_EVERY: Millis = 20;
/** Lists may be held up in the network for about one time-out, and are then believed for less than another. */
const UNVOUCHED_TIMEOUTS_MAX = 2;
/** This covers slow networks, whose delays do not depend on the time-out. */
const UNVOUCHED_SLACK: Millis = 500;
const GRANT_EVERY: Millis = 2000;
const TTL_SECONDS = 5;

/** The times count only while the replica's process runs. */
interface Watched {
  wasAsleep: boolean;
  unvouchedFor: Millis;
  /** The leadership in which the leases have reached their ages. */
  term: string;
  leaseAges: ReadonlyMap<bigint, Millis>;
}

export class SleepChecks {
  readonly #options: OperatorOptions;
  readonly #shards: readonly string[];
  readonly #watched = new WeakMap<Group, Watched>();
  /** Nobody keeps these leases alive. */
  readonly #abandoned: bigint[] = [];
  readonly #sleptThrough = new Set<bigint>();
  #sleptLately = new WeakSet<Group>();
  #granting = false;

  /** @param shards those that get leases */
  constructor(options: OperatorOptions, shards: readonly string[]) {
    this.#options = options;
    this.#shards = shards;
  }

  start(): void {
    this.#granting = true;
    this.#grantLater();
    this.#look();
  }

  stop(): void {
    this.#granting = false;
  }

  /** Returns a function that names a replica which has not slept since now, if there is one. An alarm keeps a shard awake. */
  expectSleep(members: readonly SimulatedMember[]): () => string | undefined {
    this.#sleptLately = new WeakSet();
    const isRestless = (group: Group): boolean => !this.#sleptLately.has(group) && group.alarms.raised.length === 0;
    return () =>
      members.flatMap(({ name, member }) =>
        [...(member?.replicas ?? [])].filter(isRestless).map((group) => `${group.name} on ${name}`),
      )[0];
  }

  #grantLater(): void {
    const { world, prng, members } = this.#options;
    world.after(GRANT_EVERY, () => {
      if (!this.#granting) return;
      const ID = BigInt(this.#abandoned.length + 1);
      this.#abandoned.push(ID);
      const request = encodeLeaseGrantRequest(createLeaseGrantRequest({ ID, TTL: TTL_SECONDS }));
      const shard = this.#shards[prng.below(this.#shards.length)]!;
      members[prng.below(members.length)]!.call('/etcdserverpb.Lease/LeaseGrant', request, shard, ignore, ignore);
      this.#grantLater();
    });
  }

  #look(): void {
    const { world, members } = this.#options;
    world.after(LOOK_EVERY, () => this.#look());
    for (const { name, member, machine } of members) {
      if (member === undefined || machine.state !== 'running') continue;
      for (const group of member.replicas) this.#lookAt(name, member, group);
    }
  }

  #lookAt(name: string, member: StoreMember, group: Group): void {
    const { coverage, violate } = this.#options;
    const watched = this.#watched.get(group) ?? { wasAsleep: false, unvouchedFor: 0, term: '', leaseAges: new Map() };
    this.#watched.set(group, watched);
    const isAsleep = member.shards.sleep.has(group);
    if (isAsleep !== watched.wasAsleep) coverage[isAsleep ? 'replicasSlept' : 'replicasWoken']++;
    watched.wasAsleep = isAsleep;
    watched.unvouchedFor = isAsleep && !this.#partnersAgree(group) ? watched.unvouchedFor + LOOK_EVERY : 0;
    if (watched.unvouchedFor === LOOK_EVERY) coverage.sleepersLeftBehind++;
    this.#ageLeases(group, watched);
    if (!isAsleep) return;
    this.#sleptLately.add(group);
    if (watched.unvouchedFor > UNVOUCHED_TIMEOUTS_MAX * member.options.electionTimeout + UNVOUCHED_SLACK)
      violate('missed wake-up', `${group.name} on ${name} has slept for ${watched.unvouchedFor} ms since a partner moved on`);
    for (const [id, age] of watched.leaseAges) {
      if (age > TTL_SECONDS * 1000)
        violate('missed wake-up', `${group.name} on ${name} sleeps, and lease ${id} is ${age} ms old`);
      if (!this.#sleptThrough.has(id)) coverage.leasesSleptThrough++;
      this.#sleptThrough.add(id);
    }
  }

  /** A new leader gives a lease at most its full time again. */
  #ageLeases({ status, space, name }: Group, watched: Watched): void {
    const term = `${status.epoch} ${status.round}`;
    const before = term === watched.term ? watched.leaseAges : undefined;
    const ids = status.ready && this.#shards.includes(name) ? this.#abandoned.filter((id) => space.leases.has(id)) : [];
    watched.term = term;
    watched.leaseAges = new Map(ids.map((id) => [id, (before?.get(id) ?? 0) + LOOK_EVERY]));
  }

  /** Tells whether a follower's leader, or each follower of a leader, runs and stands where this replica does. */
  #partnersAgree({ address, status }: Group): boolean {
    const partners = status.role === 'leader' ? status.stage.voters : [status.leader];
    return partners.every((id) => {
      const partner = this.#options.members.find(({ nodeId }) => nodeId === id);
      const other = partner?.machine.state === 'running' ? partner.member?.shards.replicas.of(address)?.group.status : undefined;
      return (['epoch', 'round', 'leader', 'commit'] as const).every((field) => other?.[field] === status[field]);
    });
  }
}

const ignore = (): void => undefined;
