// The agent's end of an authenticated connection: it answers commands, and sends events to a subscriber.
import { withCode } from '@reknit/base/codes';
import { detailOf } from '../agent-error.js';
import type { FromAgent } from '../control-protocol.js';
import type { EventLog } from '../event-log.js';
import type { Caller, Connection, Dispatch } from './entry.js';
import type { Command } from './table.js';

export interface CommandTarget {
  readonly dispatch: Dispatch;
  readonly events: Pick<EventLog, 'follow'>;
}

export interface CommandSession {
  /** Never rejects. */
  answer(id: number, command: unknown): Promise<void>;
  end(): void;
}

export function openSession(
  { dispatch, events }: CommandTarget,
  caller: Caller,
  send: (message: FromAgent) => void,
  runTask?: Connection['runTask'],
): CommandSession {
  let isOpen = true;
  let unfollow: (() => void) | undefined;
  return {
    async answer(id, command) {
      try {
        send({ id, result: await dispatch(command, caller, { runTask, isSubscribed: unfollow !== undefined }) });
      } catch (error) {
        const { text, ...coded } = withCode(detailOf(error), 'command.refused');
        return send({ id, error: text, ...coded });
      }
      const accepted = command as Command | null;
      if (accepted?.kind !== 'subscribe' || !isOpen) return;
      unfollow?.();
      unfollow = events.follow(accepted.after, (event) => send({ event }));
    },
    end() {
      isOpen = false;
      unfollow?.();
    },
  };
}
