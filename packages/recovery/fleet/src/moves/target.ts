// The part of a planned move that belongs to the host that takes the instance. placement/move-record.ts lists the phases.

import type { Millis } from '@reknit/base';
import { textOf } from '@reknit/base/codes';
import { isServing } from '@reknit/health';
import { formatSeconds, withLastWords } from '@reknit/model';
import type { Move } from '../placement/move-record.js';
import { whyNotTarget } from './plan.js';
import type { TaskOutcome, Turn } from './turn.js';

const VERIFY_TIMEOUT_MS: Millis = 5000;
/** A reload takes a moment, and a proxy on a lost host stops counting well before this. */
const LISTED_WITHIN_MS: Millis = 20_000;

export async function advanceAsTarget(turn: Turn, move: Move): Promise<void> {
  const { fleet, subject } = turn;
  const hasSource = fleet.hasAgent(move.from);
  if (move.phase === 'asked' || move.phase === 'offered') {
    if (!hasSource) return turn.fail(move, `the agent of ${move.from} has stopped`);
    return move.phase === 'offered' ? answerOffer(turn, move) : undefined;
  }
  if (move.phase === 'ready') return hasSource ? undefined : void (await turn.write({ move: { ...move, phase: 'done' } }));
  if (move.phase === 'starting' || move.order === 'start-first') return startHere(turn, move);
  // The source's agent has shut down after the end of the process, and before it could pass the place on.
  if (fleet.leftOn(move.from)?.includes(subject) === false) await turn.placeOn(move.to, { ...move, phase: 'starting' });
}

/** Everything that can be known without a start is checked while the instance still serves on the source. */
async function answerOffer(turn: Turn, move: Move): Promise<void> {
  const { subject, parts, place, fleet } = turn;
  const { context, neighbours } = parts;
  const refusal = whyNotTarget(place, move.to, move, fleet)?.text;
  if (refusal !== undefined) return turn.fail(move, refusal);
  const room = turn.once('room', () => context.driver.roomFor(subject));
  const checked = turn.once('check', () => whyNotStartable(turn));
  if (room === undefined || checked === undefined) return;
  // On the same machine it is the instance itself that holds the port.
  const failure = checked.failure ?? (neighbours().includes(move.from) ? undefined : room.failure);
  if (failure !== undefined) return turn.fail(move, failure);
  const mayOverlap = context.policy(subject).whenCutOff === 'run' && room.failure === undefined;
  const order = mayOverlap && place.decisions?.stop === undefined ? 'start-first' : 'stop-first';
  // How it fared here in the past must not keep it from starting.
  context.journal.note({ kind: 'halt', subject, halt: null });
  context.journal.note({ kind: 'sound', at: context.stamp(), subject });
  await turn.write({ move: { ...move, phase: 'accepted', order } });
}

async function whyNotStartable({ subject, parts: { context, missingDependencies } }: Turn): Promise<string | undefined> {
  const [missing] = missingDependencies(subject);
  if (missing !== undefined) return `it depends on ${missing}, which is not up`;
  const obstacle = context.driver.whyNotStartable(subject);
  if (obstacle !== undefined || context.policy(subject).hooks?.includes('check') !== true) return obstacle;
  const { ok, detail } = await context.driver.hook(subject, 'check', undefined);
  return ok ? undefined : `its check command failed: ${detail}`;
}

/** The supervisor starts it, because the record lets it run here. */
async function startHere(turn: Turn, move: Move): Promise<void> {
  const { memory, fleet, subject, parts } = turn;
  memory.hasSeenRollout ||= parts.isChanging();
  const isStoppedHere = move.phase === 'starting' && parts.context.recall(subject).mark?.endsWithAgent === false;
  const outcome = isStoppedHere ? { failure: undefined } : memory.failure === undefined ? verify(turn, move) : memory;
  if (outcome === undefined) return;
  const { failure } = outcome;
  if (failure === undefined) return void (await turn.placeOn(move.to, { ...move, phase: 'ready' }));
  // The rollout may be about to restore a version that starts, and it cannot reach an instance on a stopped host.
  if (move.cause === 'stop' && memory.hasSeenRollout && fleet.availabilityOf(move.to) !== 'stopping')
    return void (await turn.placeOn(move.to, { ...move, phase: 'done' }));
  memory.failure = failure;
  // Without a source it stays here, and is repaired like any other instance.
  if (move.phase !== 'starting' || !fleet.hasAgent(move.from)) return turn.fail(move, failure);
  if (turn.end(`it goes back to ${move.from}`)) await turn.fail(move, failure, move.from);
}

/** Returns undefined until it has failed, or has passed its probes and its soak. */
function verify(turn: Turn, move: Move): TaskOutcome | undefined {
  const { subject, supervisor, memory, fleet, parts } = turn;
  const { driver, settings } = parts.context;
  const { startWithinMs = settings.readyTimeoutMs } = parts.context.policy(subject);
  const report = fleet.reportOf(subject, move.to);
  const detail = report?.problem?.text ?? 'it is not ready';
  if (fleet.availabilityOf(move.to) === 'stopping') return { failure: `host ${move.to} is stopping` };
  if (supervisor.restarts > memory.restarts || ['waiting', 'halted', 'finished'].includes(supervisor.state.kind))
    return { failure: supervisor.refusal ?? textOf(withLastWords('it has exited', driver.lastWords(subject))) };
  if (isServing(report)) return verifyServing(turn, move);
  if (memory.servingSince !== undefined) return { failure: detail };
  return turn.ageMs > startWithinMs ? { failure: `after ${formatSeconds(startWithinMs)}: ${detail}` } : undefined;
}

function verifyServing(turn: Turn, move: Move): TaskOutcome | undefined {
  const { subject, memory, fleet, parts, now } = turn;
  const { driver, settings } = parts.context;
  const { soakMs = settings.verification.soakMs } = parts.context.policy(subject);
  const undrained = turn.once('undrain', () => parts.steerTraffic(subject, 'undrain'));
  if (undrained === undefined || undrained.failure !== undefined) return undrained;
  memory.servingSince ??= now;
  // The pause matters only if another process of the component stops next.
  const pauseMs = move.order === 'start-first' || fleet.siblingsOf(subject).length > 0 ? parts.pauseMsOf(subject) : 0;
  if (now - memory.servingSince < Math.max(soakMs, pauseMs)) return undefined;
  const unlisted = parts.context.upstreams?.whyUnlisted(subject);
  // A proxy that cannot reload is a reason to go back only while the old process can go on serving it.
  const mayGoBack = move.order === 'start-first' && move.cause !== 'stop';
  if (unlisted?.isFailing === false && now - memory.servingSince < soakMs + LISTED_WITHIN_MS) return undefined;
  if (unlisted !== undefined && mayGoBack) return { failure: `it is not in every proxy: ${unlisted.text}` };
  return turn.once('verify', async () => {
    const answer = await driver.verify(subject, VERIFY_TIMEOUT_MS);
    return answer.kind === 'good' ? undefined : answer.detail;
  });
}
