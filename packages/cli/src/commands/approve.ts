// `reknit approve|reject|ack ID`: an operator's answer to an incident.

import { type Incident, isFailover } from '@reknit/model';
import { askAgent } from '@reknit/operations/cluster';
import { type ApprovalOptions, approvePlan } from '@reknit/operations/orders';
import { describePlan } from '@reknit/repair';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { createTerminal, succeed, terminalFor } from '../output/terminal.js';
import { printingOrder, printOutcome } from './order.js';

export async function approve(id: string, flags: QueryOptions & Pick<ApprovalOptions, 'plan' | 'wait'>): Promise<number> {
  const terminal = terminalFor(flags);
  const result = await approvePlan(id, {
    ...printingOrder(flags, terminal),
    onApproved: ({ plan }) => plan && terminal.line(`  approved: ${describePlan(plan)}`),
  }).finally(terminal.endProgress);
  const { incident, ok } = result;
  if (flags.json === true) jsonDocument<'restart'>({ format: 1, incident });
  else printOutcome(terminal, result, 'repair', isFailover(incident) ? 'has a primary again' : 'is repaired');
  return ok ? EXIT.ok : EXIT.failed;
}

export async function reject(id: string, options: QueryOptions & { readonly reason: string }): Promise<number> {
  const { endpoints, by } = printingOrder(options);
  const incident = await askAgent(endpoints, undefined, (agent) => agent.reject(id, { by, reason: options.reason }));
  const rest = isFailover(incident)
    ? `stays without a primary; to get the plan offered again, run  reknit approve ${incident.id}`
    : 'stays as it is until you repair it';
  return tell(incident, options, `plan rejected: ${incident.subject} ${rest}`);
}

export async function acknowledge(id: string, options: QueryOptions): Promise<number> {
  const { endpoints, by } = printingOrder(options);
  const incident = await askAgent(endpoints, undefined, (agent) => agent.acknowledge(id, by));
  return tell(incident, options, 'acknowledged: no more pages will be sent');
}

function tell(incident: Incident, { json = false }: QueryOptions, text: string): number {
  if (json) jsonDocument<'restart'>({ format: 1, incident });
  else succeed(createTerminal(), `${incident.id}: ${text}`);
  return EXIT.ok;
}
