// Makes the name, the state and the declaration of a container from Docker's answers.
import type {
  ListedService,
  ServiceDeclaration,
  ServiceEnd,
  ServiceHealth,
  ServicePhase,
  ServicePort,
  ServiceState,
} from './owner.js';
import { cgroupOf } from './service-processes.js';
import { type Labels, slotOf } from './swarm-tasks.js';
import { splitVariables } from './unit-declaration.js';

type Bindings = Readonly<Record<string, readonly { HostIp: string; HostPort: string }[] | null>>;

/** An entry of `/containers/json`. */
export interface Summary {
  readonly Id: string;
  readonly Names: readonly string[] | null;
  readonly Labels: Labels | null;
  readonly State: string;
  readonly Status: string;
  readonly Created: number;
}

/** The answer of `/containers/ID/json`. */
export interface Container {
  readonly Id: string;
  readonly Name: string;
  readonly Created: string;
  readonly Path: string;
  readonly Args: readonly string[] | null;
  readonly Image: string;
  readonly HostnamePath?: string;
  readonly RestartCount: number;
  readonly State: {
    readonly Status: string;
    readonly Pid: number;
    readonly ExitCode: number;
    readonly Error: string;
    readonly OOMKilled: boolean;
    readonly StartedAt: string;
    readonly FinishedAt: string;
    readonly Health?: {
      readonly Status: string;
      readonly FailingStreak: number;
      readonly Log: readonly { readonly ExitCode: number; readonly Output: string }[] | null;
    };
  };
  readonly Config: {
    readonly Env: readonly string[] | null;
    readonly Labels: Labels | null;
    readonly WorkingDir: string;
    readonly User: string;
    readonly Tty: boolean;
    readonly AttachStdout?: boolean;
    readonly StopTimeout?: number | null;
    readonly StopSignal?: string;
    readonly ExposedPorts?: Readonly<Record<string, unknown>> | null;
    readonly Healthcheck?: { readonly Test?: readonly string[] | null; readonly Retries?: number } | null;
  };
  readonly HostConfig: {
    readonly RestartPolicy?: { readonly Name: string; readonly MaximumRetryCount?: number };
    readonly AutoRemove?: boolean;
    readonly Memory: number;
    /** Each is `container:ID` if it has joined that namespace of another container. */
    readonly NetworkMode?: string;
    readonly IpcMode?: string;
    readonly PidMode?: string;
    readonly PortBindings: Bindings | null;
  };
  readonly Mounts: readonly { readonly Source: string; readonly Destination: string }[] | null;
  readonly NetworkSettings: {
    readonly Ports: Bindings | null;
    readonly Networks: Readonly<
      Record<string, { readonly IPAddress: string; readonly Aliases: readonly string[] | null }>
    > | null;
  };
}

const COMPOSE = 'com.docker.compose.';
/** Docker's default. */
const HEALTH_RETRIES = 3;
/** `docker stop --time` may ask for any grace, and no event tells it. A container that has ignored a signal for so long just runs. */
const STOP_PENDING_MS_MAX = 15 * 60_000;
/** A program that ends on SIGINT, SIGKILL or SIGTERM, as after `docker stop`. */
const CODES_OF_A_STOP = [0, 130, 137, 143];

/** Docker resolves no names in its own networks. */
const WITHOUT_NAMES = ['bridge', 'host', 'none'];

/** A container of `compose run` is no part of the service whose labels it has. */
export const isOneOff = (labels: Labels | null): boolean => labels?.[`${COMPOSE}oneoff`] === 'True';

/** Compose also writes the project and the service into each image that it builds. Only its own containers have this hash. */
const ofCompose = (labels: Labels | null): Labels | undefined =>
  labels?.[`${COMPOSE}config-hash`] === undefined ? undefined : labels;

/** Returns the names that it answers to, the usual one first. */
export function namesOf(ownName: string, labels: Labels | null): readonly string[] {
  const composed = ofCompose(labels);
  const [project, service, number = '1'] = ['project', 'service', 'container-number'].map((key) => composed?.[COMPOSE + key]);
  const [own, slot] = [ownName.replace(/^\//, ''), slotOf(labels)];
  if (slot !== undefined) return [slot, own];
  if (project === undefined || service === undefined || isOneOff(labels)) return [own];
  return [...(number === '1' ? [`${project}/${service}`] : []), `${project}/${service}/${number}`, own];
}

/** A link gives a container further names with a slash inside. */
export const namesIn = ({ Names, Labels, Id }: Summary): readonly string[] =>
  namesOf(Names?.find((name) => name.lastIndexOf('/') === 0) ?? Id, Labels);

/** Returns the container behind each name. Where Compose or Swarm has replaced one, several have it: the one that runs counts, or else the newest. */
export function byName(summaries: readonly Summary[]): ReadonlyMap<string, Summary> {
  const rank = ({ State }: Summary): number => Number(['running', 'paused', 'restarting'].includes(State));
  const ranked = summaries.toSorted((one, other) => rank(one) - rank(other) || one.Created - other.Created);
  return new Map(ranked.flatMap((summary) => namesIn(summary).map((name) => [name, summary] as const)));
}

const phaseOf = (status: string): ServicePhase =>
  (['running', 'paused', 'restarting'] as const).find((phase) => phase === status) ?? 'down';

export function listedOf(summary: Summary): ListedService {
  const project = ofCompose(summary.Labels)?.[`${COMPOSE}project`];
  const code = Number(/^(?:Exited|Restarting) \((\d+)\)/.exec(summary.Status)?.[1] ?? 0);
  return {
    name: namesIn(summary)[0]!,
    phase: phaseOf(summary.State),
    // The list does not show why a container has never started.
    hasFailed: code !== 0 || summary.State === 'created',
    ...(project !== undefined && { project }),
  };
}

/** What the events have shown since the container's last start. */
export interface SinceStart {
  readonly requestedAt?: number | undefined;
  /** True if its exit is among them, so that a request before it would be too. */
  readonly hasExit: boolean;
  /** After any `docker kill`, even with SIGHUP, Docker's restart policy may be off until the next start. */
  readonly wasSignalled: boolean;
}

export const restartsAfterAnyExit = ({ HostConfig }: Container): boolean =>
  ['always', 'unless-stopped'].includes(HostConfig.RestartPolicy?.Name ?? '');

function endOf(container: Container, { requestedAt, hasExit }: SinceStart): ServiceEnd {
  const { State } = container;
  const reason = (): ServiceEnd['reason'] => {
    if (State.Error !== '') return 'failure';
    if (State.Status === 'created') return 'unknown';
    if (State.Status !== 'restarting') {
      // With these policies, Docker leaves a container down only on request.
      if (requestedAt !== undefined || restartsAfterAnyExit(container)) return 'request';
      if (!hasExit && !State.OOMKilled && CODES_OF_A_STOP.includes(State.ExitCode)) return 'unknown';
    }
    return State.ExitCode === 0 ? 'exit' : 'failure';
  };
  return {
    reason: reason(),
    isOutOfMemory: State.OOMKilled,
    ...(State.Status !== 'created' && { exit: { code: State.ExitCode } }),
    // A start that Docker could not make leaves the time of the one before.
    ...(State.Error !== '' ? { detail: State.Error } : State.Status !== 'created' && { startedAt: Date.parse(State.StartedAt) }),
  };
}

/** The daemon may number processes otherwise, as in a virtual machine. Then its pid is some other process here. */
export const pidOf = ({ Id, State }: Container): number | undefined =>
  State.Pid > 1 && cgroupOf(State.Pid)?.includes(Id) === true ? State.Pid : undefined;

/** A pause, as by `docker commit`, marks a container as unhealthy until its next check passes, although no check has failed. */
export const isFalselyUnhealthy = ({ State: { Status, Health }, Config }: Container): boolean =>
  Status === 'running' &&
  Health?.Status === 'unhealthy' &&
  Health.FailingStreak < (Config.Healthcheck?.Retries || HEALTH_RETRIES);

function healthOf(container: Container): ServiceHealth | undefined {
  const { Status, Log } = container.State.Health ?? {};
  const beforePause = Log?.some(({ ExitCode }) => ExitCode === 0) ? 'healthy' : 'starting';
  const status = isFalselyUnhealthy(container)
    ? beforePause
    : (['starting', 'healthy', 'unhealthy'] as const).find((known) => known === Status);
  return status && { status, output: Log?.at(-1)?.Output.trim() ?? '' };
}

export function stateOf(name: string, container: Container, seen: SinceStart): ServiceState {
  const { State } = container;
  const phase = phaseOf(State.Status);
  const isUp = phase === 'running' || phase === 'paused';
  const isStopping = isUp && seen.requestedAt !== undefined && Date.now() - seen.requestedAt < STOP_PENDING_MS_MAX;
  const since = Date.parse(isUp ? State.StartedAt : State.Status === 'created' ? container.Created : State.FinishedAt);
  const cgroup = isUp ? cgroupOf(State.Pid) : undefined;
  const health = phase === 'running' ? healthOf(container) : undefined;
  return {
    name,
    phase: isStopping ? 'stopping' : phase,
    invocation: `${container.Id}@${State.StartedAt}`,
    restarts: container.RestartCount,
    ...(isStopping && { job: 'stop' }),
    // The daemon may number processes otherwise, as in a virtual machine. Then this pid is some other process here.
    ...(cgroup?.includes(container.Id) === true && { pid: State.Pid, cgroup }),
    ...(since > 0 && { since }),
    ...(!isUp && { end: endOf(container, seen) }),
    ...(health !== undefined && { health }),
  };
}

function portsOf({ Config, HostConfig, NetworkSettings }: Container): readonly ServicePort[] {
  const keys = Object.keys({ ...Config.ExposedPorts, ...HostConfig.PortBindings }).filter((key) => key.endsWith('/tcp'));
  return keys.map((key) => {
    // A container that is down has only the bindings that were asked for.
    const binding = NetworkSettings.Ports?.[key]?.[0] ?? HostConfig.PortBindings?.[key]?.[0];
    const port = Number.parseInt(key, 10);
    return Number(binding?.HostPort) > 0
      ? { port, published: { host: binding!.HostIp || '0.0.0.0', port: Number(binding!.HostPort) } }
      : { port };
  });
}

/** @param stopTimeoutMs is negative if Docker waits for ever */
export function declarationOf(name: string, container: Container, stopTimeoutMs: number): ServiceDeclaration {
  const { Config, HostConfig } = container;
  const label = (key: string): readonly string[] => ofCompose(Config.Labels)?.[COMPOSE + key]?.split(',').filter(Boolean) ?? [];
  const networks = Object.values(container.NetworkSettings.Networks ?? {});
  return {
    name,
    command: [container.Path, ...(container.Args ?? [])],
    env: splitVariables(Config.Env ?? []),
    envFiles: [],
    unreadEnvFiles: [],
    files: label('project.config_files').map((file) => (file.startsWith('/') ? file : `${label('project.working_dir')}/${file}`)),
    image: container.Image,
    ports: portsOf(container),
    addresses: networks.map(({ IPAddress }) => IPAddress).filter(Boolean),
    networks: Object.keys(container.NetworkSettings.Networks ?? {}).filter((each) => !WITHOUT_NAMES.includes(each)),
    aliases: [...new Set([container.Name.slice(1), ...networks.flatMap(({ Aliases }) => Aliases ?? [])])],
    mounts: (container.Mounts ?? [])
      .filter(({ Source }) => Source !== '')
      .map(({ Source, Destination }) => ({ source: Source, target: Destination })),
    logFiles: [],
    requires: label('depends_on')
      .filter((entry) => !entry.includes(':service_completed_successfully'))
      .map((entry) => `${label('project')}/${entry.split(':')[0]}`),
    instances: [],
    isRestartedByOwner: !['', 'no'].includes(HostConfig.RestartPolicy?.Name ?? ''),
    ...(Config.AttachStdout === true && { isAttached: true }),
    hasHealthCheck: (Config.Healthcheck?.Test?.[0] ?? 'NONE') !== 'NONE',
    hasUnloadedEdits: false,
    ...(Config.WorkingDir !== '' && { cwd: Config.WorkingDir }),
    ...(Config.User !== '' && { user: Config.User }),
    ...(HostConfig.Memory > 0 && { memoryLimitBytes: HostConfig.Memory }),
    ...(stopTimeoutMs >= 0 && { stopTimeoutMs }),
  };
}
