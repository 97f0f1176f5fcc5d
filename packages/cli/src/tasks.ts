// The tasks that another host of the fleet may ask for. The agent runs each in a thread, and relays its standard output.
import { once } from 'node:events';
import type { TaskRequest } from '@reknit/host/agent';
import { type TaskLine, UnknownComponent } from '@reknit/operations/cluster';
import { OperationError, reasonOf, warnings } from '@reknit/operations/common';
import { withItsHosts } from '@reknit/operations/fleet';
import { CHECK_ORDER } from '@reknit/operations/orders';
import { BEGIN_CHANGE } from './commands/apply.js';
import { BUNDLE } from './commands/bundle.js';
import { HISTORY } from './commands/history.js';
import { INCIDENT, INCIDENTS } from './commands/incidents.js';
import { LOGS } from './commands/logs.js';
import { TEST_PAGES } from './commands/pages.js';
import { STATUS } from './commands/status.js';
import { WHY } from './commands/why.js';

/** Their names, inputs and results are on the wire, so they may only gain optional fields. */
const TASKS = [STATUS, WHY, INCIDENTS, INCIDENT, HISTORY, LOGS, BUNDLE, TEST_PAGES, CHECK_ORDER, BEGIN_CHANGE];

const send = (line: TaskLine): unknown => process.stdout.write(`${JSON.stringify(line)}\n`) || once(process.stdout, 'drain');

export async function serveTask({ name, input }: TaskRequest): Promise<void> {
  warnings.subscribe((warning) => send({ warning }));
  try {
    const task = TASKS.find((each) => each.name === name);
    if (task === undefined) throw new OperationError(`"${name}" cannot be run from another host`, 'type the command there');
    send({ end: { result: await task.serve(input, (note) => send({ note })) } });
  } catch (thrown) {
    const error = thrown instanceof UnknownComponent ? await withItsHosts(thrown) : thrown;
    send({ end: { error: { code: error instanceof OperationError ? error.code : 'failed', message: reasonOf(error) } } });
  }
}
