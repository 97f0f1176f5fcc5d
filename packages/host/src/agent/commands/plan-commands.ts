// The entries of the command table behind `apply`, `scale` and `rollback`.
import * as v from 'valibot';
import type { ChangePlan, PlanRequest } from '../plan/contract.js';
import { planChange } from '../plan/planner.js';
import type { OwnAgent } from '../plan/shares.js';
import { type CommandEntry, type Context, command, query } from './entry.js';
import { CODED, count, flag, integer, list, number, objectOf, oneOf, text, texts } from './fields.js';
import { CHANGE, STEP } from './results.js';

const SAID = { text: text(), ...CODED };

export const PLAN = objectOf<ChangePlan>()({
  revision: integer(),
  returnsTo: v.optional(integer('the revision that a rollback returns to')),
  changes: list(CHANGE),
  settings: list(
    v.object({
      component: text(),
      field: text(),
      from: v.optional(text()),
      to: v.optional(text()),
      hosts: v.optional(texts('Absent if it changes alike on all.')),
    }),
    'The changed settings that cannot hold a secret. A value is absent if the field is not set.',
  ),
  steps: v.optional(list(STEP, 'In their order. Absent if there is nothing to do, or an agent of 0.7.0 orders them.')),
  warnings: list(v.object(SAID)),
  refusals: list(
    v.object({ ...SAID, kind: oneOf(['invalid', 'impossible', 'unconfirmed', 'not-now']) }),
    'Why the change would be refused without --dry-run: a flag is missing (unconfirmed), or the hosts are not ready for it (not-now).',
  ),
});

/** `apply` and `fleet-change` check each share, and can say what is wrong with it. */
const COMPONENTS = list(v.any());
const shares = list(v.looseObject({ host: text(), components: COMPONENTS }));

const input = v.object({
  change: v.variant('kind', [
    v.object({ kind: v.literal('apply'), shares, declared: COMPONENTS, mayMoveData: flag() }),
    v.object({ kind: v.literal('configure'), shares, basedOn: number() }),
    v.object({ kind: v.literal('scale'), name: text(), instances: count() }),
    v.object({ kind: v.literal('rollback'), revision: v.optional(count()) }),
  ]),
  by: v.pipe(text(), v.nonEmpty()),
  fleet: v.optional(flag()),
  confirm: v.optional(texts()),
  yes: v.optional(flag()),
  fingerprint: v.optional(text()),
}) as v.GenericSchema as v.GenericSchema<PlanRequest>;

/** The planner's commands pass the same checks as those from a socket. */
function ownAgent({ config: { dataDir, gossip, roster }, specification: { record }, dispatch }: Context): OwnAgent {
  return {
    config: { dataDir, ...(gossip && { gossip }), ...(roster && { roster }), revision: record.revision, ...record.declaration },
    call: (kind: string, fields: object) => dispatch(JSON.parse(JSON.stringify({ ...fields, kind })), 'action') as Promise<never>,
  };
}

const ENTRY = { input, result: PLAN, callers: ['socket', 'action'] } as const;

export const PLAN_COMMANDS: Record<'plan' | 'change', CommandEntry<PlanRequest, v.GenericSchema<ChangePlan>>> = {
  plan: query({ ...ENTRY, handle: (request, context) => planChange(ownAgent(context), request, 'show') }),
  /** Plans, and begins the rollout unless the plan has a refusal. */
  change: command({ ...ENTRY, handle: (request, context) => planChange(ownAgent(context), request, 'begin') }),
};
