// Starts, stops and lists the runs of a job, on whichever hosts of the fleet have it.
import { type AgentConnection, AgentError } from '@reknit/host/agent';
import type { Run, ScheduledRun } from '@reknit/model';
import { invalidError, OperationError, unreachableError } from '../../common/operation-error.js';
import { askAgent } from '../agent/agent-request.js';
import { type AgentAddress, agentAt, siteOf } from '../agent/site.js';
import type { ClusterChoice } from '../deployment/find-cluster.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { addressOn, hostsIn, routeOf } from './fleet-commands.js';

export type ListedRun = Run & { readonly host: string };

export interface RunList {
  /** The newest comes first. */
  readonly runs: readonly ListedRun[];
  /** The hosts of the job whose runs are missing, because they do not answer or take no commands. */
  readonly missingHosts: readonly string[];
}

interface JobHost {
  readonly name: string;
  /** This is undefined if the host takes no commands from this one. */
  readonly address: AgentAddress | undefined;
  readonly isRunning: boolean;
}

/** The host that is asked comes first. @throws OperationError unless a host has this job */
async function hostsOf(cluster: ClusterChoice, job: string): Promise<readonly JobHost[]> {
  const site = siteOf(cluster);
  const hosts = (await askAgent(cluster, undefined, (agent) => agent.status({ withEvidence: true }))).evidence?.hosts ?? [];
  const isJobOf = ({ report }: (typeof hosts)[number]): boolean =>
    [report?.schedules, report?.subjects.filter(({ isJob }) => isJob)].some((all) =>
      all?.some(({ component }) => component === job),
    );
  const found = hosts.filter(isJobOf).filter(({ isLocal }) => isLocal || typeof site === 'string');
  if (found.length === 0) {
    const names = hosts.flatMap(({ report }) => [
      ...(report?.schedules ?? []),
      ...(report?.subjects.filter(({ isJob }) => isJob) ?? []),
    ]);
    const known = [...new Set(names.map(({ component }) => component))];
    const what = hostsIn(hosts, job).length > 0 ? `${job} is no job here` : `there is no job "${job}"`;
    throw invalidError(what, known.length > 0 ? `there are ${known.join(', ')}` : 'declare one with  schedule:  in reknit.yaml');
  }
  const reachesOthers = typeof site === 'string' && readAgentConfig(site)?.gossip?.remoteCommands === true;
  const route = reachesOthers ? await routeOf(site, { fleet: true }) : undefined;
  return found
    .toSorted((left, right) => Number(right.isLocal === true) - Number(left.isLocal === true))
    .map(({ name, isLocal, report }) => ({
      name,
      address: isLocal ? site : route && addressOn(route, name),
      isRunning: report?.schedules?.some(({ component, running }) => component === job && running?.host === name) === true,
    }));
}

/** @throws OperationError */
async function ask<Answer>(host: JobHost, job: string, request: (agent: AgentConnection) => Promise<Answer>): Promise<Answer> {
  if (host.address === undefined)
    throw invalidError(`${job} is on host ${host.name}`, 'type the command there, or set  fleet.remoteCommands: true');
  using agent = await agentAt(host.address);
  if (agent === undefined) throw unreachableError(`host ${host.name} does not answer`, `see  reknit why host/${host.name}`);
  return await request(agent).catch((error: unknown) => {
    if (!(error instanceof AgentError)) throw error;
    const code = error.code === 'refused' ? 'failed' : 'unreachable';
    throw new OperationError(error.message, `see  reknit job runs ${job}`, code, { cause: error });
  });
}

interface RunOptions {
  readonly by: string;
  readonly force: boolean;
  /** Without it the result is the run as it begins. */
  readonly waits: boolean;
  readonly onStarted?: (run: ScheduledRun) => void;
}

/** Starts a run of a scheduled job, here if this host may run it. @throws OperationError */
export async function runJob(
  cluster: ClusterChoice,
  job: string,
  { by, force, waits, onStarted }: RunOptions,
): Promise<ListedRun> {
  const [host] = await hostsOf(cluster, job);
  return await ask(host!, job, async (agent) => {
    const started = await agent.call('run', { component: job, by, force });
    onStarted?.(started);
    for (;;) {
      const runs = await agent.call('runs', { component: job, awaits: waits ? started.id : undefined });
      const run = runs.find(({ id }) => id === started.id);
      if (run === undefined)
        throw new OperationError(`${job} has lost the record of run ${started.id}`, `see  reknit logs ${job}`);
      if (!waits || run.outcome !== undefined) return { ...run, host: started.host };
    }
  });
}

/** Stops the run of a scheduled job that is under way. @throws OperationError */
export async function stopJob(cluster: ClusterChoice, job: string, by: string): Promise<ListedRun> {
  const hosts = await hostsOf(cluster, job);
  return await ask(hosts.find(({ isRunning }) => isRunning) ?? hosts[0]!, job, async (agent) => {
    const stopped = await agent.call('stop-run', { component: job, by });
    const run = (await agent.call('runs', { component: job })).find(({ id }) => id === stopped.id)!;
    return { ...run, host: stopped.host };
  });
}

/** @throws OperationError */
export async function listRuns(cluster: ClusterChoice, job: string): Promise<RunList> {
  const hosts = await hostsOf(cluster, job);
  const lists = await Promise.all(
    hosts.map((host) => ask(host, job, (agent) => agent.call('runs', { component: job })).catch(() => undefined)),
  );
  const all = hosts.flatMap(({ name }, at) => lists[at]?.map((run) => ({ run, teller: name })) ?? []);
  // The host that has given up a run lists it too, but the run's own host knows better.
  const runs = all
    .filter(({ run }) => run.host === undefined || !all.some((each) => each.run.id === run.id && each.teller === run.host))
    .map(({ run, teller }) => ({ ...run, host: run.host ?? teller }))
    .sort((left, right) => right.startedAt - left.startedAt);
  return { runs, missingHosts: hosts.filter((_, at) => lists[at] === undefined).map(({ name }) => name) };
}
