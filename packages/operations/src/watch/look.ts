// One look at the units and containers of this machine: which are broken now, and why. It changes nothing, and connects only to ask for a certificate.

import { means } from '@reknit/base/codes';
import { conditionsOfMachine, type HealthCondition, judgeSubject, type SubjectFacts } from '@reknit/health';
import { componentFor, isIgnoredService, machineSettingsOf } from '@reknit/host/agent';
import type { Examination, RootCause } from '@reknit/model';
import { createOwners, discover, type FoundService, type Lack, type Owner, type Owners, type ServiceState } from '@reknit/owners';
import type { Runtime } from '@reknit/runtime';
import { checkMachine, commandForOutput, examineOwned, factsOfLook, lookAtClients } from '@reknit/services';
import { lacksOf, requireOwner } from './lacks.js';
import { withExpiry } from './look-machine.js';
import { type WatchSettings, watchSection } from './watch-settings.js';

export interface LookedService extends FoundService {
  /** `running` may only mean that it has a process. Only its owner's health check makes it `healthy`. */
  readonly state: 'healthy' | 'running' | 'changing' | 'stopped' | 'failing' | 'down' | 'unknown';
  /** What shows that state, without secrets. */
  readonly reason: string;
  /** What waits for it now. One look cannot tell whether that is in order. */
  readonly waiting?: string | undefined;
  /** The failures at the end of its access log, if they prove no outage. */
  readonly failedRequests?: string | undefined;
  readonly since?: number | undefined;
  readonly rootCause?: RootCause | undefined;
  readonly facts?: Examination['facts'];
  readonly lastWords?: string | undefined;
  /** The owner's command that tells more about one that is broken. */
  readonly next?: string | undefined;
}

export interface Look {
  /** True if no service is failing, down, unknown or left stopped, each owner that should answer does, and `machine` is ok. */
  readonly isWell: boolean;
  readonly services: readonly LookedService[];
  /** The components that are stopped on request, although they are enabled or a watch has seen them. */
  readonly stopped: readonly string[];
  /** The served certificates, the disks in trouble, and the kills for memory. */
  readonly machine: readonly HealthCondition[];
  readonly lacks: readonly Lack[];
  /** The entries of `watch.ignore`. What they name is left out. */
  readonly ignore?: readonly string[] | undefined;
}

export interface LookOptions {
  /** What a watch has found before, which keeps its names. */
  readonly known?: readonly FoundService[];
  readonly watch?: WatchSettings['watch'];
  /** This host's name in its fleet. */
  readonly host?: string | undefined;
}

/** One look cannot ask again later, so it waits longer for Docker than an agent does. systemd gets as long. */
const ANSWER_MS = 30_000;
/** A look may meet a crash loop in the moment in which it runs. */
const LOOP = { restarts: 3, withinMinutes: 5, upMsMax: 30_000 };

const mayBeLooping = ({ phase, restarts, since = 0, timed }: ServiceState): boolean =>
  timed === undefined &&
  restarts >= LOOP.restarts &&
  (phase === 'restarting' || ((phase === 'running' || phase === 'starting') && Date.now() - since < LOOP.upMsMax));

/** The owner's count may span months, so only its records tell a loop from a worker that exits now and then. */
async function describeLoop(owner: Owner, state: ServiceState): Promise<string | undefined> {
  if (!mayBeLooping(state)) return undefined;
  const recent = await owner.restartsSince(state.name, Date.now() - LOOP.withinMinutes * 60_000).catch(() => undefined);
  if (recent === undefined) return `it has just exited, and has been restarted ${state.restarts} times`;
  const count = Math.min(recent, state.restarts);
  return count < LOOP.restarts ? undefined : `it keeps exiting: ${count} restarts in the last ${LOOP.withinMinutes} min`;
}

function isSuspect(state: ServiceState, { processes }: Runtime): boolean {
  const main = state.pid === undefined ? undefined : processes.identify(state.pid);
  const isFrozen = main !== undefined && processes.state(main) === 'stopped';
  return (
    state.phase !== 'running' ||
    state.timed !== undefined ||
    state.health?.status === 'unhealthy' ||
    state.lostNamespace !== undefined ||
    isFrozen ||
    mayBeLooping(state)
  );
}

/** Puts the judge's answer into the documented words of `--json`, which also tell whether there is a process or a health check. */
function wordsFor(facts: SubjectFacts): Pick<LookedService, 'state' | 'reason'> {
  const { state, reason, clients } = judgeSubject(facts).health;
  const text = facts.detail?.text ?? reason?.text ?? 'it has finished';
  if (clients === 'fails-some') return { state: 'failing', reason: text };
  const unprobed = { state: 'running', reason: clients === 'serves' ? 'serving' : 'not probed' } as const;
  if (state === 'running' || state === 'degraded')
    return facts.isProbed ? { state: 'healthy', reason: 'by its own health check' } : unprobed;
  if (means(facts.detail, 'job.runs')) return { state: 'running', reason: text };
  if (state === 'down') return { state: facts.phase === 'living' ? 'failing' : 'down', reason: text };
  return { state: state === 'starting' ? 'changing' : state === 'unknown' ? state : 'stopped', reason: text };
}

export const isBroken = ({ state }: Pick<LookedService, 'state'>): boolean => ['failing', 'down', 'unknown'].includes(state);

/** It closes the owners. @throws OperationError if no owner answers */
export async function lookAtMachine(
  runtime: Runtime,
  { known = [], watch = watchSection(), host }: LookOptions = {},
  owners: Owners = createOwners(process.env, { answerMs: ANSWER_MS }),
): Promise<Look> {
  const found = await discover(owners, known);
  const discovery = { ...found, services: found.services.filter((each) => !isIgnoredService(watch, each, host)) };
  const read = ({ kind, name }: FoundService): Promise<ServiceState | Error> =>
    owners[kind].read(name).catch((error: Error) => error);
  const [lacks, states] = await Promise.all([lacksOf(owners, discovery), Promise.all(discovery.services.map(read))]);
  requireOwner(discovery, lacks);
  const { template, ignore } = watch;
  const looks = await lookAtClients(
    discovery.services.flatMap(({ component: name, kind }, index) => {
      const state = states[index]!;
      return state instanceof Error ? [] : { name, owner: owners[kind], state };
    }),
  );
  const failures = new Map(
    [...looks].flatMap(([name, { evidence }]) =>
      evidence === undefined || evidence.treatment === 'serves' ? [] : [[name, evidence]],
    ),
  );
  const suspects = discovery.services.flatMap((service, index) => {
    const state = states[index]!;
    return state instanceof Error || !(isSuspect(state, runtime) || failures.has(service.component)) ? [] : { service, state };
  });
  const answered = discovery.services.flatMap((service, at) =>
    states[at] instanceof Error ? [] : { service, state: states[at]! },
  );
  const report = await checkMachine(answered, { runtime, owners, settings: machineSettingsOf(watch) });
  const loops = await Promise.all(suspects.map(({ service, state }) => describeLoop(owners[service.kind], state)));
  const symptoms = new Map(
    suspects.flatMap(({ service }, at) => (loops[at] === undefined ? [] : [[service.component, loops[at]]])),
  );
  const findings = await examineOwned(
    suspects.map(({ service }) => componentFor(template, service)),
    { runtime, owners, symptoms, failures },
  );
  const stopped: string[] = [];
  const judged = discovery.services.map((service, index): LookedService => {
    const state = states[index]!;
    if (state instanceof Error) return { ...service, state: 'unknown', reason: state.message };
    const finding = findings.find(({ component }) => component === service.component);
    const { evidence: clients, waiting, failedRequests } = looks.get(service.component) ?? {};
    const facts = { ...factsOfLook(service.component, state, finding, symptoms.get(service.component)), clients };
    const verdict = wordsFor(facts);
    // Nothing tells whether a container that has exited long ago is still wanted.
    const isWanted = service.kind === 'unit' || known.some(({ component }) => component === service.component);
    if (isWanted && judgeSubject(facts).health.state === 'stopped') stopped.push(service.component);
    const details = {
      rootCause: finding?.examination?.rootCause,
      facts: finding?.examination?.facts,
      lastWords: finding?.lastWords,
      next: finding?.report.failure === undefined ? commandForOutput(service, state) : finding.report.next,
    };
    return {
      ...service,
      ...verdict,
      ...(waiting && { waiting }),
      ...(failedRequests && { failedRequests }),
      since: verdict.state === 'failing' ? undefined : (state.timed?.failure?.at ?? state.since),
      ...(isBroken(verdict) && details),
    };
  });
  const services = judged.map((service) => withExpiry(service, report));
  const machine = conditionsOfMachine(report, Date.now());
  const isWell =
    !services.some(isBroken) &&
    stopped.length === 0 &&
    !lacks.some(({ isFault }) => isFault) &&
    machine.every(({ state }) => state === 'ok');
  return { isWell, services, stopped, machine, lacks, ignore };
}
