// Reads Docker's events. Only they tell a requested stop (`kill`, `die`, `stop`) from a crash (`die`). Docker keeps the last 256, and
// none across its own restart, so what they showed is remembered here.
import { constants } from 'node:os';
import { parseJson } from '@reknit/base';
import { type Container, namesOf, type SinceStart } from './container-state.js';
import type { DockerApi } from './docker-api.js';
import type { ServiceEvent } from './owner.js';

export interface DockerEvent {
  readonly id: string;
  readonly names: readonly string[];
  readonly action: string;
  /** In milliseconds since 1970, with a fraction. */
  readonly at: number;
  readonly signal: number;
  readonly exitCode: number;
}

/** It leaves out the three events of each run of a health check. */
const ACTIONS = [
  'create',
  'start',
  'restart',
  'kill',
  'die',
  'stop',
  'oom',
  'pause',
  'unpause',
  'rename',
  'destroy',
  'health_status',
];
const { SIGINT, SIGQUIT, SIGKILL, SIGTERM } = constants.signals;
/** A container is signalled only a few times between two starts, unless somebody reloads it that way. */
const KEPT_EVENTS_MAX = 16;
const DOCKER_KEEPS = 256;
/** The event of a stop can come this much later than its effects. */
export const LATE_EVENT_MS = 2000;

const seconds = (ms: number): string => (ms / 1000).toFixed(3);

export const eventsPath = (sinceMs: number): string =>
  `/events?since=${seconds(sinceMs)}&filters=${encodeURIComponent(JSON.stringify({ type: ['container'], event: ACTIONS }))}`;

export function parseEvents(lines: readonly string[]): readonly DockerEvent[] {
  type Raw = { Action: string; timeNano: number; Actor?: { ID: string; Attributes: Record<string, string> } };
  return lines.flatMap((line) => {
    const raw = parseJson(line) as Raw | undefined;
    if (raw?.Actor === undefined) return [];
    const { ID: id, Attributes: attributes } = raw.Actor;
    const names = namesOf(attributes.name ?? id, attributes);
    const [signal, exitCode] = [Number(attributes.signal), Number(attributes.exitCode)];
    return [{ id, names, action: raw.Action, at: raw.timeNano / 1e6, signal, exitCode }];
  });
}

/** Returns the events that Docker still has. */
export async function pastEvents(api: DockerApi, sinceMs = 1000): Promise<readonly DockerEvent[]> {
  const { bytes } = await api.ask('GET', `${eventsPath(sinceMs)}&until=${seconds(Date.now() + 1)}`);
  return parseEvents(bytes.toString().split('\n'));
}

/** Returns undefined if Docker has forgotten some events since that moment. Health checks soon fill its memory. */
export async function exitsSince(api: DockerApi, id: string, moment: number): Promise<number | undefined> {
  const { bytes } = await api.ask('GET', `/events?since=1&until=${seconds(Date.now() + 1)}`);
  const events = parseEvents(bytes.toString().split('\n'));
  if (events.length >= DOCKER_KEEPS && events[0]!.at > moment) return undefined;
  return events.filter((each) => each.id === id && each.action === 'die' && each.at >= moment).length;
}

/** Returns the number of a container's stop signal, which may be written as `3`, `QUIT`, `SIGQUIT` or `SIGRTMIN+3`. */
export function stopSignalOf(written = ''): number {
  const [name = '', offset = '0'] = written
    .toUpperCase()
    .replace(/^SIG/, '')
    .split(/(?=[+-])/);
  const signals: Record<string, number> = { ...constants.signals, SIGRTMIN: 34, SIGRTMAX: 64 };
  return Number(name) || (signals[`SIG${name}`] ?? SIGTERM) + Number(offset);
}

/** A signal such as SIGHUP asks for a reload, unless the image stops on it. */
export const isRequest = ({ action, signal }: DockerEvent, stopSignal?: string): boolean =>
  action === 'stop' || (action === 'kill' && [SIGINT, SIGQUIT, SIGKILL, SIGTERM, stopSignalOf(stopSignal)].includes(signal));

export function serviceEventOf(name: string, event: DockerEvent): ServiceEvent {
  const at = Math.floor(event.at);
  if (event.action === 'die') return { name, kind: 'exit', at, exit: { code: event.exitCode } };
  if (event.action === 'start' || event.action === 'stop') return { name, kind: event.action, at };
  if (event.action === 'pause' || isRequest(event)) return { name, kind: 'stop-request', at };
  return { name, kind: event.action === 'oom' ? 'out-of-memory' : 'change', at };
}

export class EventMemory {
  readonly #kept: Map<string, readonly DockerEvent[]> = new Map();

  note(events: readonly DockerEvent[]): void {
    for (const event of events) {
      const kept = this.#kept.get(event.id) ?? [];
      if (!['kill', 'stop', 'die'].includes(event.action) || kept.some(({ at }) => at === event.at)) continue;
      this.#kept.set(event.id, [...kept, event].sort((one, other) => one.at - other.at).slice(-KEPT_EVENTS_MAX));
    }
  }

  /** Makes an exit count as requested although Docker has no event for that. */
  noteStop(id: string, at: number): void {
    this.note([{ id, names: [], action: 'stop', at, signal: 0, exitCode: 0 }]);
  }

  keepOnly(ids: ReadonlySet<string>): void {
    for (const id of this.#kept.keys()) if (!ids.has(id)) this.#kept.delete(id);
  }

  sinceStart({ Id, State, Config }: Container): SinceStart {
    const events = (this.#kept.get(Id) ?? []).filter(({ at }) => at > Date.parse(State.StartedAt));
    // The `stop` of a request that has raced with a restart may come after the new start, and says nothing of that invocation.
    const counts = (event: DockerEvent): boolean =>
      isRequest(event, Config.StopSignal) && (event.action === 'kill' || State.Status !== 'running');
    const has = (wanted: string): boolean => events.some(({ action }) => action === wanted);
    return { requestedAt: events.findLast(counts)?.at, hasExit: has('die'), wasSignalled: has('kill') };
  }
}
