// Sorts the ordinary output of a program by what it says of its work. A worker that fails every job still logs that it starts
// one, so not each line is a success.
import { reportsTrouble } from '../causes/log/error-blocks.js';
import { unpack } from '../causes/log/lines.js';

/**
 * - `done`: it reports finished work.
 * - `idle`: it says that there is no work.
 * - `busy`: it reports the start of work, a retry, or only that the program lives.
 * - `plain`: any other message. It stands for finished work in a program that writes no `done`.
 */
export type WorkLine = 'done' | 'idle' | 'busy' | 'plain';

const HEAD_CHARACTERS = 300;
const IDLE =
  /\b(?:idle|(?:queue|list|inbox|batch) (?:is |was )?empty|empty queue|queue\.Empty|nothing (?:to|new)|(?:no|0) (?:new |more |pending )?(?:jobs?|tasks?|messages?|work|items?|events?)\b|waiting for (?:new |more |a )?(?:job|task|message|work))/i;
const DONE =
  /\b(?:done|ok|succe(?:ss|ed)\w*|completed?|finished|processed|performed|handled|served|sent|delivered|saved|stored|written|committed|acked|synced|took)\b/i;
const BUSY =
  /\b(?:start(?:ed|ing)?|begin\w*|received|got|picked|fetched|claimed|dequeued|processing|performing|running|handling|retry\w*|requeu\w+|attempt|backoff|(?:re)?connect\w*|poll\w*|sleep\w*|waiting)\b/i;
const ALIVE = /\b(?:heartbeat|alive|ping|health\w*|metrics|stats|telemetry)\b/i;
/** A message begins at the margin. What is indented belongs to a stack trace or a dump. */
const MESSAGE = /^[^\s})\]]/;

export const saysIdle = (line: string): boolean => IDLE.test(line.slice(0, HEAD_CHARACTERS));

/** Returns undefined for an error, or a part of one. */
export function kindOfLine(raw: string): WorkLine | undefined {
  if (!MESSAGE.test(raw)) return undefined;
  const line = unpack(raw)[0]?.slice(0, HEAD_CHARACTERS);
  if (line === undefined) return undefined;
  if (IDLE.test(line)) return 'idle';
  if (reportsTrouble(line)) return undefined;
  if (ALIVE.test(line)) return 'busy';
  return DONE.test(line) ? 'done' : BUSY.test(line) ? 'busy' : 'plain';
}
