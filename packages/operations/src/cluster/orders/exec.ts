// Finds the environment, the directory and the user with which a command runs beside a component.
import { existsSync } from 'node:fs';
import { messageOf } from '@reknit/base';
import { subjectsOf } from '@reknit/config';
import { componentsDirectory, inheritanceIn } from '@reknit/host/agent';
import { asRunnable, isStartedByAgent, type ProcessComponent } from '@reknit/kinds';
import { type CommandBeside, logInBeside } from '@reknit/programs';
import { createNodeDisk } from '@reknit/runtime/node';
import { invalidError, OperationError, unreachableError } from '../../common/operation-error.js';
import { readAgentProcess, requireOwner } from '../agent/agent-process.js';
import { subjectsNamed } from '../agent/agent-request.js';
import { queryAgent } from '../agent/query-agent.js';
import { deploymentIn } from '../deployment/deployment.js';
import { findCluster } from '../deployment/find-cluster.js';
import { isDatabase } from '../store/own-store.js';

/** The agent keeps these from its programs. */
export const OF_THE_AGENT: RegExp = /^(?:REKNIT_(?:KEEPER|WATCHDOG|REPLACES)|NOTIFY_SOCKET$|WATCHDOG_(?:USEC|PID)$)/;
/** These describe the terminal at which the command is typed. */
const OF_THE_TERMINAL = /^(?:TERM|COLORTERM|COLUMNS|LINES)$/;

const only = (variables: NodeJS.ProcessEnv, keeps: (name: string) => boolean): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(variables).filter(([name]) => keeps(name)));

/**
 * The environment is complete. It begins with what the program inherits from the agent, or without one from this process.
 * @param name an instance, or a component, which stands for its primary if that is on this host, and else for its first instance
 * @throws OperationError
 */
export async function planExec(name: string, words: readonly string[]): Promise<CommandBeside> {
  const found = findCluster(undefined).dataDir;
  if (found === undefined) throw unreachableError('no data directory is known here', 'name it with --data');
  const { dataDir, config } = deploymentIn(found);
  requireOwner(dataDir);
  const [subject = name] = subjectsNamed(dataDir, name);
  const component = config.components?.map(asRunnable).find((each) => each.name === name || subjectsOf(each).includes(subject));
  if (component === undefined)
    throw invalidError(`${name} is a member of the store`, 'name a component, or one of its instances');
  if (!isStartedByAgent(component))
    throw invalidError(`${name} is only observed, so its environment is not known`, 'run the command where it is started');
  const ofAgent = only(readAgentProcess(dataDir)?.environment ?? process.env, (each) => !OF_THE_AGENT.test(each));
  const command = { words, inherited: only(process.env, (each) => OF_THE_TERMINAL.test(each)) };
  const inherit = inheritanceIn(dataDir, ofAgent, config);
  const meant = (component.name === name && (await primaryOf(dataDir, component))) || name;
  const planned = await prepared(name, () =>
    logInBeside(component, meant, { disk: createNodeDisk(), directory: componentsDirectory(dataDir), command, inherit }),
  );
  if (!existsSync(planned.cwd))
    throw new OperationError(`the working directory of ${name}, ${planned.cwd}, is not there`, 'restore it, or correct  cwd:');
  return planned;
}

async function primaryOf(dataDir: string, component: ProcessComponent): Promise<string | undefined> {
  if (!isDatabase(component) || component.instances < 2) return undefined;
  const { answer } = await queryAgent(dataDir, (agent) => agent.status().catch(() => undefined));
  return answer?.subjects.find(({ subject, isPrimary }) => isPrimary && subjectsOf(component).includes(subject))?.subject;
}

async function prepared(name: string, prepare: () => Promise<CommandBeside>): Promise<CommandBeside> {
  try {
    return await prepare();
  } catch (cause) {
    throw new OperationError(`nothing was run beside ${name}`, messageOf(cause), 'failed', { cause });
  }
}
