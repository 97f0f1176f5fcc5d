// The incident for a member whose replicas are lost. The store rebuilds them by itself, so this only follows it through the phases,
// and then verifies the result: every shard that the member held has all its replicas, and they have the same hash.

import type { Millis } from '@reknit/base';
import { joined, means, say } from '@reknit/base/codes';
import {
  amend,
  enter,
  type Incident,
  incidentId,
  isDown,
  isFinal,
  isShort,
  openIncident,
  type PlacedShard,
  type Plan,
  rootEvidenceOf,
  SHARDS_SUBJECT,
  type ShardedStore,
  type ShardLayout,
  shardsIn,
} from '@reknit/model';
import { compareShards, costsOf } from '@reknit/repair';
import type { HostContext } from '../host-context.js';
import type { Reporter } from '../reporter.js';

/** A restart takes less time, and has an incident of its own. */
const LOST_AFTER_MS: Millis = 15_000;
/** Hashes read whole shards, so those that differ are not computed again at every look. */
const COMPARE_AGAIN_MS: Millis = 30_000;
const CALL_TIMEOUT_MS: Millis = 3000;

interface Loss {
  readonly member: string;
  readonly why: 'incident.member-unavailable' | 'incident.member-removed';
  readonly since: Millis;
  readonly shards: readonly PlacedShard[];
}

export interface ShardIncidentOptions {
  readonly host: HostContext;
  readonly reporter: Reporter;
  readonly store: ShardedStore;
}

export class ShardIncident {
  /** The shards whose replicas had different hashes at the last comparison. */
  differing: readonly string[] | undefined;
  readonly #options: ShardIncidentOptions;
  #id: string | undefined;
  #previous: ShardLayout | undefined;
  #unavailableSince: ReadonlyMap<string, Millis> = new Map();
  /** The members that each affected shard had, by its address. An agent that inherits the incident verifies all shards. */
  #affected: Map<string, readonly string[]> | undefined;
  #compareAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(options: ShardIncidentOptions) {
    this.#options = options;
    this.#id = options.host.incidents().findLast((each) => each.subject === SHARDS_SUBJECT && !isFinal(each))?.id;
  }

  get isOpen(): boolean {
    return this.#open !== undefined;
  }

  /** Call this while no looks are made, so that an old layout is not mistaken for the last one. */
  forget(): void {
    this.#previous = undefined;
    if (this.#unavailableSince.size > 0) this.#unavailableSince = new Map();
  }

  /** @param isTaken another host has such an incident open */
  note(layout: ShardLayout, { isTaken }: { readonly isTaken: boolean }): void {
    const losses = this.#lossesIn(layout);
    this.#previous = layout;
    if (!this.isOpen && !isTaken && losses.length > 0) this.#begin(losses);
    if (!this.isOpen) return;
    for (const { address, members } of losses.flatMap(({ shards }) => shards))
      if (this.#affected?.has(address) === false) this.#affected.set(address, members);
    const shards = shardsIn(layout).filter(({ address }) => this.#affected?.has(address) ?? true);
    if (shards.some((shard) => this.#isRebuilt(shard))) this.#noteRebuilding();
    const isWhole = shards.every((shard) => !isShort(shard, shard.replicas) && !isDown(shard) && shard.move === undefined);
    if (isWhole && this.#options.host.runtime.clock.now() >= this.#compareAt) void this.#verify(layout, shards);
  }

  get #open(): Incident | undefined {
    const incident = this.#id === undefined ? undefined : this.#options.host.journal.memory.incidents.get(this.#id);
    return incident === undefined || isFinal(incident) ? undefined : incident;
  }

  /** A removed member's replicas may be rebuilt between two looks, so the previous layout says what it held. */
  #lossesIn(layout: ShardLayout): readonly Loss[] {
    const now = this.#options.host.runtime.clock.now();
    const [shards, before] = [shardsIn(layout), shardsIn(this.#previous ?? layout)];
    const unavailable = [...new Set(shards.flatMap((shard) => shard.unavailable))];
    const previousSince = this.#unavailableSince;
    this.#unavailableSince = new Map(unavailable.map((member) => [member, previousSince.get(member) ?? now]));
    const removed = (this.#previous?.members ?? []).filter(({ id }) => layout.members.every((member) => member.id !== id));
    const heldBy = (member: string): readonly PlacedShard[] => before.filter(({ members }) => members.includes(member));
    const losses = removed.map(
      ({ name }): Loss => ({ member: name, why: 'incident.member-removed', since: now, shards: heldBy(name) }),
    );
    for (const [member, since] of new Map([...this.#unavailableSince, ...previousSince])) {
      const isReplaced = ({ address }: PlacedShard): boolean =>
        shards.some((shard) => shard.address === address && (shard.move?.from === member || !shard.members.includes(member)));
      const held = heldBy(member);
      const isLost = (unavailable.includes(member) && now - since >= LOST_AFTER_MS) || held.some(isReplaced);
      if (isLost && !losses.some((loss) => loss.member === member))
        losses.push({ member, why: 'incident.member-unavailable', since, shards: held });
    }
    return layout.keyspaces.length === 0 ? [] : losses.filter((loss) => loss.shards.length > 0);
  }

  #begin(losses: readonly Loss[]): void {
    const { host, reporter } = this.#options;
    const at = host.stamp();
    const onset = at - (host.runtime.clock.now() - Math.min(...losses.map(({ since }) => since)));
    const evidence = joined(losses.map(({ member, why }) => say(why, { member })));
    const observers = [{ name: host.observer, vote: 'down', at } as const];
    const opening = { subject: SHARDS_SUBJECT, owner: host.agentId, onset, evidence, observers, patient: {} };
    const id = incidentId(SHARDS_SUBJECT, host.agentId, at);
    const detected = openIncident({ ...opening, onsetSource: 'signal', phase: { kind: 'detected', at } }, id);
    reporter.publish(detected, 'phase', `shards: ${evidence.text}`);
    const kept = losses.map(({ member, shards }) => ({ at, source: `shards of ${member}`, text: namesOf(shards) }));
    const diagnosed = enter(amend(detected, { kept }), { kind: 'diagnosed', at });
    const count = new Set(losses.flatMap(({ shards }) => shards.map(({ address }) => address))).size;
    reporter.publish(diagnosed, 'phase', `shards: replicas are missing in ${count} ${count === 1 ? 'shard' : 'shards'}`);
    reporter.publish(enter(amend(diagnosed, { plan: PLAN }), { kind: 'planned', at }), 'phase', `shards: ${PLAN.steps[0]!.text}`);
    this.#id = id;
    this.#affected = new Map();
    this.#compareAt = Number.NEGATIVE_INFINITY;
  }

  /** Tells whether the shard is getting a new replica, or has got one. A member that only returns changes nothing. */
  #isRebuilt({ address, members, unavailable, move }: PlacedShard): boolean {
    const before = this.#affected?.get(address) ?? members;
    const wasRemoved = means(this.#open && rootEvidenceOf(this.#open), 'incident.member-removed');
    // The successor of a removed member may have its name, and until then the table has its id.
    const isNew = (member: string): boolean => !unavailable.includes(member) && !before.includes(member);
    return move?.to !== undefined || members.some(isNew) || (wasRemoved && unavailable.length === 0);
  }

  #noteRebuilding(): void {
    const { host, reporter } = this.#options;
    const [incident, at] = [this.#open, host.stamp()];
    if (incident?.phase.kind !== 'planned') return;
    const run = { step: 0, action: 'rebuild', attempt: 1, delayMs: 0, startedAt: at } as const;
    const begun = amend(incident, { runs: [run], moments: { firstAction: at } });
    reporter.publish(enter(begun, { kind: 'recovering', at, step: 0, attempt: 1 }), 'phase', 'shards: replicas are being copied');
  }

  /** The record's format asks for the process that was verified. Here that is the agent, which has made the comparison. */
  async #verify({ members }: ShardLayout, shards: readonly PlacedShard[]): Promise<void> {
    const { host, reporter, store } = this.#options;
    const { clock, processes } = host.runtime;
    this.#compareAt = Number.POSITIVE_INFINITY;
    this.#enterVerifying({ process: processes.self, bootId: SHARDS_SUBJECT, incarnation: '' });
    const comparisons = await compareShards({ store, clock, members, shards, timeoutMs: CALL_TIMEOUT_MS });
    const [incident, at] = [this.#open, host.stamp()];
    const those = (verdict: string): string[] =>
      comparisons.filter((each) => each.verdict === verdict).map((each) => each.keyspace);
    const [different, incomplete] = [those('different'), those('incomplete')];
    this.#compareAt = clock.now() + (different.length > 0 ? COMPARE_AGAIN_MS : 0);
    // A shard that could not be compared has not been cleared.
    const uncleared = [...different, ...(this.differing ?? []).filter((name) => incomplete.includes(name))];
    this.differing = uncleared.length === 0 ? undefined : uncleared;
    if (host.hasEnded || incident?.phase.kind !== 'verifying') return;
    const ok = different.length + incomplete.length === 0;
    const failure = different.length > 0 ? `hashes differ in ${different.join(', ')}` : `cannot compare ${incomplete.join(', ')}`;
    const detail = ok
      ? `equal hashes on all replicas of ${namesOf(shards) || 'no shard, because the keyspace is deleted'}`
      : failure;
    if (incident.readings.at(-1)?.detail === detail) return;
    const readings = [...incident.readings, { check: 'hash', attempt: incident.attempt, at, ok, detail } as const];
    if (!ok) return reporter.publish(amend(incident, { readings }), 'progress', `shards: ${detail}`);
    const verified = amend(incident, { readings, moments: { redundancyRestored: at } });
    reporter.publish(enter(verified, { ...incident.phase, kind: 'resolved', at }), 'phase', `shards: resolved: ${detail}`);
  }

  #enterVerifying(boot: Extract<Incident['phase'], { kind: 'verifying' }>['boot']): void {
    const { host, reporter } = this.#options;
    const [incident, at] = [this.#open, host.stamp()];
    if (incident === undefined || incident.phase.kind === 'verifying') return;
    const runs = incident.runs.map((run) => ({ ...run, endedAt: at, outcome: 'succeeded' as const }));
    const verifying = { kind: 'verifying', at, by: runs.length > 0 ? 'engine' : 'itself', boot } as const;
    reporter.publish(enter(amend(incident, { runs }), verifying), 'phase', 'shards: comparing the hashes of the replicas');
  }
}

const PLAN: Plan = {
  steps: [{ action: 'rebuild', ...say('step.copy-shards') }],
  ...costsOf({ blastRadius: say('plan.affects-shards'), expectedLoss: say('plan.loses-no-shard') }),
  // The members' default for --rebuild-replicas-after.
  expectedDurationMs: 300_000,
};

const namesOf = (shards: readonly PlacedShard[]): string => shards.map(({ name }) => name).join(', ');
