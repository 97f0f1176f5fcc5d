// Three supervised programs, of which n1 calls n2, and n2 calls n3.

import type { CallSigns, Examination, Policy, RootCause, Signs } from '@reknit/model';
import { LEAK, site } from './examined-programs.js';

export const BUG: RootCause = { ...LEAK, name: 'new-error', summary: 'a new error: TypeError', confidence: 'likely' };

export interface Options {
  readonly policies?: Readonly<Record<string, Partial<Policy>>>;
  /** Without it nothing in n1 points to n2. */
  readonly sign?: CallSigns['sign'];
}

/** The probe of n1 fails from now on. Nothing is cured by a restart, unless the test says so. */
export async function chain({ policies = {}, sign }: Options) {
  const made = await site({
    restartCures: false,
    probeEveryMs: 1000,
    callees: { n1: 'n2', n2: 'n3' },
    policy: (subject) => policies[subject] ?? {},
  });
  await made.pass(30);
  const { clock } = made.world;
  const wellUntil = clock.wall();
  /** What the examinations find beside their defaults. */
  const shown = {
    calls: { n1: { sign } } as Record<string, Partial<CallSigns & { address: string }>>,
    signs: {} as Record<string, Partial<Signs>>,
    rest: {} as Record<string, Partial<Examination>>,
  };
  for (const subject of ['n1', 'n2', 'n3'])
    made.more.set(subject, () => {
      const { signs, calls } = made.outlookOf(subject);
      const causeSeenMs = made.causes.has(subject) ? 0 : undefined;
      return {
        outlook: {
          signs: { ...signs, causeSeenMs, troubleMs: clock.wall() - wellUntil, ...shown.signs[subject] },
          calls: calls.map((call) => ({ ...call, sign: undefined, ...shown.calls[subject] })),
          words: [],
        },
        ...(made.ill.has(subject) && { answersBadly: true }),
        ...shown.rest[subject],
      };
    });
  const statusOf = (subject: string) => made.agent.engine.status().subjects.find((each) => each.subject === subject)!;
  made.fail('n1');
  return {
    ...made,
    ...shown,
    heldBy: (subject: string) => statusOf(subject).coded?.heldBy?.map(({ code }) => code) ?? [],
    restartsOf: (subject: string) => made.restarted().filter((each) => each === subject).length,
    approve(subject: string) {
      const { id, phase } = made.agent.engine.incident(statusOf(subject).incident!)!;
      return made.agent.engine.approve(id, { by: 'Ada', fingerprint: phase.fingerprint });
    },
    curedByRestartOf(subject: string) {
      made.world.onStart = (started) => {
        if (started !== subject) return;
        made.ill.clear();
        made.causes.clear();
      };
    },
  };
}
