// Gets the page its log lines from every host that has the subject. Each host redacts its own, because only it knows its secrets.
import { randomUUID } from 'node:crypto';
import type { DashboardSources, LogQuery, ReadLogs } from '@reknit/host/agent';
import { FRESH_MS, type Incident } from '@reknit/model';
import { unlessSilent } from '../cluster/agent/agent-launcher.js';
import { hostsIn, routeOf } from '../cluster/fleet/fleet-commands.js';
import { orElse } from '../common/files.js';
import { reasonOf } from '../common/operation-error.js';
import { logSources } from '../logs/read-logs.js';
import type { LogLine, Streams } from './api.js';
import type { EventStream } from './event-stream.js';
import { inOrder, LogFollower, linesNear, shown, windowOf } from './logs.js';
import type { Redaction } from './redaction.js';

const FOLLOW_EVERY_MS = 500;
/** Each question to another host is a session of its own. */
const ASK_EVERY_TURNS = 3;
/** A host that is slower does not hold up the page. */
const ANSWER_WITHIN_MS = 2000;
/** The followers of other hosts' pages. Beyond this number, the one that was read longest ago is dropped. */
const FOLLOWERS_MAX = 32;

export class FleetLogs {
  readonly #sources: DashboardSources;
  readonly #redaction: Redaction;
  readonly #followers: Map<string, LogFollower> = new Map();

  constructor(sources: DashboardSources, redaction: Redaction) {
    this.#sources = sources;
    this.#redaction = redaction;
  }

  /** Answers another host. */
  readonly read: ReadLogs = async (query) => {
    const redact = await this.#redaction.current();
    const lines = 'onset' in query ? linesNear(this.#sources.config.dataDir, query, redact) : shown(this.#next(query), redact);
    return lines.map((line) => ({ ...line, text: redact(line.text) }));
  };

  #next({ follower: id, name, lines }: Extract<LogQuery, { follower: string }>): readonly LogLine[] {
    const follower = this.#followers.get(id) ?? new LogFollower(() => logSources(this.#sources.config.dataDir, name), lines);
    this.#followers.delete(id);
    this.#followers.set(id, follower);
    for (const oldest of [...this.#followers.keys()].slice(0, -FOLLOWERS_MAX)) this.#followers.delete(oldest);
    return follower.next();
  }

  /** The lines are on the host whose agent has the incident, wherever its subject runs now. */
  async near(incident: Incident): Promise<readonly LogLine[]> {
    const { config, engine } = this.#sources;
    const window = windowOf(incident);
    const host = this.#reachable().find((name) => incident.owner === `agent of ${name}`) ?? this.#hostsOf(window.name)[0];
    if (host === undefined || engine.incident(incident.id) !== undefined)
      return linesNear(config.dataDir, window, await this.#redaction.current());
    const asked = this.#ask(host, window).catch((error: unknown) => [gap(window.name, host, reasonOf(error))]);
    const lines = await unlessSilent(asked, ANSWER_WITHIN_MS);
    return lines === 'silent' ? [gap(window.name, host, 'its agent does not answer')] : lines;
  }

  /** @throws OperationError if no host that can be asked has this name */
  async follow(stream: EventStream<Streams['GET /api/logs']['events']>, name: string, lines: number): Promise<void> {
    const own = () => logSources(this.#sources.config.dataDir, name);
    const local = new LogFollower(this.#hostsOf(name).length === 0 ? own : () => orElse(own, []), lines);
    const found = [...local.next()];
    const askOthers = this.#remoteFollower(name, lines, (more) => found.push(...more));
    const send = async (): Promise<boolean> =>
      stream.send('lines', shown(inOrder(found.splice(0)), await this.#redaction.current()));
    stream.open();
    await unlessSilent(askOthers(), ANSWER_WITHIN_MS);
    await send();
    for (let turn = 1; await stream.pause(FOLLOW_EVERY_MS); turn++) {
      if (stream.isBlocked) continue;
      if (turn % ASK_EVERY_TURNS === 0) void askOthers();
      found.push(...local.next());
      if (found.length > 0) await send();
    }
  }

  /** The result asks each host that has no question open. It reports a failure once, and never rejects. */
  #remoteFollower(name: string, lines: number, take: (lines: readonly LogLine[]) => void): () => Promise<unknown> {
    const follower = randomUUID();
    const [busy, failing, heard] = [new Set<string>(), new Set<string>(), new Set<string>()];
    const ask = async (host: string): Promise<void> => {
      busy.add(host);
      try {
        // A new agent there must not repeat the past.
        take(await this.#ask(host, { name, follower, lines: heard.has(host) ? 0 : lines }));
        heard.add(host);
        failing.delete(host);
      } catch (error) {
        if (!failing.has(host)) take([gap(name, host, reasonOf(error))]);
        failing.add(host);
      }
      busy.delete(host);
    };
    return () => Promise.all(this.#hostsOf(name).flatMap((host) => (busy.has(host) ? [] : ask(host))));
  }

  async #ask(host: string, query: LogQuery): Promise<readonly LogLine[]> {
    const { config, engine } = this.#sources;
    const { ageMs = Number.POSITIVE_INFINITY } = engine.evidence()?.hosts.find(({ name }) => name === host) ?? {};
    if (ageMs > FRESH_MS) throw new Error('its agent does not report');
    const lines = await (await routeOf(config.dataDir, { host }))?.ask(host, (peer) => peer.call('log-lines', { query }));
    if (lines === undefined) throw new Error('it cannot be asked; use the dashboard there');
    return lines;
  }

  #reachable(): readonly string[] {
    const { host, names = {}, remoteCommands } = this.#sources.config.gossip ?? {};
    return remoteCommands === true ? Object.values(names).filter((name) => name !== host) : [];
  }

  #hostsOf(name: string): readonly string[] {
    const hosts = hostsIn(this.#sources.engine.evidence()?.hosts ?? [], name);
    return this.#reachable().filter((host) => hosts.includes(host));
  }
}

const gap = (subject: string, host: string, reason: string): LogLine => ({
  subject,
  text: `… the lines of host ${host} are missing: ${reason}`,
});
