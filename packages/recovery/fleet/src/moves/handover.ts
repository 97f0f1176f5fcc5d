// A host that stops hands its programs over in two stages. While they and its member still run, it moves them like a drain. What is left
// when the time is up, or was signalled together with the agent, is passed on after it has stopped.
import { type Millis, toHex } from '@reknit/base';
import { sayKeptFiles } from '@reknit/model';
import { reasonOf, whyNot } from '@reknit/repair';
import { sleep } from '@reknit/runtime';
import { whyNotTake } from '../placement/host-restraint.js';
import type { MoveRequest } from '../placement/move-record.js';
import { activeMove, ownerOf } from '../placement/place.js';
import { decisionsOn } from './decisions.js';
import { failuresOf } from './plan.js';
import { offer } from './source.js';
import { FRONT_STAYS, type MoveStep } from './steps.js';
import type { MoveParts, Turn } from './turn.js';

type Stage = 'running' | 'stopped';

/** The units allow two minutes for the whole stop, and the programs and the member need their part of that. */
const WITHIN_MS: Readonly<Record<Stage, Millis>> = { running: 60_000, stopped: 15_000 };
export const HANDOVER_WITHIN_MS: Millis = WITHIN_MS.running + WITHIN_MS.stopped;
/** This covers an election. When all hosts stop at once, the store does not come back. */
const STORE_SILENT_MS: Millis = 5000;
const LOOK_EVERY_MS: Millis = 100;

export class Handover {
  /** It is undefined until the host stops. */
  stage: Stage | undefined;
  readonly #parts: MoveParts;
  #request: MoveRequest | undefined;
  /** The instances that stay because an operator wants that. Nobody is paged for them. */
  readonly #kept: Set<string> = new Set();
  /** The instances that must not be started elsewhere without an operator, and why. */
  readonly #barred: Map<string, string> = new Map();
  readonly #obstacles: Map<string, string> = new Map();
  #finished: Stage | undefined;
  #roundAt: Millis = 0;
  #isStoreSilent = false;

  constructor(parts: MoveParts) {
    this.#parts = parts;
  }

  /** An agent that starts only to finish a stop calls this first, because the stop overwrites what the journal says. */
  noteInterruptedStop(): void {
    const { context } = this.#parts;
    this.#judgeSubjects();
    for (const subject of context.supervisors.keys()) if (context.recall(subject).process === undefined) this.#kept.add(subject);
    this.stage = 'running';
  }

  /** Makes this host take no more instances, without handing any over. */
  close(): void {
    this.stage ??= 'running';
  }

  /** Never rejects. */
  async beforeStop(by: string): Promise<void> {
    const { context } = this.#parts;
    if (this.#isLast) return this.close();
    if (this.stage === undefined) this.#judgeSubjects();
    this.#request ??= { id: toHex(context.runtime.random.bytes(8)), cause: 'stop', by };
    this.close();
    const isAnnounced = context.driver.subjects.every((subject) => context.isPlannedDown(subject));
    if (!isAnnounced) await this.#awaitStage('running');
  }

  /**
   * If an instance stays, this also waits out the election that the stop of the member may have caused. Otherwise the store could miss
   * that the host has left in order, and the instance would be taken for lost. Never rejects.
   */
  async afterStop(): Promise<void> {
    this.stage = 'stopped';
    if (!this.#isStoreSilent) await this.#awaitStage('stopped');
  }

  /** @param stage that of the round's beginning */
  noteRound(stage: Stage | undefined, isUnfinished: boolean): void {
    this.#roundAt = this.#parts.context.runtime.clock.now();
    this.#finished = isUnfinished || (stage === 'running' && this.#request === undefined) ? undefined : stage;
  }

  /** Returns whether more turns are needed. */
  async offer(turn: Turn): Promise<boolean> {
    const { subject, place, fleet } = turn;
    const { host, context } = this.#parts;
    if (this.#request === undefined || !this.#mayMove(subject)) return false;
    const obstacle = await offer(turn, this.#request);
    if (obstacle === undefined || obstacle.isPassing === true) return true;
    this.#obstacles.set(subject, obstacle.text);
    // An agent that has not stated its availability yet takes an instance only by the controller's order, and so only after its end.
    const hasSilentTarget = place.hosts.some(
      (each) =>
        each !== host &&
        fleet.hasAgent(each) &&
        fleet.availabilityOf(each) === undefined &&
        whyNotTake(place, { host: each, asker: 'controller' }, fleet).length === 0,
    );
    if (!hasSilentTarget || decisionsOn(context, subject, host) !== undefined) return false;
    if (this.stage === 'running') return false;
    const where = { kind: 'given-up', from: host, since: context.stamp() } as const;
    const refused = [host, ...Object.keys(failuresOf(place, this.#request.id))];
    if (turn.end('its host stops')) await turn.write({ where, refused, order: undefined });
    return true;
  }

  /** Returns why an instance that should run has stopped with this host. */
  whyStranded(subject: string): string | undefined {
    const { context, book, host } = this.#parts;
    if (this.#request === undefined || !this.#shouldRun(subject)) return undefined;
    if (!context.places.isMovable(subject)) return 'it may run on no other host';
    const place = book.get(subject)?.place;
    if (place === undefined ? context.recall(subject).isHere !== true : ownerOf(place) !== host) return undefined;
    const unanswered = this.#isStoreSilent ? 'the store did not answer' : 'no other host took it in time';
    return this.#barred.get(subject) ?? this.#obstacles.get(subject) ?? unanswered;
  }

  /** Returns the host that this stop has moved each instance to, and why the others stay. */
  outcomes(): readonly MoveStep[] {
    const { context, book, host: from } = this.#parts;
    return context.driver.subjects.flatMap((subject): readonly MoveStep[] => {
      const detail = this.whyStranded(subject);
      const { move } = book.get(subject)?.place ?? {};
      if (this.#request !== undefined && context.policy(subject).isFront) return [{ subject, from, ...FRONT_STAYS }];
      if (detail !== undefined) return [{ subject, from, state: 'failed', detail }];
      if (move === undefined || move.id !== this.#request?.id || move.phase !== 'done') return [];
      return [{ subject, from, to: move.to, state: 'moved', detail: 'it is handed over' }];
    });
  }

  /** Returns why a stop would not move the instance, whatever the other hosts say. */
  whyStays(subject: string): { readonly text: string; readonly isWanted: boolean } | undefined {
    const { context } = this.#parts;
    const { halt, mark, process } = context.recall(subject);
    const view = { ...this.#parts.agentView(), policy: context.policy(subject) };
    const reasons = whyNot('relocate', { subject, asker: 'controller', view });
    const pause = reasonOf(reasons, 'maintenance');
    if (pause !== undefined) return { text: pause.text, isWanted: true };
    if (context.isPlannedDown(subject)) return { text: `it was stopped by ${mark?.by}`, isWanted: true };
    if (context.places.elsewhere(subject) !== undefined) return undefined;
    if (halt?.isFinished === true) return { text: 'it has finished', isWanted: true };
    const awaitsOperator = process === undefined && halt !== undefined && halt.retries !== true;
    const awaitsApproval = process === undefined && reasonOf(reasons, 'approval') !== undefined;
    const bar = awaitsOperator || awaitsApproval ? 'it is down and waits for an operator' : undefined;
    const files = context.places.filesOf?.(subject);
    const text = (files && sayKeptFiles(subject, files).text) ?? reasonOf(reasons, 'kill-switch', 'observe')?.text ?? bar;
    return text === undefined ? undefined : { text, isWanted: false };
  }

  /** All other hosts are stopping or have stopped, so the fleet does not go on. */
  get #isLast(): boolean {
    return this.#parts.hosts().every(({ isLocal, report }) => isLocal === true || report?.isStopping === true);
  }

  #judgeSubjects(): void {
    for (const subject of this.#parts.context.supervisors.keys()) {
      const reason = this.whyStays(subject);
      if (reason?.isWanted === true) this.#kept.add(subject);
      else if (reason !== undefined) this.#barred.set(subject, reason.text);
    }
  }

  /** Members, replicas and proxies have peers that serve in their place, and what is only observed goes on by itself. */
  #shouldRun(subject: string): boolean {
    const { context } = this.#parts;
    const { oneShot, replication, isOwned, isFront } = context.policy(subject);
    if (isOwned || isFront) return false;
    const hasPeers = context.role(subject).servesStore || (replication?.peers.length ?? 0) > 1;
    return oneShot !== true && !hasPeers && !this.#kept.has(subject) && context.driver.observed(subject) === undefined;
  }

  #mayMove(subject: string): boolean {
    return this.#parts.context.places.isMovable(subject) && this.#shouldRun(subject) && !this.#barred.has(subject);
  }

  async #awaitStage(stage: Stage): Promise<void> {
    const { context, book, host } = this.#parts;
    const { clock } = context.runtime;
    const begunAt = clock.now();
    const isInvolved = (subject: string): boolean => {
      const place = book.get(subject)?.place;
      const move = place && activeMove(place);
      if (move !== undefined) return move.from === host || move.to === host;
      const isWaitedFor = stage === 'stopped' ? context.places.isMovable(subject) : this.#mayMove(subject);
      return isWaitedFor && (place === undefined ? context.recall(subject).isHere === true : ownerOf(place) === host);
    };
    while (this.stage === stage && this.#finished !== stage && !context.hasEnded && context.driver.subjects.some(isInvolved)) {
      this.#isStoreSilent = clock.now() - Math.max(begunAt, this.#roundAt) > STORE_SILENT_MS;
      if (this.#isStoreSilent || this.#isLast || clock.now() - begunAt > WITHIN_MS[stage]) return;
      await sleep(clock, LOOK_EVERY_MS);
    }
  }
}
