// `reknit restart`, `reload`, `repair` and `recreate`: they print what came of an order.

import { means } from '@reknit/base/codes';
import type { EngineEvent } from '@reknit/engine';
import { type Incident, isClosed } from '@reknit/model';
import {
  databaseWarnings,
  failedJobWarnings,
  instanceIfFound,
  isComponentAt,
  type OrderKind,
  scheduledJobAt,
  siteOf,
} from '@reknit/operations/cluster';
import { formatElapsed, OperationError } from '@reknit/operations/common';
import { describeMissingReplicas } from '@reknit/operations/keyspaces';
import { giveOrder, type OrderOptions, type OrderResult, subjectsOfOrder } from '@reknit/operations/orders';
import { EXIT } from '../exit-codes.js';
import type { ConfirmFlag, QueryOptions } from '../flag-values.js';
import { note, printEvent } from '../output/events.js';
import { jsonDocument } from '../output/json.js';
import { failureLines } from '../output/start-summary.js';
import { type Terminal, terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';
import { restart } from './apply.js';

export type OrderFlags = QueryOptions &
  ConfirmFlag &
  Pick<OrderOptions, 'force' | 'wait'> & { readonly forAllFrom?: string; readonly verbose?: boolean };

const DONE = {
  restart: 'is restarted',
  repair: 'has been rebuilt from its peers',
  replace: 'is replaced',
  reload: 'is reloaded',
};

/** A shorter order needs no sign of life. */
const PROGRESS_AFTER_MS = 3000;

/** Returns the options of an order that shows its progress, and with `--verbose` each of its events. */
export function printingOrder(flags: OrderFlags, terminal: Terminal = terminalFor(flags)): OrderOptions {
  const beganAt = performance.now();
  const onEvent = (event: EngineEvent): void => {
    if (flags.verbose === true || means(event, 'incident.killed-after-grace')) printEvent(terminal, event);
    else if (event.about.kind === 'phase' && performance.now() - beganAt > PROGRESS_AFTER_MS)
      terminal.progress(`  … ${event.text}`);
  };
  return { ...flags, endpoints: flags.remote ?? flags.endpoints, by: userName(flags), onEvent };
}

export async function order(kind: OrderKind, name: string, flags: OrderFlags): Promise<number> {
  if (flags.forAllFrom !== undefined) return await restart(name, flags);
  const site = siteOf(flags.remote ?? flags.endpoints);
  const job = kind === 'restart' ? scheduledJobAt(site, name) : undefined;
  if (job !== undefined) return await (await import('./job.js')).run(job, { ...flags, force: false });
  const target = instanceIfFound(site, name);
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
  const terminal = terminalFor(flags);
  const options = printingOrder(flags, terminal);
  const restarted = kind === 'restart' ? [target] : [];
  const stop = { kind: 'restart', isForced: flags.force, confirm: flags.confirm } as const;
  for (const text of await databaseWarnings(siteOf(options.endpoints), restarted, stop)) note(terminal, text);
  for (const text of kind === 'reload' ? [] : await failedJobWarnings(siteOf(options.endpoints), [target])) note(terminal, text);
  const incidents: Incident[] = [];
  try {
    for (const subject of await subjectsOfOrder(target, options.endpoints)) {
      const result = await giveOrder(kind, subject, options).finally(terminal.endProgress);
      const { incident, ok, unfulfilled } = result;
      incidents.push(incident);
      if (unfulfilled !== undefined)
        throw new OperationError(`${subject}: ${unfulfilled}`, `see  reknit incident ${incident.id}`);
      printOutcome(terminal, result, kind);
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

export function printOutcome({ line, paint }: Terminal, result: OrderResult, kind: OrderKind, done = DONE[kind]): void {
  const { incident, ok, unfulfilled } = result;
  const { subject, id, phase, moments, request } = incident;
  const [work, age] = [`the ${kind === 'replace' ? 'replacement' : kind} of ${subject}`, formatElapsed(phase.at - moments.onset)];
  if (unfulfilled !== undefined) return line(`  ${paint.red('✗')} ${subject}: ${unfulfilled}; see  reknit incident ${id}`);
  if (!isClosed(incident)) return line(`  ${work} is under way; follow it with  reknit incident ${id}`);
  if (ok && phase.kind === 'expired') return line(`  ${paint.green('✔')} ${subject} ${done}, and has joined its database again`);
  const reason = 'reason' in phase ? `: ${phase.reason}` : '';
  if (phase.kind !== 'resolved') {
    const { rootCause } = incident;
    line(`  ${paint.red('✗')} ${work} ended as ${phase.kind}${reason}${rootCause ? '' : `; see  reknit incident ${id}`}`);
    for (const text of rootCause ? failureLines(paint, { rootCause, next: `reknit incident ${id}` }) : []) line(`    ${text}`);
    return;
  }
  // An order for a subject that has failed continues the incident of that failure.
  const took = request === undefined ? `${age} after it failed` : `in ${age}`;
  const verified = kind === 'restart' ? ` (pid ${phase.boot.process.pid}) and verified, ${took}` : `, verified, after ${age}`;
  line(`  ${paint.green('✔')} ${subject} ${done}${verified}`);
}
