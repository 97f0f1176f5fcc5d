// What is asked of Docker about the container of one start. Each function rejects with an `OwnerError` if Docker does not answer.
import { type Millis, pollFor } from '@reknit/base';
import type { DockerApi } from '@reknit/owners';
import { OwnerError } from '@reknit/owners';
import { type Clock, sleep } from '@reknit/runtime';

export interface Inspected {
  readonly Name: string;
  readonly Created: string;
  readonly State: {
    readonly Status: string;
    readonly Running: boolean;
    readonly Pid: number;
    readonly ExitCode: number;
    readonly StartedAt: string;
    readonly FinishedAt: string;
  };
  readonly HostConfig: { readonly AutoRemove: boolean; readonly RestartPolicy?: { readonly Name: string } };
  readonly Mounts: readonly { readonly Name?: string; readonly Destination: string }[];
}

/** The next start waits for these answers. */
export const ANSWER_MS: Millis = 5000;
const POLL_MS: Millis = 100;

export const filtered = (filters: Readonly<Record<string, readonly string[]>>): string =>
  `filters=${encodeURIComponent(JSON.stringify(filters))}`;

/** An image that is committed from the container passes the label on to later ones, so the oldest counts. */
export async function findByLabel(api: DockerApi, label: string): Promise<string | undefined> {
  const path = `/containers/json?all=1&${filtered({ label: [label] })}`;
  return (await api.json<readonly { readonly Id: string }[]>('GET', path, ANSWER_MS))?.at(-1)?.Id;
}

export const inspect = (api: DockerApi, id: string): Promise<Inspected | undefined> =>
  api.json<Inspected>('GET', `/containers/${id}/json`, ANSWER_MS);

/** A container that has been removed is still among Docker's recent events. */
export async function hadOomEvent(api: DockerApi, label: string): Promise<boolean> {
  const path = `/events?since=1&until=${Date.now() / 1000}&${filtered({ label: [label], event: ['oom'] })}`;
  const { status, bytes } = await api.ask('GET', path, ANSWER_MS);
  return status === 200 && bytes.length > 0;
}

export interface Ending {
  readonly api: DockerApi;
  readonly clock: Clock;
  readonly id: string;
  readonly withinMs: Millis;
}

/** Returns false if it still runs after that time. */
export async function stopContainer(ending: Ending, signal: string | undefined): Promise<boolean> {
  const { api, id } = ending;
  const hasExited = async (): Promise<boolean> => (await inspect(api, id))?.State.Running !== true;
  if (await hasExited()) return true;
  if (signal !== undefined) await api.ask('POST', `/containers/${id}/kill?signal=${signal}`, ANSWER_MS);
  return await repeat(ending, hasExited);
}

/**
 * Kills it, and waits until it has exited. Returns false if that takes longer.
 * @param setsAside it also loses its restart policy, and its name, which the next start needs
 */
export function endContainer(ending: Ending, { setsAside }: { readonly setsAside: boolean }): Promise<boolean> {
  const { api, id } = ending;
  const suffix = `-kept-${id.slice(0, 12)}`;
  return repeat(ending, async () => {
    const found = await inspect(api, id);
    if (found === undefined) return true;
    const { Name, State, HostConfig } = found;
    // What was only created has no files, and its start may be under way.
    if (State.Status === 'created') await api.ask('DELETE', `/containers/${id}?force=1`, ANSWER_MS);
    else if (setsAside && (HostConfig.RestartPolicy?.Name || 'no') !== 'no')
      await api.post(`/containers/${id}/update`, { RestartPolicy: { Name: 'no' } });
    else if (State.Running) await api.ask('POST', `/containers/${id}/kill`, ANSWER_MS);
    // Under `--rm` Docker removes it, which frees its name.
    else if (HostConfig.AutoRemove) return false;
    else if (!setsAside || Name.endsWith(suffix)) return true;
    else return (await api.ask('POST', `/containers/${id}/rename?name=${Name.slice(1)}${suffix}`, ANSWER_MS)).status < 400;
    return false;
  });
}

async function repeat({ clock, withinMs }: Ending, isDone: () => Promise<boolean>): Promise<boolean> {
  const deadline = clock.now() + withinMs;
  return (await pollFor(isDone, { pause: () => sleep(clock, POLL_MS), isOver: () => clock.now() >= deadline })) === true;
}

export const ifUnanswered =
  <Value>(value: Value) =>
  (error: unknown): Value => {
    if (error instanceof OwnerError) return value;
    throw error;
  };
