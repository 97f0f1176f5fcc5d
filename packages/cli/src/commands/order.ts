// `reknit restart`, `reload`, `repair` and `recreate`: they print the incident of an order, and what came of it.

import { databaseWarnings, isComponentAt, type OrderKind, siteOf } from '@reknit/operations/cluster';
import { formatElapsed, OperationError } from '@reknit/operations/common';
import { describeMissingReplicas } from '@reknit/operations/keyspaces';
import { giveOrder, type OrderOptions, subjectsOfOrder } from '@reknit/operations/orders';
import { type Incident, isClosed } from '@reknit/recovery';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { note, printEvent } from '../output/events.js';
import { jsonDocument } from '../output/json.js';
import { type Terminal, terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';
import { restart } from './apply.js';

export type OrderFlags = QueryOptions & Pick<OrderOptions, 'force' | 'wait'> & { readonly forAllFrom?: string };

const DONE = { repair: 'has been rebuilt from its peers', replace: 'is replaced', reload: 'is reloaded' } as const;

/** Returns the options of an order that prints its events. */
export const printingOrder = (flags: OrderFlags): OrderOptions => ({
  ...flags,
  endpoints: flags.remote ?? flags.endpoints,
  by: userName(flags),
  onEvent: (event) => printEvent(terminalFor(flags), event),
});

export async function order(kind: OrderKind, target: string, flags: OrderFlags): Promise<number> {
  if (flags.forAllFrom !== undefined) return await restart(target, flags);
  const site = siteOf(flags.remote ?? flags.endpoints);
  const isComponent = isComponentAt(site, target);
  if (isComponent && flags.force === true)
    throw new OperationError('--force works on one instance at a time', `name one, such as ${target}-1`, 'invalid');
  if (isComponent && kind === 'restart')
    return await restart(target, typeof site === 'string' ? { ...flags, data: site } : flags);
  if (isComponent && flags.wait === false)
    throw new OperationError('--no-wait works on one instance at a time', `name one, such as ${target}-1`, 'invalid');
  return await orderEach(kind, target, isComponent, flags);
}

async function orderEach(kind: OrderKind, target: string, isComponent: boolean, flags: OrderFlags): Promise<number> {
  const [terminal, options] = [terminalFor(flags), printingOrder(flags)];
  const restarted = kind === 'restart' ? [target] : [];
  for (const text of await databaseWarnings(siteOf(options.endpoints), restarted, flags.force ? 'warn' : 'refuse', restarted))
    note(terminal, text);
  const incidents: Incident[] = [];
  try {
    for (const subject of await subjectsOfOrder(target, options.endpoints)) {
      const { incident, ok, unfulfilled } = await giveOrder(kind, subject, options);
      incidents.push(incident);
      if (unfulfilled !== undefined)
        throw new OperationError(`${subject}: ${unfulfilled}`, `see  reknit incident ${incident.id}`);
      if (kind === 'restart') printRestart(terminal, incident);
      else printOutcome(terminal, incident, DONE[kind]);
      if (!ok) return EXIT.failed;
    }
    const missing = kind === 'repair' ? await describeMissingReplicas(flags) : undefined;
    if (missing !== undefined) note(terminal, missing);
    return EXIT.ok;
  } finally {
    const incident = incidents.at(-1);
    if (flags.json === true && incident !== undefined)
      jsonDocument<'restart'>({ format: 1, incident, ...(isComponent && { incidents }) });
  }
}

function printRestart({ line, paint }: Terminal, incident: Incident): void {
  const { subject, id, phase, moments, request } = incident;
  const follow = `reknit incident ${id}`;
  const age = formatElapsed(phase.at - moments.onset);
  // An order for a subject that has failed continues the incident of that failure.
  const took = request === undefined ? `${age} after it failed` : `in ${age}`;
  if (phase.kind === 'resolved')
    return line(`  ${paint.green('✔')} ${subject} is restarted (pid ${phase.boot.process.pid}) and verified, ${took}`);
  if (!isClosed(incident)) return line(`  ${subject} is being restarted: follow it with  ${follow}`);
  const reason = 'reason' in phase ? `: ${phase.reason}` : '';
  line(`  ${paint.red('✗')} the restart of ${subject} ended as ${phase.kind}${reason}; see  ${follow}`);
}

/** @param done describes the subject once the incident is resolved */
export function printOutcome({ line, paint }: Terminal, incident: Incident, done: string): void {
  const { subject, id, phase, moments } = incident;
  const follow = `reknit incident ${id}`;
  if (phase.kind === 'resolved')
    return line(`  ${paint.green('✔')} ${subject} ${done}, verified, after ${formatElapsed(phase.at - moments.onset)}`);
  if (!isClosed(incident)) return line(`  ${subject}: ${phase.kind}; follow it with  ${follow}`);
  const reason = 'reason' in phase ? `: ${phase.reason}` : '';
  line(`  ${paint.red('✗')} ${subject}: ${phase.kind}${reason}; see  ${follow}`);
}
