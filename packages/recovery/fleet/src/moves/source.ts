// The part of a planned move that belongs to the host that the instance leaves. placement/move-record.ts lists the phases.
import type { Millis } from '@reknit/base';
import { isServing } from '@reknit/health';
import type { Move, MoveRequest } from '../placement/move-record.js';
import { placeKey } from '../placement/place.js';
import type { PlannedStop } from '../serving.js';
import { decisionsOn, forgetDecisions } from './decisions.js';
import { chooseTarget, failuresOf, type Obstacle, servicesOf, whyNotItsTurn, whyNotSource, whyNotTarget } from './plan.js';
import { phaseKeyOf, type Turn } from './turn.js';

/** A target looks and reports once a second. */
const ANSWER_WITHIN_MS: Millis = 10_000;
/** A target that reports may still be running the component's `check`. */
const CHECKED_WITHIN_MS: Millis = 120_000;
/** A transaction takes 128 comparisons. Among more instances than this, two may well move at once. */
const SIBLINGS_MAX = 100;

/** Offers the instance to that host, or to the best one. Returns why it has not. */
export async function offer(turn: Turn, request: MoveRequest, target?: string): Promise<Obstacle | undefined> {
  const { place, subject, fleet, parts } = turn;
  const { host, context, book } = parts;
  const { id, cause, by } = request;
  const to = target ?? chooseTarget(place, request, fleet, servicesOf(fleet));
  if (typeof to !== 'string') return to;
  const mayStopFirst = context.policy(subject).whenCutOff !== 'run' || parts.neighbours().includes(to);
  const takesTurns = mayStopFirst && turn.supervisor.state.kind === 'living';
  const obstacle =
    (cause === 'stop' ? undefined : whyNotSource(subject, host, fleet)) ??
    whyNotTarget(place, to, request, fleet) ??
    (takesTurns ? whyNotItsTurn(place, request, fleet) : undefined);
  if (obstacle !== undefined || place.where.kind !== 'at') return obstacle;
  const failures = failuresOf(place, id);
  const move: Move = { id, cause, by, from: host, to, phase: 'offered', since: place.where.since, failures };
  // Another host may be offering a sibling at this moment.
  const siblings = (takesTurns ? fleet.siblingsOf(subject) : []).map((each) => ({
    key: placeKey(each.subject),
    modRevision: book.get(each.subject)?.modRevision ?? 0,
  }));
  if (
    await turn.write({ move, decisions: decisionsOn(context, subject, host), order: undefined }, siblings.slice(0, SIBLINGS_MAX))
  )
    turn.tell(`moving to ${to}, for a ${cause} by ${by}`);
  return undefined;
}

/** @param hasStopped everything on this host has stopped, so it could not take the instance back */
export async function advanceAsSource(turn: Turn, move: Move, hasStopped: boolean): Promise<void> {
  if (move.phase === 'asked') {
    const obstacle = await offer(turn, move, move.to);
    return obstacle === undefined || obstacle.isPassing === true ? undefined : turn.fail(move, obstacle.text);
  }
  if (move.phase === 'ready') return retire(turn, move);
  if (move.phase === 'starting') return hasStopped || !turn.fleet.hasAgent(move.to) ? finish(turn, move) : undefined;
  const reason = whyAbandoned(turn, move);
  if (reason !== undefined) return turn.fail(move, reason);
  if (move.phase === 'offered') return;
  const isParked = turn.supervisor.state.kind === 'parked';
  if (move.order === 'start-first' && !isParked) return;
  if (!(await stopHere(turn, move))) return;
  const decisions = decisionsOn(turn.parts.context, turn.subject, move.from);
  await (isParked ? finish(turn, move) : turn.placeOn(move.to, { ...move, phase: 'starting' }, { decisions }));
}

function whyAbandoned({ fleet, subject, ageMs, place, parts, memory }: Turn, move: Move): string | undefined {
  const limitMs = fleet.reportOf(subject, move.to) === undefined ? ANSWER_WITHIN_MS : CHECKED_WITHIN_MS;
  if (move.phase === 'offered' && ageMs > limitMs) return `its agent has not answered within ${limitMs / 1000} s`;
  const isUndrained = move.cause === 'drain' && !fleet.drains.has(parts.host);
  const objection = isUndrained ? `${parts.host} is no longer drained` : parts.context.upstreams?.whyNotWithdrawn(subject);
  const mayStay = move.cause !== 'stop' && memory.endingSince === undefined;
  return (mayStay ? objection : undefined) ?? whyNotTarget(place, move.to, move, fleet)?.text;
}

/** The old copy stops only while the new one is reported to serve. Otherwise it takes its place back. */
async function retire(turn: Turn, move: Move): Promise<void> {
  const { fleet, subject, supervisor, memory } = turn;
  const isOnlyCopy = supervisor.state.kind === 'living' && !isServing(fleet.reportOf(subject, move.to));
  if (move.order === 'start-first' && isOnlyCopy && memory.endingSince === undefined)
    return turn.ageMs > ANSWER_WITHIN_MS ? turn.fail(move, 'it is not reported to serve there', move.from) : undefined;
  // Its proxy is left as on any host that does not run it, so that it gets requests if a repair ever brings it back.
  if ((await stopHere(turn, move)) && turn.once('undrain', () => turn.parts.steerTraffic(subject, 'undrain')))
    await finish(turn, move);
}

/** Returns true once it has ended. The guard and a failed drain command fail the move, unless this host stops anyway. */
async function stopHere(turn: Turn, move: Move): Promise<boolean> {
  const reason = `it moves to ${move.to}`;
  if (turn.supervisor.state.kind !== 'living' || turn.memory.endingSince !== undefined) return turn.end(reason);
  const drained = turn.once('drain', () => drainUnlessNeeded(turn, move));
  if (drained === undefined) return false;
  if (move.cause === 'stop') return turn.end(reason);
  const failure = drained.failure ?? turn.once('guard', () => passGuard(turn, move, reason))?.failure;
  if (failure !== undefined) await turn.fail(move, failure, move.order === 'start-first' ? move.from : undefined);
  return false;
}

const stopOf = ({ subject, fleet }: Turn, { order }: Move): PlannedStop => ({
  subject,
  others: order === 'start-first' ? [subject] : fleet.siblingsOf(subject).map((each) => each.subject),
});

const describeNeed = ({ order }: Move, awaited: readonly string[]): string =>
  order === 'start-first' ? 'it fails its probes there' : `no other instance serves; see  reknit why ${awaited[0]}`;

async function drainUnlessNeeded(turn: Turn, move: Move): Promise<string | undefined> {
  const { subject, parts, memory } = turn;
  const cover = move.cause === 'stop' ? undefined : await parts.context.stopGuard.foresee(stopOf(turn, move));
  memory.isCovered = cover?.isCovered === true;
  return cover?.awaited.length ? describeNeed(move, cover.awaited) : await parts.steerTraffic(subject, 'drain');
}

/** It runs beside the turns, one of which may give the move up meanwhile. */
async function passGuard(turn: Turn, move: Move, reason: string): Promise<string | undefined> {
  const { subject, parts, memory } = turn;
  const stop = { ...stopOf(turn, move), isDrained: memory.isCovered === true, heedsProxies: true };
  const objection = await parts.context.stopGuard.pass(stop, () => {
    const place = parts.book.get(subject)?.place;
    if (!parts.context.hasEnded && place !== undefined && phaseKeyOf(place) === memory.key) turn.end(reason);
  });
  return objection && ('awaited' in objection ? describeNeed(move, objection.awaited) : objection.stuckProxy);
}

async function finish(turn: Turn, move: Move): Promise<void> {
  const { subject, fleet, parts } = turn;
  const decisions = decisionsOn(parts.context, subject, parts.host);
  if (!(await turn.placeOn(move.to, { ...move, phase: 'done' }, { decisions }))) return;
  const ofTarget = fleet.restraints.filter(({ host }) => host === move.to);
  forgetDecisions(parts.context, subject, ofTarget);
  turn.tell(`is handed over to ${move.to}`);
}

/** After a failed move the instance may be drained here. */
export async function undrainAfterFailure(turn: Turn, move: Move): Promise<void> {
  const { subject, parts } = turn;
  const outcome = turn.once('undrain', () => parts.steerTraffic(subject, 'undrain'));
  if (outcome === undefined || !(await turn.write({ move: { ...move, order: undefined } })) || outcome.failure === undefined)
    return;
  const text = `${subject} stays on ${parts.host} after a failed move, and may get no requests: ${outcome.failure}`;
  parts.reporter.notify({
    subject,
    key: `undrain/${move.id}`,
    text,
    next: `reknit restart ${parts.context.policy(subject).group}`,
  });
}
