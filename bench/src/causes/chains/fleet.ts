// Runs several scenarios at once in a fleet of three hosts, each with a network namespace and a real agent.
import { execFile, execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { CauseFacts } from '@reknit/diagnosis/causes';
import { deriveConditions, type HealthCondition } from '@reknit/health';
import { connectAgent } from '@reknit/host/agent';
import type { HumanPage, Incident, RootCause } from '@reknit/model';
import { type Baseline, newErrorsIn, readLogs } from '../base-check.js';
import { servicesInFront } from './in-front.js';
import type { Recorded } from './replay.js';
import { HOSTS, type Host, type Scenario } from './scenario.js';
import { symptomOf } from './score.js';
import { Site } from './site.js';

export interface Outcome {
  /** What `status` said of the first service from the alarm on. It is empty if the fault had no effect. */
  readonly answers: readonly { readonly afterMs: number; readonly cause?: RootCause | undefined }[];
  readonly pages: readonly HumanPage[];
  readonly recorded: readonly Recorded[];
  readonly baseline: Baseline;
  /** The sound instances in front of the root that Reknit has restarted, once for each step of a repair that has ended one. */
  readonly restartedInFront: readonly string[];
}

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url));
const START_MS_MAX = 150_000;
const HEALTHY_MS = 12_000;
const WATCH_MS = 50_000;
const POLL_MS = 2000;
const LOOK_EVERY_MS = 1000;
const USUAL_LINES = 1000;
const ENDING: readonly string[] = ['fence', 'stop', 'restart', 'relocate'];

const NETWORK = `mount -t tmpfs tmpfs /run
ip link add fleet type bridge; ip address add 10.77.0.254/24 dev fleet; ip link set fleet up
${Object.entries(HOSTS)
  .map(
    ([
      host,
      address,
    ]) => `ip netns add ${host}; ip link add to-${host} type veth peer name eth0 netns ${host}; ip link set to-${host} master fleet up
ip -n ${host} address add ${address}/24 dev eth0; ip -n ${host} link set eth0 up; ip -n ${host} link set lo up; : > facts-${host}.jsonl`,
  )
  .join('\n')}
echo +0 > clock; : > pages.jsonl`;

const readLines = <Line>(file: string): readonly Line[] =>
  readFileSync(file, 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));

/** A change that involves only host a needs no other agent. */
function hostsOf(sites: readonly Site[]): readonly Host[] {
  const isLocal = ({ scenario: { change, services } }: Site): boolean =>
    change !== undefined && Object.values(services).every(({ on }) => on.every((host) => host === 'a'));
  return sites.every(isLocal) ? ['a'] : ['a', 'b', 'c'];
}

async function declare(sites: readonly Site[], directory: string, remoteCommands: boolean): Promise<void> {
  const components = {};
  for (const site of sites) Object.assign(components, await site.prepare());
  // Healthy neighbours keep the faults from looking like one failure of a host.
  for (const host of hostsOf(sites))
    Object.assign(components, {
      [`idle-${host}`]: {
        driver: 'process',
        command: 'sleep 3600',
        instances: sites.length + 1,
        hosts: [host],
        whenCutOff: 'run',
      },
    });
  const hosts = Object.fromEntries(hostsOf(sites).map((host) => [host, `${HOSTS[host]}:7400`]));
  const fleet = { name: 'bench', hosts, secret: 'secret', insecure: true, remoteCommands };
  const pages = [{ command: ['sh', '-c', `printf '%s\\n' "$(cat)" >> ${directory}/pages.jsonl`] }];
  writeFileSync('secret', randomBytes(32), { mode: 0o600 });
  writeFileSync('reknit.yaml', JSON.stringify({ fleet, cluster: { nodes: 1 }, pages, components }));
}

export async function runFleet(
  scenarios: readonly Scenario[],
  directory: string,
  { restricted, older }: { readonly restricted?: boolean; readonly older?: string },
): Promise<readonly Outcome[]> {
  const fakeClock = {
    LD_PRELOAD: '/usr/$LIB/faketime/libfaketimeMT.so.1',
    FAKETIME_TIMESTAMP_FILE: join(directory, 'clock'),
    FAKETIME_CACHE_DURATION: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
  };
  const reknit = (host: string, ...args: string[]): Promise<{ stdout: string; stderr: string; code?: number }> => {
    const own = { REKNIT_RECORD_FACTS: join(directory, `facts-${host}.jsonl`), ...(scenarios[0]?.clockOf === host && fakeClock) };
    const env = { PATH: process.env.PATH, HOME: directory, NODE_PATH: join(ROOT, 'node_modules'), ...own };
    const command = [
      process.execPath,
      join((host === 'c' && older) || ROOT, 'packages/cli/dist/main.js'),
      ...args,
      '--data',
      `host-${host}`,
    ];
    return promisify(execFile)('nsenter', [`--net=/run/netns/${host}`, ...command], {
      env,
      maxBuffer: 2 ** 26,
      timeout: START_MS_MAX,
      killSignal: 'SIGKILL',
    }).catch((error) => error);
  };
  execFileSync('sh', ['-ec', NETWORK]);
  const sites = scenarios.map((scenario, index) => new Site(scenario, index, directory));
  await declare(sites, directory, !restricted);
  const deadline = Date.now() + START_MS_MAX;
  const ups = await Promise.all(hostsOf(sites).map((host) => reknit(host, 'up', '-d', '-f', 'reknit.yaml', '--host', host)));
  for (let status = await reknit('a', 'status'); status.code !== undefined; status = await reknit('a', 'status')) {
    if (Date.now() > deadline || ups.every(({ code }) => code !== undefined))
      throw new Error(
        `the fleet is not healthy before its faults:\n${[...ups, status].map((each) => each.stdout + each.stderr).join('\n')}`,
      );
    await sleep(POLL_MS);
  }
  await Promise.all(sites.map((site) => site.shell(site.scenario.warm)));
  setInterval(() => sites.forEach(sendRequest), 1000);
  await sleep(HEALTHY_MS);
  for (const file of ['pages', ...Object.keys(HOSTS).map((host) => `facts-${host}`)]) writeFileSync(`${file}.jsonl`, '');
  const usual = scenarios.map((scenario) => endsOf(scenario).map((component) => readLogs(directory, component, USUAL_LINES)));
  const injectedAt = Date.now();
  await Promise.all(sites.map((site) => site.shell(site.scenario.inject)));
  const looks: Look[] = [];
  // On a busy machine one run of the command can take longer than the whole limit, so this asks the agent as it does.
  const agent = await connectAgent(join(directory, 'host-a'));
  for (const end = Date.now() + WATCH_MS; Date.now() < end; await sleep(LOOK_EVERY_MS)) {
    const { evidence } = await agent.status({ withEvidence: true });
    looks.push({ conditions: deriveConditions(evidence!), at: Date.now() });
  }
  agent.close();
  const incidents = (await Promise.all(hostsOf(sites).map((host) => incidentsOn(join(directory, `host-${host}`))))).flat();
  writeFileSync('why.txt', (await reknit('a', 'why')).stdout);
  return scenarios.map((scenario, at) => {
    const errors = endsOf(scenario).map((component, end) => newErrorsIn(readLogs(directory, component), usual[at]![end]!));
    return {
      ...outcomeOf(scenario, looks),
      baseline: { errors, hasChange: scenario.change !== undefined },
      restartedInFront: restartsInFront(scenario, incidents, injectedAt),
    };
  });
}

/** A lost host has none. */
async function incidentsOn(data: string): Promise<readonly Incident[]> {
  const agent = await connectAgent(data).catch(() => undefined);
  return (await agent?.incidents().finally(() => agent.close())) ?? [];
}

/** An ordered restart, and the start after an exit, end no living process by Reknit's choice. */
function restartsInFront(scenario: Scenario, incidents: readonly Incident[], since: number): readonly string[] {
  const components = servicesInFront(scenario).map((service) => `${scenario.name}-${service}`);
  return incidents
    .filter(({ subject, request }) => request === undefined && components.includes(subject.replace(/-\d+$/, '')))
    .flatMap(({ subject, runs }) =>
      runs.flatMap(({ action, process, startedAt }) => (ENDING.includes(action) && process && startedAt >= since ? subject : [])),
    );
}

/** A person would read the logs of the failing program and of the root. */
const endsOf = (scenario: Scenario): readonly string[] => [
  ...new Set([symptomOf(scenario), `${scenario.name}-${scenario.root}`]),
];

function sendRequest(site: Site): void {
  const url = site.fill(`http://%${Object.keys(site.scenario.services)[0]}%/work`);
  get(url, { agent: false, signal: AbortSignal.timeout(3000) }, (answer) => answer.resume()).on('error', () => undefined);
}

interface Look {
  readonly at: number;
  readonly conditions: readonly HealthCondition[];
}

function outcomeOf({ name, services }: Scenario, looks: readonly Look[]): Omit<Outcome, 'baseline' | 'restartedInFront'> {
  const ids = Object.keys(services).map((service) => `component/${name}-${service}`);
  const unwell = looks.flatMap(({ at, conditions }) =>
    conditions.filter(({ id, state }) => id === ids[0] && state !== 'ok').map(({ rootCause }) => ({ at, rootCause })),
  );
  const recorded = Object.keys(HOSTS).flatMap((host) =>
    readLines<CauseFacts>(`facts-${host}.jsonl`).map((facts) => ({ host, component: facts.subject.replace(/-\d+$/, ''), facts })),
  );
  return {
    answers: unwell.map(({ at, rootCause: cause }) => ({ afterMs: at - unwell[0]!.at, cause })),
    pages: readLines<HumanPage>('pages.jsonl').filter(
      ({ resolved, conditions }) => !resolved && conditions?.some((id) => ids.includes(id)),
    ),
    recorded: recorded.filter(({ component }) => ids.includes(`component/${component}`)),
  };
}
