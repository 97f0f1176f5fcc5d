// A simulated cluster of self-healing members under a light load, with the steps from which scenarios are made.
import { type Millis, utf8Encode } from '@reknit/base';
import type { ProtocolName } from '@reknit/consensus';
import { createPutRequest, createRangeRequest, encodePutRequest, type RangeRequest } from '@reknit/etcd-api';
import type { Logger } from '@reknit/runtime';
import { createWorld, type Prng, type World } from '@reknit/runtime/simulated';
import type { InitialMember } from '@reknit/store';
import { createProtocolInvariants } from '../checkers/protocol-invariants.js';
import { newCoverage } from './coverage.js';
import { createInvariantObserver } from './invariant-observer.js';
import { drawPlan } from './plan.js';
import { whyUnsettled } from './sharded/final-shards.js';
import { SimulatedMember } from './simulated-member.js';

export interface SelfHealingOptions {
  readonly seed: number;
  readonly protocol: ProtocolName;
  /** The number of faults and changes after the first start. The default is 6. */
  readonly events?: number;
  readonly log?: (member: string) => Logger;
}

export interface SelfHealingReport {
  readonly violations: readonly string[];
  readonly events: readonly string[];
  readonly acknowledged: number;
  /** The number of times that a member was admitted with a new directory. */
  readonly rejoins: number;
}

const NAMES = ['n1', 'n2', 'n3', 'n4', 'n5'];
export const SHARDED = 'orders';
const WRITE_EVERY: Millis = 200;
const STEP_MAX: Millis = 120_000;
export const EVERYTHING: RangeRequest = createRangeRequest({ key: new Uint8Array(1), rangeEnd: new Uint8Array(1) });

class StuckError extends Error {}

export const ignore = (): void => undefined;
export const listed = ({ name }: { readonly name: string }): InitialMember => ({ name, peerUrls: [`http://${name}:2380`] });

interface ClusterShape {
  /** The seed draws the first number of members from these. */
  readonly sizes: readonly number[];
  readonly checksProtocol: boolean;
}

export class SelfHealingCluster {
  readonly world: World;
  readonly prng: Prng;
  readonly all: readonly SimulatedMember[];
  readonly #coverage = newCoverage();
  readonly violations: string[] = [];
  readonly events: string[] = [];
  readonly acknowledged: string[] = [];
  size: number;
  isLoaded = true;

  constructor({ seed, protocol, log }: SelfHealingOptions, { sizes, checksProtocol }: ClusterShape) {
    const world = createWorld({ seed });
    this.world = world;
    this.prng = world.prng('self-healing');
    this.size = this.pick(sizes);
    const invariants = createProtocolInvariants(({ invariant, reason }) => void this.violations.push(`${invariant}: ${reason}`));
    const [plan, coverage] = [drawPlan(world.prng('plan')).cluster, this.#coverage];
    this.all = NAMES.map(
      (node) =>
        new SimulatedMember({
          ...{ protocol, plan, coverage, cluster: [], state: 'new', scrubEvery: 5000 },
          selfHealing: {
            from: 'first-start',
            members: () => this.members.map(listed),
            later: (restart) => world.after(0, restart),
          },
          machine: world.machine(node),
          prng: world.prng(`member ${node}`),
          ...(checksProtocol && {
            observer: createInvariantObserver({ node, invariants, coverage, onLeader: ignore, onDecided: ignore }),
          }),
          onFatal: ({ rule, detail }) => void this.violations.push(`${rule}: ${detail}`),
          log: log?.(node),
        }),
    );
    for (const member of this.all) member.excuseDamage();
  }

  /** The members that are configured now. */
  get members(): readonly SimulatedMember[] {
    return this.all.slice(0, this.size);
  }

  run(scenario: () => void): SelfHealingReport {
    try {
      this.#write(0);
      scenario();
    } catch (error) {
      if (!(error instanceof StuckError)) throw error;
      this.violations.push(error.message);
    }
    return {
      violations: this.violations,
      events: this.events,
      acknowledged: this.acknowledged.length,
      rejoins: this.#coverage.rejoins,
    };
  }

  untilWhole(): void {
    this.until(() => this.whyNotWhole());
  }

  whyNotWhole(): string | undefined {
    const isWhole = ({ member }: SimulatedMember): boolean =>
      member?.isReady === true &&
      member.cluster.members.length === this.size &&
      member.cluster.members.every(({ role, nodeId }) => role === 'voter' && member.reaches(nodeId));
    const lacking = this.members.filter((member) => !isWhole(member));
    if (lacking.length > 0) return `not whole: ${lacking.map(({ name, state }) => `${name} is ${state}`).join(', ')}`;
    return this.members[0]!.member!.shards.table.keyspaces.length > 0 ? whyUnsettled(this.members) : undefined;
  }

  #write(number: number): void {
    const keyspace = this.pick(['default', SHARDED]);
    const key = `${keyspace}-${number}`;
    const answered = (response: unknown): void => void (response instanceof Uint8Array && this.acknowledged.push(key));
    const request = encodePutRequest(createPutRequest({ key: utf8Encode(key) }));
    if (this.isLoaded) this.pick(this.members).call('/etcdserverpb.KV/Put', request, keyspace, answered, ignore);
    this.world.after(this.prng.tail(WRITE_EVERY), () => this.#write(number + 1));
  }

  change(change: object): void {
    this.ask('Configuration/Change', { id: `change at ${this.world.now}`, change });
  }

  /** Repeats the call at the first member until it succeeds. */
  ask(method: string, request: object): void {
    let response: unknown;
    let isOpen = false;
    const settle = (outcome?: unknown): void => {
      [response, isOpen] = [outcome, false];
    };
    this.until(() => {
      if (response instanceof Uint8Array) return undefined;
      if (!isOpen) {
        isOpen = true;
        if (!this.all[0]!.call(`/reknit.v1.${method}`, utf8Encode(JSON.stringify(request)), 'default', settle, settle)) settle();
      }
      return `${method} fails: ${JSON.stringify(response)}`;
    });
  }

  cutOff({ name }: SimulatedMember): void {
    this.world.partition([[name], NAMES.filter((other) => other !== name)]);
  }

  until(whyNot: () => string | undefined, step: Millis = 50): void {
    const end = this.world.now + STEP_MAX;
    for (let cause = whyNot(); cause !== undefined; cause = whyNot()) {
      if (this.world.now >= end || this.violations.length > 0) throw new StuckError(cause);
      this.pass(step);
    }
  }

  pass(time: Millis): void {
    this.world.run(this.world.now + time);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.prng.below(items.length)]!;
  }
}
