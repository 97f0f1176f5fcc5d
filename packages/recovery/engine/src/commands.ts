// The commands that take time, one function each. They talk to the driver and the store, and return a result; what it means is the
// supervisor's business. A driver that throws gives a result too.

import { type Millis, messageOf, unreachable } from '@reknit/base';
import { investigate } from '@reknit/diagnosis';
import type { Answer, Check, Diagnosis } from '@reknit/model';
import {
  type ActOutcome,
  type Boot,
  CONTROLLER_KEY,
  type DataLoss,
  encodeIncident,
  isLeftOutByDefault,
  type Order,
  onWallClock,
  sameProcess,
} from '@reknit/model';
import { checksFor, type VerificationOutcome, verify } from '@reknit/repair';
import { type ProcessIdentity, sleep } from '@reknit/runtime';
import { contextFactsOf, groupOf } from './context-facts.js';
import type { HostContext } from './host-context.js';
import { findMajorityRisk } from './majority-risk.js';
import { type Command, discardsData, type Found, type Results } from './supervisor/contract.js';
import type { Supervisor } from './supervisor.js';

const IDENTIFY_TIMEOUT_MS: Millis = 500;
/** A leader or a controller that is being elected is worth waiting for. */
const QUORUM_WITHIN_MS: Millis = 15_000;
const QUORUM_EVERY_MS: Millis = 250;
/** An older order is not begun, because what it rests on may have changed. */
const ORDER_MS: Millis = 60_000;
/** An unknown outcome is asked for so many times, with the same order. */
const ASKS_MAX = 5;
const ASK_EVERY_MS: Millis = 1000;

export interface Task {
  readonly host: HostContext;
  readonly supervisor: Supervisor;
  /** Nobody awaits the result any more, so further work on it is wasted. */
  readonly isCancelled: () => boolean;
  readonly progress: (check: Check, answer: Answer) => void;
}

type Of<Kind extends Command['kind']> = Extract<Command, { readonly kind: Kind }>;

export function carryOut(
  task: Task,
  command: Exclude<Command, Of<'start' | 'wait' | 'await-service' | 'guard'>>,
): Promise<Results[keyof Results]> {
  const { driver, settings, runtime } = task.host;
  const { subject } = task.supervisor;
  const notEnded = (error: unknown): 'still-there' => {
    runtime.log.log('error', `${subject} cannot be stopped: ${messageOf(error)}`, { subject });
    return 'still-there';
  };
  switch (command.kind) {
    case 'stop':
      return stop(task, command.process).catch(notEnded);
    case 'fence':
    case 'evict':
      return driver.fence(subject, command.process, settings.fenceTimeoutMs).catch(notEnded);
    case 'act':
      return act(task, command);
    case 'hook':
      return runHook(task, command);
    case 'search':
      return search(task);
    case 'await-owner':
      return driver.awaitOwner(subject, command.version, command.withinMs).then(() => undefined);
    case 'find':
      return find(task);
    case 'identify':
      return command.for === 'start' ? prepareStart(task) : identify(task);
    case 'investigate':
      return diagnose(task, command);
    case 'epoch':
      return prepareCoordinatedStep(task, command);
    case 'verify':
      return runChecks(task, command);
    case 'foresee':
      return foresee(task, command);
    case 'ask-voters':
      return askVoters(task, command);
    default:
      return unreachable(command);
  }
}

/** An instance that has passed the guard has left its proxies already. Any other leaves them here, and nothing holds it back. */
function stop({ host, supervisor }: Task, process: ProcessIdentity): Promise<Results['stop']> {
  const { subject } = supervisor;
  const signal = (): Promise<Results['stop']> => host.driver.stop(subject, process, host.settings.stopGraceMs);
  const isGone = (): boolean => host.driver.state(process) === 'gone';
  const withdrawal = host.upstreams?.withdraw(subject, process, isGone);
  return withdrawal?.then(() => (isGone() ? 'already-gone' : host.hasEnded ? 'still-there' : signal())) ?? signal();
}

const identify = ({ host, supervisor }: Task): Promise<Boot | undefined> =>
  host.driver.identify(supervisor.subject, IDENTIFY_TIMEOUT_MS).catch(() => undefined);

/** The version of a job is recorded before it starts. The supervisor asks `whyNot` again after this, however long it takes. */
function prepareStart(task: Task): Promise<Boot | undefined> {
  const { subject, state } = task.supervisor;
  if (state.kind !== 'launching' || task.host.policy(subject).oneShot !== true) return identify(task);
  return task.host.jobs.noteStart(subject, state.asker, task.isCancelled).then(() => identify(task));
}

/** Finds a living process, whether an agent that died, an operator or this agent has started it. */
async function find(task: Task): Promise<Found | undefined> {
  const { driver } = task.host;
  const { subject } = task.supervisor;
  const { process, intent } = task.host.recall(subject);
  if (process !== undefined && driver.state(process) !== 'gone') return { process, by: 'engine' };
  const launched = intent === undefined ? undefined : driver.findLaunched(subject, intent.token);
  if (launched !== undefined) return { process: launched, by: 'engine' };
  const observed = driver.observed(subject);
  if (observed !== undefined) return { process: observed, by: 'operator' };
  const boot = await identify(task);
  return boot === undefined ? undefined : { process: boot.process, by: intent === undefined ? 'operator' : 'engine' };
}

async function search(task: Task): Promise<Found | undefined> {
  const { boot } = task.host.recall(task.supervisor.subject);
  const found = await find(task);
  if (found === undefined || boot === undefined || !sameProcess(boot.process, found.process) || task.isCancelled()) return found;
  // A driver may wait for as long as a probe declares, and nobody hears of an agent before all its subjects are looked for.
  const late = sleep(task.host.runtime.clock, IDENTIFY_TIMEOUT_MS).then(() => undefined);
  return (await Promise.race([identify(task), late])) === undefined ? { ...found, silentBoot: boot } : found;
}

function diagnose({ host, supervisor }: Task, { patient, silence }: Of<'investigate'>): Promise<Diagnosis> {
  const { subject, state } = supervisor;
  const { mark, exits } = host.recall(subject);
  const { vitals, votes } = host.peerViews.of(subject);
  // A member suspects only its peers, so its silence about any other subject is no vote.
  const group = groupOf(host, subject);
  return investigate(host.driver, {
    subject,
    at: host.stamp(),
    process: patient.process,
    boot: patient.boot,
    exit: patient.exit,
    silence,
    vitals,
    votes: votes.filter(({ name }) => group.includes(name)),
    observerLateMs: host.detector.ownLateness(host.runtime.clock.now()),
    exits,
    plannedStop: mark !== undefined && host.isPlannedDown(subject) ? { until: mark.until, by: mark.by } : undefined,
    surroundings: contextFactsOf(host, subject, state.kind === 'living' ? state.since : undefined),
  });
}

function runChecks(
  { host, supervisor, isCancelled, progress }: Task,
  { boot, incident }: Of<'verify'>,
): Promise<VerificationOutcome> {
  const { driver, store, settings } = host;
  const { subject } = supervisor;
  const { soakMs = settings.verification.soakMs } = host.policy(subject);
  const mark = `${incident.id}/${incident.change}/${boot.bootId}`;
  return verify(
    host.runtime.clock,
    {
      checks: checksFor(incident.diagnosis?.verdict, driver.checks(subject)),
      context: { store, driver, subject, boot, mark, members: () => host.members(), callTimeoutMs: settings.probeTimeoutMs },
      options: { ...settings.verification, soakMs },
    },
    { cancelled: isCancelled, onReading: progress, onErrant: (subjects, detail) => host.divergence.note(subjects, detail) },
  );
}

const findLoss = ({ host, supervisor }: Task): Promise<DataLoss | undefined> =>
  host.driver.lossWithout(supervisor.subject).catch((error: unknown) => ({
    text: `could lose data, because it is unknown what its peers hold (${messageOf(error)})`,
    next: 'reknit status',
  }));

async function askVoters(task: Task, { order }: Of<'ask-voters'>): Promise<Results['ask-voters']> {
  const { host, supervisor } = task;
  const loss = discardsData(order.kind) ? await findLoss(task) : undefined;
  return loss ?? (supervisor.state.kind === 'living' ? await findMajorityRisk(host, supervisor.subject) : undefined);
}

/** An order to discard the data was checked when it was admitted, or is forced. */
async function prepareCoordinatedStep(task: Task, { move }: Of<'epoch'>): Promise<Results['epoch']> {
  const epoch = await readControllerEpoch(task);
  const isOrdered = discardsData(task.supervisor.incident?.request?.action);
  if (epoch === 'no-quorum' || move.action === 'revoke-lock' || isOrdered) return epoch;
  return (await findLoss(task)) ?? epoch;
}

async function readControllerEpoch({ host: { runtime, store, settings }, isCancelled }: Task): Promise<Results['epoch']> {
  const deadline = runtime.clock.now() + QUORUM_WITHIN_MS;
  while (!isCancelled()) {
    const key = await store.get('_system', CONTROLLER_KEY, { timeoutMs: settings.probeTimeoutMs }).catch(() => undefined);
    if (key !== undefined) return key.createRevision;
    if (runtime.clock.now() >= deadline) break;
    await sleep(runtime.clock, QUORUM_EVERY_MS);
  }
  return 'no-quorum';
}

/** The driver answers the same order without acting twice. */
async function act(task: Task, command: Of<'act'>): Promise<ActOutcome> {
  let outcome = await actOnce(task, command);
  for (let asks = 1; asks < ASKS_MAX && outcome.kind === 'unknown'; asks++) {
    await sleep(task.host.runtime.clock, ASK_EVERY_MS);
    if (task.isCancelled()) break;
    outcome = await actOnce(task, command);
  }
  return outcome;
}

async function actOnce({ host, supervisor }: Task, command: Of<'act'>): Promise<ActOutcome> {
  const { driver, places, runtime } = host;
  const { subject } = supervisor;
  const { action, step, attempt } = command.run;
  const order = orderOf(host, command);
  try {
    if (action === 'relocate' && places.isMovable(subject)) {
      const move = {
        incident: order.incident,
        step,
        attempt,
        ...(command.asker === 'operator' ? { isRequested: true as const } : {}),
      };
      const moved = await places.giveUp(subject, move, onWallClock(supervisor.incident ?? command.incident, host.skewMs()));
      // A quorum has just confirmed the move to this host. The time at which another host began it, by its own clock,
      // does not matter.
      if (moved.kind === 'done' && places.elsewhere(subject) === undefined)
        return await driver.settle(subject, { ...order, expiresAt: runtime.clock.wall() + ORDER_MS });
      const isUnwanted = command.incident.request?.action !== 'replace' && isLeftOutByDefault(host.policy(subject), action);
      if (moved.kind !== 'not-here' || isUnwanted || !driver.actions(subject).has(action)) return moved;
    }
    return await driver.act(subject, action, order);
  } catch (error) {
    return { kind: 'unknown', detail: messageOf(error) };
  }
}

function orderOf(host: HostContext, { run, incident, isRiskKnown }: Of<'act'>): Order {
  const { action, step, attempt, startedAt, epoch, process } = run;
  const { grounds, steps } = incident.plan ?? {};
  const command = steps?.[step]?.command;
  return {
    incident: incident.id,
    step,
    attempt,
    epoch,
    // Drivers and members read the wall clock, so the time that is left is added to it anew for each call.
    expiresAt: host.runtime.clock.wall() + ORDER_MS - Math.abs(host.stamp() - startedAt),
    process,
    ...(action === 'restart' && incident.diagnosis?.facts.silence !== undefined ? { isSilent: true } : {}),
    ...(isRiskKnown && { isRiskKnown }),
    ...(discardsData(incident.request?.action) ? { isRequested: true } : {}),
    ...(grounds === undefined ? {} : { grounds }),
    ...(command === undefined ? {} : { command }),
    ...(action === 'run' || action === 'reload' ? { input: encodeIncident(onWallClock(incident, host.skewMs())) } : {}),
  };
}

async function runHook({ host, supervisor }: Task, { hook, incident }: Of<'hook'>): Promise<Results['hook']> {
  const { subject } = supervisor;
  try {
    const { replication, hooks = [] } = host.driver.policy(subject) ?? {};
    if (hook !== 'before-start' || replication === undefined) return await host.driver.hook(subject, hook, incident);
    const outcome = hooks.includes(hook) ? await host.driver.hook(subject, hook, incident) : { ok: true, detail: '' };
    if (outcome.ok) await host.roles.prepareStart(subject);
    return outcome;
  } catch (error) {
    return { ok: false, detail: messageOf(error) };
  }
}

async function foresee({ host, supervisor }: Task, { action }: Of<'foresee'>): Promise<Results['foresee']> {
  try {
    return await host.driver.foresee(supervisor.subject, action);
  } catch (error) {
    return { kind: 'refused', reason: `its effect could not be determined (${String(error)})` };
  }
}
