// The outcomes of a probe that gets no answer to its question.
import type { Millis } from '@reknit/base';
import { type Message, type MessageCode, say } from '@reknit/base/codes';
import type { ProbeAnswer } from '@reknit/diagnosis';

const answer = (outcome: ProbeAnswer['outcome'], { text, ...coded }: Message): ProbeAnswer => ({
  outcome,
  detail: text,
  ...coded,
});

export const REFUSED: ProbeAnswer = answer('refused', say('error.connection-refused'));

export const HOST_BLOCKED: ProbeAnswer = answer('bad', say('probe.host-blocked'));
export const SPEAKS_MYSQL: ProbeAnswer = answer('bad', say('probe.speaks-mysql'));

export const timedOut = (code: Extract<MessageCode, `probe.${string}`>, ms: Millis): ProbeAnswer =>
  answer('silent', say(code, { ms }));
