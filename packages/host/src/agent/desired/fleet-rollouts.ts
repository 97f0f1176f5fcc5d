// Ties the rollouts of a fleet to this agent: it finds the controller for an operator's request, and carries the controller's orders
// to the other hosts.

import { createHmac } from 'node:crypto';
import { acceptedSecrets, deferred, type Millis, pollFor } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { type DeclarationReport, isReporting, markOf } from '@reknit/health';
import type { StoreClient } from '@reknit/model';
import { type ComponentDriver, withReleases } from '@reknit/programs';
import {
  type FleetAnswer,
  FleetController,
  type FleetControllerOptions,
  FleetFollower,
  type FleetRequest,
  type HostAnswers,
  type HostOrder,
  isUnderWay,
  type KnownHost,
  NO_STAMP,
  type RestartLane,
} from '@reknit/rollout';
import { sleep } from '@reknit/runtime';
import type { AgentConfig } from '../agent-config.js';
import { AgentError } from '../agent-error.js';
import type { AgentParts } from '../commands/entry.js';
import type { CommandKind, InputOf, ResultOf } from '../commands/table.js';
import type { Gossip } from '../gossip/gossip.js';
import type { AgentPlatform } from '../platform.js';
import { addressesIn, type Peers } from '../remote/run-on-host.js';
import { whyNotScheduled } from '../schedules.js';
import type { FleetReply } from './fleet-messages.js';
import { COMPONENT_RULES, type Declaration } from './rollout.js';

interface Parts extends Pick<AgentParts, 'engine' | 'rollouts' | 'restarts' | 'takesOrders' | 'specification'>, Peers {
  readonly store: StoreClient;
  readonly gossip: Gossip;
  readonly processDriver: () => ComponentDriver;
}

/** The parts of the deploys, or those of one component's restarts. */
interface Lane extends Pick<RestartLane, 'executor'> {
  readonly journal: Pick<RestartLane['journal'], 'record' | 'report' | 'reportAfter'>;
  readonly follower: FleetFollower;
  readonly controller: FleetController;
  /** The last time at which this host has reminded the controller of it. */
  remindedAt?: Millis;
}

/** This covers the session of a dead controller, an election of the store, and one of the agents. */
const CONTROLLER_WITHIN_MS: Millis = 20_000;
const ASK_AGAIN_MS: Millis = 250;
/** A controller that has missed a restart, or has forgotten it, learns of it within this time. */
const REMIND_EVERY_MS: Millis = 5000;
/** A call to a host that gossip does not hear is given up at the next of these checks. */
const CHECK_CALL_EVERY_MS: Millis = 2000;

export class FleetRollouts {
  readonly #platform: AgentPlatform;
  readonly #parts: Parts;
  readonly #host: string;
  readonly #config: AgentConfig;
  readonly #isOn: boolean;
  readonly #deploys: Lane;
  readonly #restarts: Map<string, Lane> = new Map();
  #hasEnded = false;

  constructor(config: AgentConfig, platform: AgentPlatform, parts: Parts) {
    const { rollouts, specification } = parts;
    this.#platform = platform;
    this.#parts = parts;
    this.#host = config.gossip?.host ?? platform.hostName;
    this.#config = config;
    this.#isOn = config.gossip?.remoteCommands === true && specification.path !== undefined;
    this.#deploys = this.#open({ executor: rollouts, journal: specification }, undefined);
  }

  start(): void {
    if (!this.#isOn) return;
    void this.#deploys.controller.run();
    for (const { restartOf, isOfFleet } of this.#parts.restarts.underWay()) if (isOfFleet) this.#laneOf(restartOf);
  }

  end(): void {
    this.#hasEnded = true;
    for (const { controller } of [this.#deploys, ...this.#restarts.values()]) controller.end();
  }

  report(): DeclarationReport {
    const { declaration, revision, rollout, fleet } = this.#parts.specification.record;
    const failed = rollout?.isCatchUp === true ? rollout.steps?.find(({ outcome }) => outcome === 'failed') : undefined;
    return {
      revision,
      stamp: this.#isOn ? (fleet?.stamp ?? NO_STAMP) : undefined,
      isChanging: isUnderWay(fleet?.rollout),
      components: declaration.components
        .filter(({ policy }) => policy.digest !== undefined)
        .map((each) => ({ name: each.name, mark: markOf(each), hosts: each.policy.hosts ?? [] })),
      problem:
        this.#deploys.follower.refusal ??
        (failed && `revision ${rollout!.revision} has failed at ${failed.subject}: ${failed.detail}`),
    };
  }

  /** Hands the request to the controller, wherever that is. @throws AgentError or RequestRefused */
  async request(request: FleetRequest, named?: string): Promise<FleetReply> {
    const restartOf = request.kind === 'cancel' ? this.#parts.restarts.cancellable()?.restartOf : named;
    const { clock } = this.#platform.runtime;
    this.#requireOn();
    const wanted = request.kind === 'apply' ? request.shares.flatMap(({ components }) => components) : [];
    const ofLevel = await whyNotScheduled(this.#parts.engine, wanted);
    if (ofLevel !== undefined) throw new AgentError('refused', say('command.change-refused', { reason: ofLevel }));
    const other = this.#hosts().find(({ isHeard, report }) => isHeard && report?.stamp === undefined);
    if (other !== undefined && request.kind !== 'cancel')
      return { loop: `the agent of host ${other.name} was started without  fleet.remoteCommands` };
    const deadline = clock.now() + CONTROLLER_WITHIN_MS;
    const pace = { pause: () => sleep(clock, ASK_AGAIN_MS), isOver: () => clock.now() >= deadline };
    const reply = await pollFor(
      async () => (await this.lead(request, restartOf)) ?? (await this.#forward(request, restartOf)),
      pace,
    );
    if (reply !== undefined) return reply;
    throw new AgentError('refused', say('command.no-controller'));
  }

  /** Returns undefined unless this agent is the controller. */
  async lead(request: FleetRequest, restartOf?: string): Promise<FleetReply | undefined> {
    const { controller } = this.#deploys;
    if (this.#ownEpoch() === undefined) return undefined;
    if (request.kind !== 'restart')
      return await (restartOf === undefined ? controller.request(request) : this.#leadOrder(request, restartOf));
    const answer = request.isOrder && this.#parts.takesOrders() ? await this.#leadOrder(request, request.component) : undefined;
    // A restart that takes up edited files deploys them.
    return answer?.rollout === undefined ? await controller.request({ ...request, isOrder: false }) : answer;
  }

  async #leadOrder(request: FleetRequest, component: string): Promise<FleetAnswer> {
    const answer = await this.#laneOf(component).controller.request(request);
    const { revision } = this.#parts.specification.record;
    return { ...answer, revision, hosts: answer.hosts.map((each) => ({ ...each, revision })) };
  }

  async answer(order: HostOrder, restartOf?: string): Promise<object> {
    this.#requireOn();
    if (restartOf !== undefined) {
      const { follower, controller } = this.#laneOf(restartOf);
      return await follower.answer(order).finally(() => controller.wakeIfAsleep());
    }
    const wasChanging = isUnderWay(this.#parts.specification.record.fleet?.rollout);
    const answer = await this.#deploys.follower.answer(order);
    // A `status` right after the command must not compare this host's old report with the new one of another.
    if (order.kind === 'follow' && !(wasChanging && isUnderWay(order.record.rollout))) this.#parts.gossip.announce();
    return answer;
  }

  /** Returns undefined if that host cannot be asked. */
  servesOn(host: string, subject: string): Promise<boolean> | undefined {
    const takesOrders = this.#isOn && this.#hosts().some(({ name, report }) => name === host && report?.stamp !== undefined);
    return takesOrders ? this.#order(host, { kind: 'probe', subject }).then(({ passes }) => passes) : undefined;
  }

  #laneOf(restartOf: string | undefined): Lane {
    if (restartOf === undefined) return this.#deploys;
    const known = this.#restarts.get(restartOf);
    if (known !== undefined) return known;
    const lane = this.#open(this.#parts.restarts.laneOf(restartOf), restartOf);
    this.#restarts.set(restartOf, lane);
    if (!this.#hasEnded) void lane.controller.run();
    return lane;
  }

  #open({ executor, journal }: Pick<Lane, 'executor' | 'journal'>, restartOf: string | undefined): Lane {
    const { runtime, secret } = this.#platform;
    const { engine, rollouts, specification, store, processDriver } = this.#parts;
    const [host, { dataDir }] = [this.#host, this.#config];
    const follower = new FleetFollower({
      ...{ clock: runtime.clock, host, dataDir, rollouts: executor, journal, driver: processDriver },
      status: () => engine.status(),
      returnsOf: (given: Declaration) => specification.returnsOf(given.components),
      withReleases: (given: Declaration) => ({ ...given, components: withReleases(given.components) }),
    });
    const restarts: FleetControllerOptions['restarts'] = {
      isUnderWay: () => isUnderWay(journal.record.fleet?.rollout),
      deployed: () => specification.record.fleet?.declaration,
    };
    const controller = new FleetController({
      ...{ runtime, store, host, rules: COMPONENT_RULES, ...(restartOf !== undefined && { restarts }) },
      sign: (text) => acceptedSecrets(secret).map((key) => createHmac('sha256', key).update(text).digest('hex')),
      controllerEpoch: () => this.#ownEpoch(),
      onStandBy: () => void this.#standBy(restartOf),
      hosts: () => this.#hosts(),
      awaitedBy: (stop) => rollouts.awaitedBy(stop),
      order: (to, order) => this.#order(to, order, restartOf),
    });
    return { executor, journal, follower, controller };
  }

  /** A request whose answer is lost can be sent again: it finds its own rollout under way. */
  async #forward(request: FleetRequest, restartOf: string | undefined): Promise<FleetReply | undefined> {
    const { engine, gossip } = this.#parts;
    const { controller } = engine.status();
    const host = gossip.members.find(({ name }) => name === controller?.observer)?.host;
    if (host === undefined) return undefined;
    try {
      return (await this.#call(host, 'fleet-change', { request, restartOf })).reply;
    } catch (error) {
      if (error instanceof AgentError && error.code !== 'refused') return undefined;
      throw error;
    }
  }

  async #order<Order extends HostOrder>(host: string, order: Order, restartOf?: string): Promise<HostAnswers[Order['kind']]> {
    const answer = await (host === this.#host
      ? this.answer(order, restartOf)
      : this.#call(host, 'fleet-order', { order, restartOf }));
    // The follower gives each kind of order the answer that `HostAnswers` names for it.
    return answer as HostAnswers[Order['kind']];
  }

  #call<Kind extends CommandKind>(host: string, kind: Kind, input: InputOf<Kind>): Promise<ResultOf<Kind>> {
    const { clock } = this.#platform.runtime;
    const [answer, silence] = [this.#parts.peerOf(host).call(kind, input), deferred<never>()];
    const check = (): void => {
      if (this.#hosts().some(({ name, isHeard }) => name === host && isHeard)) timer = clock.after(CHECK_CALL_EVERY_MS, check);
      else silence.reject(new AgentError('not-running', 'its agent does not answer'));
    };
    let timer = clock.after(CHECK_CALL_EVERY_MS, check);
    return Promise.race([answer, silence.promise]).finally(() => timer.cancel());
  }

  #hosts(): readonly KnownHost[] {
    const others = this.#parts.gossip.hosts();
    return [...addressesIn(this.#config).keys()].map((name) => {
      if (name === this.#host) return { name, isHeard: true, report: this.report() };
      const host = others.find((each) => each.name === name);
      return { name, isHeard: host !== undefined && isReporting(host), report: host?.report?.declaration };
    });
  }

  #ownEpoch(): number | undefined {
    const { controller } = this.#parts.engine.status();
    return controller?.mine === true && !this.#parts.rollouts.standing().hasEnded ? controller.epoch : undefined;
  }

  /** Gossip tells the controller of unfinished deploys, but not of restarts, so a host that waits for one reminds it. */
  async #standBy(restartOf: string | undefined): Promise<void> {
    const lane = this.#laneOf(restartOf);
    const now = this.#platform.runtime.clock.now();
    const { stamp } = lane.journal.record.fleet ?? {};
    const waitingFor = 'a controller, which needs a quorum of the store';
    if (stamp === undefined) return;
    if (this.#parts.engine.status().controller === undefined) {
      if (lane.journal.report.waitingFor !== waitingFor)
        await lane.executor.obey({ kind: 'progress', stamp, progress: { waitingFor, isPausing: true } });
    } else if (restartOf !== undefined && now - (lane.remindedAt ?? Number.NEGATIVE_INFINITY) >= REMIND_EVERY_MS) {
      lane.remindedAt = now;
      await this.#forward({ kind: 'read' }, restartOf).catch(() => undefined);
    }
  }

  #requireOn(): void {
    if (!this.#isOn) throw new AgentError('refused', say('command.no-remote-commands'));
  }
}
