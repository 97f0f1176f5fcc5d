// The state of the fleet, from the same conditions as `reknit status`. It needs no quorum.
import { codeAndValues, say, textOf, type Wording } from '@reknit/base/codes';
import {
  deriveConditions,
  type EngineStatus,
  type HealthCondition,
  healthOf,
  problemsAmong,
  summarizeHealth,
  warningsAmong,
} from '@reknit/health';
import type { DashboardSources } from '@reknit/host/agent';
import type { IncidentRow, Overview, Streams } from './api.js';
import { sharedFor } from './caching.js';
import type { EventStream } from './event-stream.js';
import { hostViews } from './host-views.js';
import type { Incidents } from './incidents.js';

/** The engine reviews its conditions as often. */
const LOOK_EVERY_MS = 1000;
/** The events of a repair come in bursts. */
const AFTER_EVENT_MS = 100;
/** An overview whose times alone have changed is sent this often. */
const REPEAT_MS = 10_000;
const LEADER_WITHIN_MS = 200;
/** While all is well, the leader rarely changes. */
const LEADER_LASTS_MS = { well: 5000, unwell: 900 };

export class Overviews {
  readonly #sources: DashboardSources;
  readonly #incidents: Incidents;
  readonly #shared: () => Promise<Overview> = sharedFor(AFTER_EVENT_MS, () => this.read());
  #leader: { readonly askedAt: number; readonly name: Promise<string | undefined> } | undefined;

  constructor(sources: DashboardSources, incidents: Incidents) {
    this.#sources = sources;
    this.#incidents = incidents;
  }

  async read(): Promise<Overview> {
    const { engine, specification, restarts } = this.#sources;
    const evidence = engine.evidence() ?? { now: Date.now(), hosts: [] };
    const conditions = deriveConditions(evidence);
    const problems = problemsAmong(conditions);
    const health = healthOf(conditions);
    const status = engine.status();
    const { rollout, restraint, waitingFor, leftMs } = specification.report;
    const onsets = problems.map(({ id }) => evidence.now - (engine.lastingMs(id) ?? Number.NaN));
    const [open, leader] = await Promise.all([this.#incidents.open(status.open), this.#findLeader(problems.length === 0)]);
    const warnings = warningsOf(status);
    return {
      now: Math.round(evidence.now),
      health,
      summary: summarizeHealth(health, conditions),
      conditions,
      problems: problems.map(({ id }) => id),
      since: Object.fromEntries(problems.flatMap((problem, at) => sinceOf(problem, onsets[at]!, open))),
      hosts: hostViews(evidence.hosts, status.subjects, leader),
      open,
      pauses: status.pauses,
      rollout: rollout && { rollout, restraint, waitingFor, leftMs },
      restarts: restarts.reports().map(({ sequence: _, revision: _inForce, ofFleet: _other, ...view }) => view),
      warnings: [...warnings.map(textOf), ...warningsAmong(conditions)],
      coded: { warnings: warnings.map(codeAndValues) },
    };
  }

  /** The engine's call of the follower only starts a timer and a promise, so no reader can delay a repair. */
  async follow(stream: EventStream<Streams['GET /api/events']['events']>): Promise<void> {
    let wake = (): void => undefined;
    let hasEvent = false;
    const unfollow = this.#sources.events.follow(Number.POSITIVE_INFINITY, ({ about, ...line }) => {
      hasEvent = true;
      wake();
      stream.send('event', { ...line, incident: 'incident' in about ? about.incident.id : undefined }).catch(() => undefined);
    });
    try {
      stream.open();
      for (let sent = { at: 0, content: '' }; !stream.signal.aborted;) {
        hasEvent = false;
        const overview = await this.#shared();
        const next = { at: performance.now(), content: JSON.stringify(overview, withoutTimes) };
        const isDue = next.content !== sent.content || next.at - sent.at >= REPEAT_MS;
        if (isDue && (await stream.send('overview', overview))) sent = next;
        if (!hasEvent)
          await new Promise<void>((resolve) => {
            wake = resolve;
            setTimeout(resolve, LOOK_EVERY_MS);
          });
        if (hasEvent) await stream.pause(AFTER_EVENT_MS);
      }
    } finally {
      unfollow();
    }
  }

  #findLeader(isWell: boolean): Promise<string | undefined> {
    const now = performance.now();
    if (this.#leader === undefined || now - this.#leader.askedAt > LEADER_LASTS_MS[isWell ? 'well' : 'unwell'])
      this.#leader = { askedAt: now, name: this.#sources.history.findLeader(LEADER_WITHIN_MS) };
    return this.#leader.name;
  }
}

const withoutTimes = (name: string, value: unknown): unknown =>
  name === 'now' || name === 'evidenceAt' || name === 'since' ? undefined : value;

/** An incident may be older than this agent. @param noticedAt not a number if the agent has not noticed it yet */
function sinceOf(
  { id, name, since = Number.NaN }: HealthCondition,
  noticedAt: number,
  open: readonly IncidentRow[],
): readonly [string, number][] {
  const own = open.filter(({ subject }) => subject === id || subject === name || subject.replace(/-\d+$/, '') === name);
  const known = [noticedAt, since, ...own.map(({ onset }) => onset)].filter(Number.isFinite);
  return known.length === 0 ? [] : [[id, Math.round(Math.min(...known))]];
}

function warningsOf({
  killSwitch,
  undeliveredPage,
  pageWarnings = [],
  unsharedRestraints,
  modes,
}: EngineStatus): readonly Wording[] {
  const restraining = modes.filter(({ mode }) => mode === 'observe' || mode === 'passive');
  return [
    killSwitch?.state === 'present' ? say('warning.kill-switch', { path: killSwitch.path }) : undefined,
    killSwitch?.state === 'unreadable' ? say('warning.kill-switch-unreadable', { path: killSwitch.path }) : undefined,
    ...restraining.map(({ subject = 'everything', mode, by }) => say('warning.mode', { by, subject, mode: String(mode) })),
    undeliveredPage,
    ...pageWarnings,
    unsharedRestraints,
  ].filter((text) => text !== undefined);
}
