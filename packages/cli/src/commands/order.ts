// `reknit restart`, `reload`, `repair` and `recreate`: they print the incident of an order, and what came of it.

import { directoryOfComponent } from '@reknit/operations/apply';
import { databaseWarnings, findCluster, type OrderKind } from '@reknit/operations/cluster';
import { formatElapsed, OperationError } from '@reknit/operations/common';
import { describeMissingReplicas } from '@reknit/operations/keyspaces';
import { giveOrder, type OrderOptions, subjectsOfOrder } from '@reknit/operations/orders';
import { type EngineEvent, type Incident, isClosed } from '@reknit/recovery';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { note, printEvent } from '../output/events.js';
import { jsonDocument } from '../output/json.js';
import { type Terminal, terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';
import { restart } from './apply.js';

export type OrderFlags = QueryOptions & Pick<OrderOptions, 'force' | 'wait'>;

const DONE = { repair: 'has been rebuilt from its peers', replace: 'is replaced', reload: 'is reloaded' } as const;

export async function order(kind: OrderKind, target: string, flags: OrderFlags): Promise<number> {
  const dataDir = directoryOfComponent(target, flags.endpoints);
  if (dataDir !== undefined && flags.force === true)
    throw new OperationError('--force works on one instance at a time', `name one, such as ${target}-1`, 'invalid');
  if (dataDir !== undefined && kind === 'restart') return await restart(dataDir, target, flags);
  if (dataDir !== undefined && flags.wait === false)
    throw new OperationError('--no-wait works on one instance at a time', `name one, such as ${target}-1`, 'invalid');
  const terminal = terminalFor(flags);
  const options = { ...flags, by: userName(), onEvent: (event: EngineEvent) => printEvent(terminal, event) };
  if (kind === 'restart') await warnOfLosses(terminal, target, flags);
  const incidents: Incident[] = [];
  try {
    for (const subject of await subjectsOfOrder(target, flags.endpoints)) {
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
      jsonDocument<'restart'>({ format: 1, incident, ...(dataDir && { incidents }) });
  }
}

async function warnOfLosses(terminal: Terminal, target: string, { endpoints, force }: OrderFlags): Promise<void> {
  const { dataDir } = findCluster(endpoints);
  for (const text of await databaseWarnings(dataDir, [target], force === true ? 'warn' : 'refuse', [target]))
    note(terminal, text);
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
