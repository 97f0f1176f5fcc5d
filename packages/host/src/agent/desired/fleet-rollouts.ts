// Ties the rollouts of a fleet to this agent: it finds the controller for an operator's request, and carries the controller's orders
// to the other hosts.

import { createHmac } from 'node:crypto';
import { acceptedSecrets, deferred, type Millis, pollFor } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { type DeclarationReport, isReporting, markOf } from '@reknit/health';
import type { StoreClient } from '@reknit/model';
import { type ComponentDriver, withReleases } from '@reknit/programs';
import {
  FleetController,
  FleetFollower,
  type FleetRequest,
  type HostAnswers,
  type HostOrder,
  isUnderWay,
  type KnownHost,
  NO_STAMP,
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

interface Parts extends Pick<AgentParts, 'engine' | 'rollouts' | 'specification'>, Peers {
  readonly store: StoreClient;
  readonly gossip: Gossip;
  readonly processDriver: () => ComponentDriver;
}

/** This covers the session of a dead controller, an election of the store, and one of the agents. */
const CONTROLLER_WITHIN_MS: Millis = 20_000;
const ASK_AGAIN_MS: Millis = 250;
/** A call to a host that gossip does not hear is given up at the next of these checks. */
const CHECK_CALL_EVERY_MS: Millis = 2000;

export class FleetRollouts {
  readonly #platform: AgentPlatform;
  readonly #parts: Parts;
  readonly #host: string;
  readonly #config: AgentConfig;
  readonly #isOn: boolean;
  readonly #follower: FleetFollower;
  readonly #controller: FleetController;

  constructor(config: AgentConfig, platform: AgentPlatform, parts: Parts) {
    const { gossip, dataDir } = config;
    const { runtime, secret } = platform;
    const { engine, rollouts, specification, store, processDriver } = parts;
    const host = gossip?.host ?? platform.hostName;
    this.#platform = platform;
    this.#parts = parts;
    this.#host = host;
    this.#config = config;
    this.#isOn = gossip?.remoteCommands === true && specification.path !== undefined;
    this.#follower = new FleetFollower({
      ...{ clock: runtime.clock, host, dataDir, rollouts, journal: specification, driver: processDriver },
      status: () => engine.status(),
      returnsOf: (given: Declaration) => specification.returnsOf(given.components),
      withReleases: (given: Declaration) => ({ ...given, components: withReleases(given.components) }),
    });
    this.#controller = new FleetController({
      ...{ runtime, store, host, rules: COMPONENT_RULES },
      sign: (text) => acceptedSecrets(secret).map((key) => createHmac('sha256', key).update(text).digest('hex')),
      controllerEpoch: () => this.#ownEpoch(),
      onStandBy: () => void this.#sayWhyStalled(),
      hosts: () => this.#hosts(),
      awaitedBy: (stop) => rollouts.awaitedBy(stop),
      order: (to, order) => this.#order(to, order),
    });
  }

  start(): void {
    if (this.#isOn) void this.#controller.run();
  }

  end(): void {
    this.#controller.end();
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
        this.#follower.refusal ?? (failed && `revision ${rollout!.revision} has failed at ${failed.subject}: ${failed.detail}`),
    };
  }

  /** Hands the request to the controller, wherever that is. @throws AgentError or RequestRefused */
  async request(request: FleetRequest): Promise<FleetReply> {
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
    const reply = await pollFor(async () => (await this.lead(request)) ?? (await this.#forward(request)), pace);
    if (reply !== undefined) return reply;
    throw new AgentError('refused', say('command.no-controller'));
  }

  /** Returns undefined unless this agent is the controller. */
  async lead(request: FleetRequest): Promise<FleetReply | undefined> {
    if (this.#ownEpoch() === undefined) return undefined;
    return await this.#controller.request(request);
  }

  async answer(order: HostOrder): Promise<object> {
    this.#requireOn();
    const wasChanging = isUnderWay(this.#parts.specification.record.fleet?.rollout);
    const answer = await this.#follower.answer(order);
    // A `status` right after the command must not compare this host's old report with the new one of another.
    if (order.kind === 'follow' && !(wasChanging && isUnderWay(order.record.rollout))) this.#parts.gossip.announce();
    return answer;
  }

  /** Returns undefined if that host cannot be asked. */
  servesOn(host: string, subject: string): Promise<boolean> | undefined {
    const takesOrders = this.#isOn && this.#hosts().some(({ name, report }) => name === host && report?.stamp !== undefined);
    return takesOrders ? this.#order(host, { kind: 'probe', subject }).then(({ passes }) => passes) : undefined;
  }

  /** A request whose answer is lost can be sent again: it finds its own rollout under way. */
  async #forward(request: FleetRequest): Promise<FleetReply | undefined> {
    const { engine, gossip } = this.#parts;
    const { controller } = engine.status();
    const host = gossip.members.find(({ name }) => name === controller?.observer)?.host;
    if (host === undefined) return undefined;
    try {
      return (await this.#call(host, 'fleet-change', { request })).reply;
    } catch (error) {
      if (error instanceof AgentError && error.code !== 'refused') return undefined;
      throw error;
    }
  }

  async #order<Order extends HostOrder>(host: string, order: Order): Promise<HostAnswers[Order['kind']]> {
    const answer = await (host === this.#host ? this.answer(order) : this.#call(host, 'fleet-order', { order }));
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

  async #sayWhyStalled(): Promise<void> {
    const { engine, specification, rollouts } = this.#parts;
    const waitingFor = 'a controller, which needs a quorum of the store';
    const stamp = specification.record.fleet?.stamp;
    if (stamp === undefined || engine.status().controller !== undefined || specification.report.waitingFor === waitingFor) return;
    await rollouts.obey({ kind: 'progress', stamp, progress: { waitingFor, isPausing: true } });
  }

  #requireOn(): void {
    if (!this.#isOn) throw new AgentError('refused', say('command.no-remote-commands'));
  }
}
