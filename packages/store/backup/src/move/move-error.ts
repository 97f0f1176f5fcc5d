// The errors of a move, and the repetition of reads that fail for a while.
import { backOffMs, printable, utf8Decode } from '@reknit/base';
import { EtcdError } from '@reknit/client';
import { isTransient } from '../follow/calls.js';
import { FollowError } from '../follow/changes.js';
import { type BackupClock, pause } from '../time.js';

export type MoveFault =
  | 'unreachable'
  /** A cluster refuses the credentials or a request. */
  | 'refused'
  /** The source has been compacted, or has become another cluster. */
  | 'source-lost'
  | 'wrong-target'
  | 'source-written'
  | 'bad-directory';

export class MoveError extends Error {
  override readonly name: string = 'MoveError';
  readonly fault: MoveFault;
  readonly problem: string;
  readonly cure: string;
  /** The cluster whose client has failed, if one has. */
  readonly side: Side | undefined;

  constructor(fault: MoveFault, problem: string, cure: string, options?: ErrorOptions & { readonly side?: Side }) {
    super(`${problem}; ${cure}`, options);
    this.fault = fault;
    this.problem = problem;
    this.cure = cure;
    this.side = options?.side;
  }
}

/** The target is not where the move believes it to be, or a write has an unknown outcome. Its history tells what has happened. */
export class Misaligned extends Error {
  override readonly name: string = 'Misaligned';
}

export type Side = 'source' | 'target';

export const BEGIN_AGAIN: string = "stop the target, remove its data and the move's directory, and begin again";

export const showKey = (key: Uint8Array): string => JSON.stringify(printable(utf8Decode(key.subarray(0, 200))));

const USER_FLAG: Readonly<Record<Side, string>> = {
  source: '--from-user in an import, --user in an export',
  target: '--user in an import, --to-user in an export',
};

/** Names the side in an error of a client or a follower. Other errors are returned as they are. */
export function blame(side: Side, cause: unknown): unknown {
  if (!(cause instanceof EtcdError || cause instanceof FollowError)) return cause;
  const reason = cause instanceof FollowError ? cause.reason : isTransient(cause) ? 'unreachable' : cause.reason;
  const lost = side === 'source' ? 'source-lost' : 'wrong-target';
  const fail = (fault: MoveFault, problem: string, cure: string): MoveError =>
    new MoveError(fault, problem, cure, { cause, side });
  switch (reason) {
    case 'unreachable':
      return fail(
        'unreachable',
        `the ${side} does not answer (${cause.message})`,
        'check its endpoints and certificates, and run this again',
      );
    case 'compacted':
      return fail(lost, `the ${side} has compacted revisions that the move still needs`, `pause its compaction, ${BEGIN_AGAIN}`);
    case 'other-cluster':
    case 'other-branch':
      return fail(lost, `the ${side} has been replaced (${cause.message})`, BEGIN_AGAIN);
    default: {
      const cure = cause.message.includes('space exceeded')
        ? 'raise its --quota-backend-bytes or free disk space'
        : /auth|permission|user name/.test(cause.message)
          ? `give the present password, without trailing white space, of a user of the ${side} who has the role root (${USER_FLAG[side]})`
          : 'look at its log and its alarms';
      return fail('refused', `the ${side} refuses (${cause.message})`, `${cure}, and run this again`);
    }
  }
}

/** An election or a restart takes less. */
export const GIVE_UP_AFTER_MS = 60_000;

export const retryPauseMs = (attempt: number): number => backOffMs({ first: 50, max: 2000 }, attempt);

/** Repeats calls that do no harm when they are repeated. Throws a MoveError that names the side. */
export async function ask<Result>(clock: BackupClock, side: Side, calls: (attempt: number) => Promise<Result>): Promise<Result> {
  const giveUpAt = clock.now() + GIVE_UP_AFTER_MS;
  for (let attempt = 0; ; attempt++) {
    try {
      return await calls(attempt);
    } catch (error) {
      if (!isTransient(error) || clock.now() > giveUpAt) throw blame(side, error);
      await pause(clock, retryPauseMs(attempt));
    }
  }
}
