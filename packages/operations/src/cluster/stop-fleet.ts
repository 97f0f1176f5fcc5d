// Stops a whole fleet, and moves nothing. Every host is checked first. The programs of all hosts then stop in the order of their
// dependencies while the store still serves, and the members and agents stop last.
import { messageOf, parseJson } from '@reknit/base';
import { OperationError, unreachableError } from '../common/operation-error.js';
import { configuredComponents } from './agent-config.js';
import { findAgent } from './agent-launcher.js';
import type { Route } from './fleet-commands.js';
import { queryAgent } from './query-agent.js';

export interface HostStop {
  readonly host: string;
  readonly outcome: 'planned' | 'stopped' | 'not-running' | 'failed';
  readonly detail?: string | undefined;
}

interface Dependant {
  readonly name: string;
  readonly dependsOn: readonly string[];
}

interface FleetStop {
  readonly dataDir: string;
  readonly route: Route;
  readonly by: string;
  readonly dryRun: boolean;
  readonly tell: (text: string) => void;
}

/** An older version ends with this code, because it knows neither flag. Its `down` moves nothing anyway. */
const USAGE_ERROR = 2;
const DOWN = ['down', '--no-handover'];

/** A host that cannot be reached holds no other back. @throws OperationError if a host refuses, and then nothing has stopped */
export async function stopFleet(stop: FleetStop): Promise<readonly HostStop[]> {
  const { dataDir, route, dryRun, tell } = stop;
  const { answer } = await queryAgent(dataDir, (agent) => agent.status({ withEvidence: true }));
  if (answer === undefined) throw unreachableError(`no agent answers in ${dataDir}`, 'type the command on a host that runs');
  const evidence = answer.evidence?.hosts ?? [];
  const checks = await Promise.all(route.hosts.map((host) => run(stop, host, [...DOWN, '--dry-run', '--json'])));
  const refusal = checks.find(({ code }) => code !== undefined && code !== 0 && code !== USAGE_ERROR);
  if (refusal !== undefined) throw new OperationError(`host ${refusal.host} refuses`, refusal.text);
  const current = checks.filter(({ code }) => code === 0);
  if (!dryRun) {
    await stopPrograms(stop, current);
    tell('stopping the members and the agents');
  }
  const stopHost = async ({ host, code, text }: Ran): Promise<HostStop> => {
    const { hasLeft, report } = evidence.find(({ name }) => name === host) ?? {};
    if (code === undefined)
      return hasLeft && report?.isStopping ? { host, outcome: 'not-running' } : { host, outcome: 'failed', detail: text };
    if (dryRun) return { host, outcome: 'planned' };
    const down = await run(stop, host, code === 0 ? DOWN : ['down']);
    return down.code === 0 ? { host, outcome: 'stopped' } : { host, outcome: 'failed', detail: down.text };
  };
  return await Promise.all(checks.map(stopHost));
}

/** Lists the components that may run on this host. Only their hosts know what they depend on. */
export const dependenciesIn = (dataDir: string): readonly Dependant[] =>
  configuredComponents(dataDir)
    .filter(({ instances }) => instances > 0)
    .map(({ name, policy }) => ({ name, dependsOn: policy.dependsOn }));

/** One host's part in one stage of the stop. */
export async function stopComponents(dataDir: string, names: readonly string[], by: string): Promise<void> {
  const agent = await findAgent(dataDir);
  await Promise.all(names.map((component) => agent?.call('stop-component', { component, by }))).finally(() => agent?.close());
}

async function stopPrograms(stop: FleetStop, checks: readonly Ran[]): Promise<void> {
  let left = checks.flatMap(({ output }): readonly Dependant[] => Object(parseJson(output)).components ?? []);
  for (;;) {
    const needed = new Set(left.flatMap(({ dependsOn }) => dependsOn));
    const names = [...new Set(left.map(({ name }) => name))].filter((name) => !needed.has(name));
    // The `down` that follows stops and reports whatever is left, also a circle of dependencies.
    if (names.length === 0) return;
    stop.tell(`stopping ${names.join(', ')}`);
    await Promise.all(checks.map(({ host }) => run(stop, host, [...DOWN, `--only=${names.join()}`])));
    left = left.filter(({ name }) => needed.has(name));
  }
}

interface Ran {
  readonly host: string;
  /** It is undefined if the host cannot be reached. */
  readonly code: number | undefined;
  readonly output: string;
  /** Its error. */
  readonly text: string;
}

async function run({ route, by }: FleetStop, host: string, words: readonly string[]): Promise<Ran> {
  const printed = { stdout: '', stderr: '' };
  const onOutput = (stream: 'stdout' | 'stderr', text: string): void => {
    printed[stream] += text;
  };
  try {
    const code = await route.run(host, { words, origin: { by }, onOutput });
    return { host, code, output: printed.stdout, text: printed.stderr.trim().replace(/^reknit: /, '') };
  } catch (error) {
    return { host, code: undefined, output: '', text: messageOf(error) };
  }
}
