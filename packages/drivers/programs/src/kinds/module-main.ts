// The program that runs the module of a custom kind, so that the module cannot block or crash the command or the agent.
// With an IPC channel it answers calls. Without one it reads one `DescribeRequest` and answers on file descriptor 3.

import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { messageOf } from '@reknit/base';
import type { ComponentKind } from '@reknit/kinds';
import type { ModuleCall, ModuleMessage } from './module-process.js';
import { requireKind } from './require-kind.js';
import { callKind, describeKind } from './run-kind.js';

const path = process.argv[2]!;

/** The query makes Node.js load the file again after it was edited. */
const load = async (): Promise<ComponentKind> =>
  requireKind((await import(`${pathToFileURL(path)}?${statSync(path).mtimeMs}`)).default);

const send = (message: ModuleMessage, then?: () => void): void => void process.send?.(message, () => then?.());

function fail(error: unknown): void {
  if (process.send !== undefined) send({ failure: messageOf(error) }, () => process.exit(1));
  else answerOnce({ failure: messageOf(error) });
}

function answerOnce(answer: object): never {
  writeFileSync(3, JSON.stringify(answer));
  process.exit(0);
}

async function main(): Promise<void> {
  const kind = await load();
  if (process.send === undefined) answerOnce(describeKind(kind, JSON.parse(readFileSync(0, 'utf8'))));
  process.on('message', async ({ id, ...request }: ModuleCall) => send({ id, answer: await callKind(await load(), request) }));
  send({ loaded: true });
}

process.on('uncaughtException', fail);
process.on('beforeExit', () => fail('it waits for a promise that never settles'));
process.on('disconnect', () => process.kill(-process.pid, 'SIGKILL'));
main().catch(fail);
