// The entry point of the `reknit` command. `node` and `agent` run all the time in a cluster, so they load only their own code.
// `node` gets its arguments unparsed, because etcd's flags follow Go's rules.

import process from 'node:process';
import { workerData } from 'node:worker_threads';
import { PRIVATE_STORE_VARIABLE, SMALL_HEAP, saveMemory } from '@reknit/runtime/save-memory';
import { EXIT } from './exit-codes.js';
import { loadDashboard } from './load-dashboard.js';
import { packed } from './packed.js';
import { isSmallDeployment } from './small-deployment.js';
import { ownVersion } from './version.js';

const given = process.argv.slice(2);
// `node` prints its own help.
const [command, ...words] = given.join(' ') === 'help node' ? ['node', '--help'] : given;

async function run(): Promise<number> {
  // An agent starts this script as a thread, for the task of another host.
  if (workerData?.task) return (await packed('tasks', () => import('./tasks.js'))).serveTask(workerData.task).then(() => EXIT.ok);
  if (command === 'node' && process.env[PRIVATE_STORE_VARIABLE] !== undefined) saveMemory();
  if (command === 'node') return (await packed('member', () => import('@reknit/host/member'))).runMember(words, ownVersion());
  const configFile = command === 'agent' ? agentConfigFile(words.filter((word) => word !== '--json')) : undefined;
  // glibc has read it by now, and the agent's programs must not inherit it.
  if (process.env[SMALL_HEAP.name] === SMALL_HEAP.value) delete process.env[SMALL_HEAP.name];
  if (configFile !== undefined && isSmallDeployment(configFile)) saveMemory();
  if (configFile !== undefined)
    return (await packed('agent', () => import('@reknit/host/agent'))).runAgentCommand(configFile, {
      json: words.includes('--json'),
      loadDashboard,
      release: ownVersion(),
    });
  return (await packed('program', () => import('./program.js'))).runProgram(given);
}

/** Returns undefined if the full parser is needed, to print the help or an error. */
function agentConfigFile([flag, file, ...rest]: readonly string[]): string | undefined {
  if (rest.length > 0 || flag === undefined) return undefined;
  if (flag.startsWith('--config=') && file === undefined) return flag.slice('--config='.length);
  return flag === '--config' ? file : undefined;
}

// A reader that has gone away (a pager that was quit, a terminal that was closed) must not interrupt the command.
for (const stream of [process.stdout, process.stderr])
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE' && error.code !== 'EIO') throw error;
  });

try {
  process.exitCode = await run();
} catch (error) {
  process.exitCode = (await packed('error', () => import('./print-error.js'))).printError(error);
}
// Standard output is flushed first. Connections that are still closing must not delay the exit.
process.stdout.write('', () => process.exit());
