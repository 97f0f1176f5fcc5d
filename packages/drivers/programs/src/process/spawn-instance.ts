// Starts the process of an instance with its user, limits and log, and resets what was known of the previous one.

import type { Secrets, Variables } from '@reknit/launch';
import { fileLimitWarning, prepareLaunch, spawnAs, withFileLimit } from '@reknit/launch';
import { LAUNCH_VARIABLE } from '@reknit/linux';
import type { ExitStatus } from '@reknit/model';
import { isFront } from '@reknit/proxy';
import type { ProcessIdentity, Runtime, SpawnOptions } from '@reknit/runtime';
import { isSingleton } from '../docker-run/objections.js';
import { listenersOf } from './instance-sockets.js';
import type { Logs } from './logs.js';
import type { ManagedInstance } from './managed-instance.js';
import type { ProcessPlatform } from './process-platform.js';
import type { ProcessTrees } from './process-trees.js';

export interface Spawner {
  readonly runtime: Runtime;
  readonly platform: ProcessPlatform;
  readonly trees: ProcessTrees | undefined;
  readonly logs: Logs;
  readonly secrets: Secrets;
}

type Output = Pick<SpawnOptions, 'logFile' | 'descriptors' | 'env'>;

/** Python holds its output back in blocks unless it writes to a terminal. An empty value, declared or inherited, lets it do that. */
const UNBUFFERED: Variables = { PYTHONUNBUFFERED: '1' };

/** @param marks the variables by which its processes are found again @throws if it cannot be started */
export function spawnInstance(
  { runtime, platform, trees, logs, secrets }: Spawner,
  managed: ManagedInstance,
  marks: Readonly<Record<string, string>>,
  onExit: (exit: ExitStatus) => void,
): ProcessIdentity {
  const { instance } = managed;
  const { subject, cwd } = instance;
  if (managed.changes.component.observe !== undefined)
    throw new Error(`${subject} is only observed, so Reknit does not restart it`);
  if (!runtime.disk.exists(cwd)) throw new Error(`its working directory ${cwd} is not there`);
  const { options, fromFiles } = prepareLaunch(instance);
  secrets.add(subject, Object.entries(fromFiles));
  const variables = { ...platform.inherit?.({ ...instance, ids: options.ids }), ...options.env };
  const words = [instance.command, ...instance.args];
  const container = trees?.containers.plan({
    subject,
    token: marks[LAUNCH_VARIABLE]!,
    words,
    env: variables,
    isSingleton: isSingleton(managed.component),
  });
  // Limits on Docker's client would not reach the program. Without a cgroup's limit, the agent polls the container's memory.
  const limits = container === undefined ? instance.limits : undefined;
  const [command = '', ...args] = withFileLimit(container?.words ?? words, limits?.files);
  const warning = fileLimitWarning(limits?.files);
  if (warning !== undefined) runtime.log.log('warn', `${subject}: ${warning}`, { subject });
  const from = platform.endOf(logs.choose(instance, options.ids));
  managed.earlierListeners = listenersOf(platform, managed);
  managed.hasDaemonised = false;
  managed.notReady = undefined;
  managed.isAnsweringBadly = false;
  managed.variables = variables;
  const env = { ...UNBUFFERED, ...variables, ...marks };
  const spawn = (files: Output & Pick<SpawnOptions, 'markerFile'>): ProcessIdentity =>
    spawnAs(runtime.processes, { ...options, command, args, ...files, env: { ...env, ...files.env } }, ({ code, signal }) => {
      onExit({ ...(code === undefined ? {} : { code }), ...(signal === undefined ? {} : { signal }) });
    });
  const start = (output: Output): ProcessIdentity =>
    trees?.start(subject, marks[LAUNCH_VARIABLE]!, (marker) => spawn({ ...output, ...marker }), limits) ?? spawn(output);
  // Databases and Reknit's proxies never open /dev/stderr, which would empty a file.
  const mayNeedPipe =
    instance.log.output === 'pipe' || (managed.component.replication === undefined && !isFront(managed.component));
  const throughPipe = (output: number, more: Variables): ProcessIdentity =>
    start({ logFile: '/dev/null', descriptors: { output }, env: more });
  const process =
    (mayNeedPipe ? logs.withPipe(instance, variables, throughPipe) : undefined) ??
    logs.withOpen(instance, options.ids, (logFile) => start({ logFile }));
  container?.follow(process);
  const created = platform.endOf(logs.fileOf(instance));
  managed.outputFrom = from ?? (created === undefined ? undefined : { ...created, offset: 0 });
  return process;
}
