// Carries out the steps of a change of hosts. Each can be repeated, and ends only on fresh evidence.

import { frontsOf } from '@reknit/config';
import { AgentError, hostsOf, peerAt, type RosterHost } from '@reknit/host/agent';
import { askAgent } from '../cluster/agent/agent-request.js';
import { deploymentIn } from '../cluster/deployment/deployment.js';
import { clusterIn } from '../cluster/deployment/find-cluster.js';
import { drainHost } from '../cluster/fleet/moves.js';
import { hostIn } from '../cluster/layout/fleet-host.js';
import { peerUrl } from '../cluster/layout/layout.js';
import { reconfigure } from '../cluster/store/reconfigure.js';
import { OperationError } from '../common/operation-error.js';
import type { OnStep } from '../common/progress.js';
import { sleep, uptimeMs } from '../common/sleep.js';
import { drainMember } from '../keyspaces/drain.js';
import { whyChanging, whyNotCopied, whyNotRebuilt, whyNotServing, whyNotStarted } from './obstacles.js';
import { type HostPlan, lastCopiesOn, type Situation, type StepKind, whyNoMajorityWithout } from './plan.js';
import type { StagedFile } from './staged-file.js';
import { memberOn, primaryOf, reportOf, type Survey, survey } from './survey.js';

export interface ExecuteOptions {
  readonly by: string;
  /** How many milliseconds each step may wait. */
  readonly timeout?: number | undefined;
  readonly onStep: OnStep;
}

interface Work {
  readonly dataDir: string;
  readonly situation: Situation;
  readonly plan: HostPlan;
  readonly file: StagedFile;
}

type Obstacle = string | undefined;

/** The longer time is for what copies data or needs the operator. */
const WITHIN_MS = { short: 120_000, long: 3_600_000 };
const LOOK_EVERY_MS = 500;
const TELL_EVERY_MS = 15_000;

export class Executor {
  readonly #work: Work;
  readonly #options: ExecuteOptions;

  constructor(work: Work, options: ExecuteOptions) {
    this.#work = work;
    this.#options = options;
  }

  /** @throws OperationError */
  async run(kind: StepKind): Promise<void> {
    const { situation, plan } = this.#work;
    const { onStep, timeout = WITHIN_MS.long } = this.#options;
    const [old, added] = [plan.old!, plan.added!];
    const steps: Readonly<Record<StepKind, () => Promise<unknown>>> = {
      join: () => this.#changeRoster('add', added),
      'add-member': () => this.#addMember(added),
      extend: () => this.#deploy('both'),
      start: () => this.#waitFor('long', (seen) => whyNotStarted(seen, added, situation)),
      check: () => this.#requireRunnable(added),
      copy: () => this.#awaitCopies(added),
      drain: () => this.#drain(old),
      'move-shards': () => drainMember(old.name, { timeout, onStep }),
      'move-member': () => this.#waitFor('long', (seen) => memberOn(seen, old) && 'no spare has taken over the member'),
      'remove-member': () => this.#removeMember(old),
      remove: () => this.#remove(old),
      shrink: () => this.#shrink(old),
      verify: () => this.#verify(),
    };
    await steps[kind]();
  }

  async #changeRoster(change: 'add' | 'remove' | 'forget', host: RosterHost): Promise<undefined> {
    const { dataDir, file } = this.#work;
    const { fleet, cluster } = file.files.final;
    const { replaceAfterMs } = hostIn(fleet!, cluster, deploymentIn(dataDir).config.gossip?.host);
    const order = { change, host, by: this.#options.by, replaceAfterMs };
    await askAgent(clusterIn(dataDir), undefined, (agent) => agent.call('change-roster', order));
  }

  #peer({ address }: RosterHost): ReturnType<typeof peerAt> {
    return peerAt(deploymentIn(this.#work.dataDir).config, address);
  }

  /** The controller may be any host, and gives a share only to those that it knows. */
  async #deploy(stage: 'both' | 'final'): Promise<void> {
    await this.#waitFor('short', async (seen) => {
      for (const host of seen.roster.hosts.filter(({ name }) => reportOf(seen, name) !== undefined))
        if ((await this.#peer(host).call('roster', {})).id !== seen.roster.id)
          return `${host.name} has not applied the list of hosts`;
      return whyChanging(seen);
    });
    await this.#work.file.deploy(stage);
  }

  /** The store refuses for a moment after another change of its members. */
  #addMember(added: RosterHost): Promise<void> {
    const node = deploymentIn(this.#work.dataDir).layout.nodes.find(({ name }) => name === added.name)!;
    const change = { kind: 'add', peerUrls: [peerUrl(node)], learner: false } as const;
    return this.#waitFor('short', async (seen) => {
      if (memberOn(seen, added) !== undefined) return undefined;
      await reconfigure(() => change, { wait: false, onStep: () => undefined });
      return 'the store does not list the new member';
    });
  }

  #removeMember(old: RosterHost): Promise<void> {
    return this.#waitFor('short', async (seen) => {
      const [member, needed] = [memberOn(seen, old), this.#whyNeeded(seen, old)];
      if (member === undefined || needed !== undefined) return needed;
      await reconfigure(() => ({ kind: 'remove', member: member.id }), { onStep: () => undefined });
      return `the store still lists the member ${old.name}`;
    });
  }

  /** Nothing may move there for months, and a failover is too late to find that a program or an env file is missing. */
  async #requireRunnable(added: RosterHost): Promise<void> {
    let obstacles: readonly string[] = [];
    await this.#waitFor('short', async () => {
      obstacles = await this.#peer(added).call('obstacles', {});
      return undefined;
    });
    if (obstacles.length > 0) throw new OperationError(`host ${added.name} ${obstacles.join('; it ')}`, 'correct that there');
  }

  #awaitCopies({ name: host }: RosterHost): Promise<void> {
    const databases = this.#expected().filter((each) => each.replication !== undefined && hostsOf(each).includes(host));
    return this.#waitFor('long', (seen) => databases.map(({ name }) => whyNotCopied(seen, name, host)).find(Boolean));
  }

  /** Leaves out a database that had no primary, and what needs it. Only a restore or an approval mends those. */
  #expected(): Situation['components'] {
    const {
      file,
      situation: { seen },
    } = this.#work;
    const { components } = file.files.final;
    const unled = components.filter(({ name, replication }) => replication !== undefined && primaryOf(seen, name) === undefined);
    return components.filter((each) => !unled.some(({ name }) => name === each.name || each.policy.dependsOn.includes(name)));
  }

  async #drain({ name }: RosterHost): Promise<void> {
    const { by, onStep } = this.#options;
    const { steps } = await drainHost(name, {
      by,
      onStep: ({ subject, to, state }) => state === 'moved' && onStep('note', `  ${subject} has moved to ${to}`),
    });
    // An instance whose files or memory were given up leaves when its host is removed.
    const left = steps.filter(({ subject, state }) => state !== 'moved' && state !== 'stays' && !this.#isGivenUp(subject));
    if (left.length === 0) return;
    throw new OperationError(
      left.map(({ subject, detail }) => `${subject}: ${detail}`).join('; '),
      `${name} stays drained until  reknit host undrain ${name}`,
    );
  }

  /** A failover or a failure since the plan may have left something on the host that the operator has not given up. */
  #whyNeeded(seen: Survey, old: RosterHost): Obstacle {
    const { situation, plan } = this.#work;
    const report = reportOf(seen, old.name);
    if ((report === undefined) !== plan.isUnreachable) return `host ${old.name} ${report ? 'has come back' : 'does not report'}`;
    const lack = report && whyNoMajorityWithout({ ...situation, seen }, old);
    if (lack !== undefined) return lack;
    const primary = report?.replicas?.find(({ term }) => term !== undefined);
    if (primary !== undefined) return `${primary.subject} is the primary again`;
    return lastCopiesOn({ ...situation, seen }, old).find(({ name }) => !this.#isGivenUp(name))?.text;
  }

  #isGivenUp(name: string): boolean {
    return this.#work.plan.lastCopies.some((each) => each.name === name && each.isLost);
  }

  async #remove(old: RosterHost): Promise<void> {
    await this.#waitFor('short', (seen) => this.#whyNeeded(seen, old));
    await this.#changeRoster('remove', old);
    // Its agent exits last.
    if (!this.#work.plan.isUnreachable)
      await this.#waitFor('short', () =>
        this.#peer(old)
          .call('roster', {})
          .then(
            () => `${old.name} is stopping`,
            () => undefined,
          ),
      );
  }

  async #shrink(old: RosterHost): Promise<void> {
    await this.#waitFor('short', () => this.#changeRoster('forget', old));
    await this.#deploy('final');
  }

  async #verify(): Promise<void> {
    const { old, added } = this.#work.plan;
    const wasOnOld = (name: string): boolean =>
      this.#work.situation.components.some((each) => each.name === name && hostsOf(each).includes(old?.name ?? ''));
    const touched = this.#expected().filter((each) => wasOnOld(each.name) || hostsOf(each).includes(added?.name ?? ''));
    await this.#waitFor('long', whyNotRebuilt);
    await this.#waitFor(
      'short',
      (seen) => whyChanging(seen) ?? whyNotServing(seen, [...touched, ...this.#expected().flatMap(frontsOf)]),
    );
  }

  /** Repeats `look` until it names no obstacle. An error is one too, because agents and leaders may change meanwhile. */
  async #waitFor(patience: keyof typeof WITHIN_MS, look: (seen: Survey) => Obstacle | Promise<Obstacle>): Promise<void> {
    const { timeout = WITHIN_MS[patience], onStep } = this.#options;
    const deadline = uptimeMs() + timeout;
    for (let tellAt = uptimeMs() + TELL_EVERY_MS; ; await sleep(LOOK_EVERY_MS)) {
      const obstacle = await survey(this.#work.dataDir)
        .then(look)
        .catch((error: unknown) => {
          if (error instanceof OperationError || error instanceof AgentError) return error.message;
          throw error;
        });
      if (obstacle === undefined) return;
      if (uptimeMs() >= deadline) throw new OperationError(obstacle, 'see  reknit status');
      if (uptimeMs() < tellAt) continue;
      onStep('note', `  waiting: ${obstacle}`);
      tellAt = uptimeMs() + TELL_EVERY_MS;
    }
  }
}
