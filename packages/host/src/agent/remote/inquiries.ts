// How one agent has another examine an instance.
import { say } from '@reknit/base/codes';
import type { ClockReading } from '@reknit/diagnosis';
import { type Inquiries, LEADS_MAX, type Testimony } from '@reknit/diagnosis/causes';
import type { Engine } from '@reknit/engine';
import * as v from 'valibot';
import { TESTIMONY } from '../../generated/reports.js';
import { AgentError } from '../agent-error.js';
import { text, time } from '../gossip/checks.js';
import type { Gossip } from '../gossip/gossip.js';
import { INQUIRY_MARK } from './channel.js';
import { type Dialler, openLink } from './run-on-host.js';

export const AS_INQUIRY: Pick<Dialler, 'mark' | 'readyWithinMs'> = { mark: INQUIRY_MARK, readyWithinMs: 3000 };

const QUESTION = v.object({
  subject: text,
  agoMs: v.pipe(time, v.minValue(0)),
  caller: v.picklist(['fails', 'waits']),
  about: v.optional(v.picklist(['users', 'changes'])),
});

const ANSWER = v.pipe(
  TESTIMONY,
  v.check(({ leads }) => leads.length <= LEADS_MAX),
);

export async function testify(engine: Engine | undefined, question: unknown, detail: 'full' | 'codes'): Promise<Testimony> {
  if (engine === undefined) throw new AgentError('refused', say('command.still-starting'));
  if (!v.is(QUESTION, question)) throw new AgentError('refused', say('command.unknown'));
  return await engine.testify(question, detail);
}

/** This clock is taken to be off only by as much as it differs from the nearest other one. */
function ownOffsetAmong(clocks: readonly ClockReading[]): number | undefined {
  const [nearest] = clocks.map(({ offsetMs }) => -Math.round(offsetMs)).sort((a, b) => Math.abs(a) - Math.abs(b));
  return nearest;
}

export const inquiriesOver = (dialler: Dialler, gossip: Gossip): Inquiries => ({
  clockOffsetMs: () => ownOffsetAmong(gossip.clocks),
  async ask(host, question) {
    const agent = gossip.members.findLast((each) => (each.host === host || each.name === host) && each.standing !== 'dead');
    if (agent === undefined) throw new AgentError('not-running', 'it is not in the fleet');
    using link = await openLink({ ...dialler, ...AS_INQUIRY }, agent.address);
    return v.parse(ANSWER, await link.client.request('examine', question));
  },
});
