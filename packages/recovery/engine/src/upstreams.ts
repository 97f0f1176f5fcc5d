// The engine's ties to the upstream files: how its instances stand, and how a proxy that it supervises is reloaded.
import type { Millis } from '@reknit/base';
import type { OwnInstance, ReloadProgress, UpstreamFile, UpstreamsDriver } from '@reknit/fleet';
import { confirmReload, Upstreams } from '@reknit/fleet';
import { isFailingProbe } from '@reknit/model';
import { type ProcessIdentity, sleep } from '@reknit/runtime';
import type { Executor } from './executor.js';
import type { HostContext } from './host-context.js';
import type { EngineOptions } from './options.js';
import { processOf, type State } from './supervisor/contract.js';
import type { Supervisor } from './supervisor.js';

const VERIFY_WITHIN_MS: Millis = 30_000;
/** A signal would kill a proxy that has not set its handlers yet. Its probe may need the reload, so that is not awaited for longer. */
const PROXY_STARTS_WITHIN_MS: Millis = 2000;
const PROXY_POLL_MS: Millis = 50;
const ORDER_MS: Millis = 60_000;

const ABSENT: ReadonlySet<State['kind']> = new Set<State['kind']>(['parked', 'elsewhere', 'finished', 'retired', 'released']);
const isUnseen = ({ kind }: State): boolean => kind === 'new' || kind === 'looking';

export function createUpstreams(
  host: HostContext,
  executor: Executor,
  name: string,
  options: EngineOptions,
): Upstreams | undefined {
  const { upstreams, health } = options;
  if (upstreams === undefined) return undefined;
  return new Upstreams({
    ...upstreams,
    runtime: host.runtime,
    host: name,
    fleet: health?.fleet,
    instancesOf: (components) => supervisorsOf(host, components).flatMap((each) => instanceOf(host, executor, each) ?? []),
    verify: async (subject) => {
      if ((await host.driver.identify(subject, VERIFY_WITHIN_MS)) === undefined)
        return host.driver.whyNotReady(subject) ?? 'it is not ready';
      const { kind, detail } = await host.driver.verify(subject, VERIFY_WITHIN_MS);
      return kind === 'good' ? undefined : detail;
    },
    reload: (file) => reloadProxy(host, upstreams.driver, file),
  });
}

const supervisorsOf = (host: HostContext, components: ReadonlySet<string>): readonly Supervisor[] =>
  host.driver.subjects
    .filter((subject) => components.has(host.policy(subject).group))
    .flatMap((subject) => host.supervisors.get(subject) ?? []);

function instanceOf(host: HostContext, executor: Executor, { subject, state }: Supervisor): OwnInstance | undefined {
  const port = /:(\d+)$/.exec(host.driver.endpoint(subject))?.[1];
  if (port === undefined) return undefined;
  const instance = { subject, component: host.policy(subject).group, port: Number(port), process: processOf(state) };
  if (isUnseen(state)) {
    const { process } = host.recall(subject);
    return {
      ...instance,
      process,
      health: process !== undefined && host.driver.state(process) !== 'gone' ? 'unjudged' : 'unwell',
    };
  }
  // An adopted process is `starting` for a moment, and one that is `stopping` serves until it is withdrawn.
  if (state.kind === 'starting' || state.kind === 'stopping') return { ...instance, health: 'unjudged' };
  if (state.kind !== 'living') return { ...instance, health: ABSENT.has(state.kind) ? 'absent' : 'unwell' };
  const failsProbe = host.signals(subject).some((signal) => signal.at >= state.since && isFailingProbe(signal));
  return { ...instance, health: failsProbe || executor.viewOf(subject).silence() !== undefined ? 'unwell' : 'well' };
}

async function reloadProxy(host: HostContext, driver: UpstreamsDriver, file: UpstreamFile): Promise<string | undefined> {
  const { proxy, reload, pidFile, settleMs } = file;
  if (reload === undefined) {
    const follow = file.format === 'reknit' ? awaitOwnProxy : reloadInstance;
    const reloads = supervisorsOf(host, new Set(proxy)).map((each) => follow(host, driver, each, file));
    return (await Promise.all(reloads)).find((failure) => failure !== undefined);
  }
  const progress = pidFile === undefined ? undefined : driver.watchWorkers({ pidFile });
  // After a reboot an old pid file names some other process, which the command would signal.
  if (pidFile !== undefined && progress === undefined)
    return `${pidFile} names no running nginx or HAProxy; start the proxy, or correct  pidFile:`;
  const failure = await driver.run(reload);
  return failure === undefined ? await confirmReload(host.runtime.clock, progress, settleMs) : `its reload failed: ${failure}`;
}

const runningProcessOf = ({ state }: Supervisor): ProcessIdentity | undefined =>
  state.kind === 'living' || state.kind === 'starting' ? processOf(state) : undefined;

/** Reknit's own proxy watches its file, so it gets no signal. */
async function awaitOwnProxy(
  { runtime: { clock } }: HostContext,
  driver: UpstreamsDriver,
  supervisor: Supervisor,
  { file, settleMs }: UpstreamFile,
): Promise<string | undefined> {
  while (isUnseen(supervisor.state)) await sleep(clock, PROXY_POLL_MS);
  if (runningProcessOf(supervisor) === undefined) return undefined;
  const used = driver.watchList?.(file);
  const progress = used && ((): ReloadProgress => (runningProcessOf(supervisor) === undefined ? 'drained' : used()));
  const { subject } = supervisor;
  const failure = await confirmReload(clock, progress, settleMs);
  return failure && `${subject} has not taken up the new one; restart it with  reknit restart ${subject}`;
}

/** An instance that does not run reads the file when it starts. This reload is routine, so it is no incident. */
async function reloadInstance(
  host: HostContext,
  driver: UpstreamsDriver,
  supervisor: Supervisor,
  { settleMs }: UpstreamFile,
): Promise<string | undefined> {
  const { clock, random } = host.runtime;
  const { subject } = supervisor;
  while (isTooYoung(host, supervisor)) await sleep(clock, PROXY_POLL_MS);
  const process = runningProcessOf(supervisor);
  if (process === undefined) return undefined;
  const check = await host.driver.hook(subject, 'check', undefined);
  if (runningProcessOf(supervisor)?.pid !== process.pid) return undefined;
  if (!check.ok) return `the check of ${subject} failed: ${check.detail}`;
  const progress = driver.watchWorkers(process);
  const order = { step: 0, attempt: 1, epoch: undefined, expiresAt: clock.wall() + ORDER_MS, process };
  const { kind, detail } = await host.driver.act(subject, 'reload', { ...order, incident: `upstreams-${random.next()}` });
  return kind === 'done' ? await confirmReload(clock, progress, settleMs) : `the reload of ${subject} failed: ${detail}`;
}

function isTooYoung(host: HostContext, { subject, state }: Supervisor): boolean {
  if (state.kind !== 'living' && state.kind !== 'starting') return isUnseen(state);
  const hasAnswered = state.kind === 'living' && host.driver.checks(subject)?.has('probe') === true;
  return !hasAnswered && host.stamp() - state.since < PROXY_STARTS_WITHIN_MS;
}
