// How a follower answers its leader, in every protocol. An answer that names entries promises that a crash loses neither them nor
// the round in which they were accepted; if the round were lost, an older leader could overwrite them. It therefore leaves with
// the store effect. A heartbeat's sequence promises nothing and is answered at once with what is already durable, so reads do not
// wait for the disk. All messages of a turn share one answer.
import type { NodeId } from '../types.js';
import { type Core, roundIsDurable } from './core.js';

export interface Owing {
  /** The last of the leader's sequences that was answered in this round. */
  answeredSequence: number;
  /** The sequence for the answer that is owed, if one is owed. */
  answerOwed: number | undefined;
}

/** Builds a protocol's answers. */
export interface Answers<State, Message> {
  /** Whether everything that the answer promises, apart from the round, is durable. */
  isDurable(state: State): boolean;
  /** Builds the answer that is true once all held entries are durable. */
  whole(state: State, sequence: number): Message;
  /** Builds the answer that is true now. */
  durablePart(state: State, sequence: number): Message;
}

type Answering<Message> = Owing &
  Pick<Core, 'promises' | 'round'> & {
    readonly outbox: { send(to: NodeId, message: Message): void; sendOnceStored(to: NodeId, message: Message): void };
  };

/**
 * Called at the end of a turn.
 * @param storing whether this turn makes a store effect that can carry a promise
 */
export function answerLeader<Message, State extends Answering<Message>>(
  state: State,
  leader: NodeId,
  storing: 'storing' | 'not-storing',
  answers: Answers<State, Message>,
): void {
  const sequence = state.answerOwed;
  if (sequence === undefined) return;
  const { outbox } = state;
  const durable = roundIsDurable(state);
  if (durable && answers.isDurable(state)) {
    outbox.send(leader, answers.whole(state, sequence));
    return answered(state, sequence);
  }
  if (durable && sequence > state.answeredSequence) {
    outbox.send(leader, answers.durablePart(state, sequence));
    state.answeredSequence = sequence;
  }
  if (storing === 'not-storing') return;
  outbox.sendOnceStored(leader, answers.whole(state, sequence));
  answered(state, sequence);
}

/** @param sequence defaults to the last one answered, for messages of the leader that have none */
export function oweAnswer(state: Owing, sequence: number = state.answeredSequence): void {
  state.answerOwed = Math.max(state.answerOwed ?? 0, sequence);
}

/** Handles a message that carries only a sequence. A repeated sequence is not answered. */
export function noteSequence(state: Owing, sequence: number): void {
  if (sequence > state.answeredSequence) oweAnswer(state, sequence);
}

/** Called when the round changes or its leader is given up. */
export function forgetAnswers(state: Owing): void {
  state.answeredSequence = 0;
  state.answerOwed = undefined;
}

function answered(state: Owing, sequence: number): void {
  state.answeredSequence = Math.max(state.answeredSequence, sequence);
  state.answerOwed = undefined;
}
