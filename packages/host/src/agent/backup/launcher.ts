// Runs the jobs of the backup in child processes, so that neither their load nor their failure reaches the
// agent. Each has a scratch directory of its own, which is removed when it ends, or else when the next agent starts.
import { fork } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createRedactor, type Millis } from '@reknit/base';
import type { Clock, Timer } from '@reknit/runtime';
import { nodeProgram } from '@reknit/runtime/node';
import type { AgentConfig } from '../agent-config.js';
import { agentDirectory } from '../agent-files.js';
import { clientFiles } from '../agent-tls.js';
import type { Failure, Job, Message } from './messages.js';
import { backupCredentials } from './secrets.js';
import type { Launch, Worker, WorkerEvents } from './term.js';

/** A process that is told to end stores what it holds, for five seconds at most. */
const KILL_AFTER_MS: Millis = 6000;
/** This much of a process's error output is kept. Node prints the cause of a crash last. */
const OUTPUT_MAX = 4000;

export function backupLauncher(config: AgentConfig, clock: Clock): Launch {
  const tls = config.tls && clientFiles(config.tls);
  const scratch = join(agentDirectory(config.dataDir), 'backup-scratch');
  return jobLauncher(() => ({ endpoints: config.clientEndpoints, tls, secret: { file: config.secretFile } }), scratch, clock);
}

/** @param scratch is emptied first */
export function jobLauncher(access: () => Pick<Job, 'endpoints' | 'tls' | 'secret'>, scratch: string, clock: Clock): Launch {
  const cleared = remove(scratch);
  let launches = 0;
  return (task, settings, events) => {
    const scratchDirectory = join(scratch, `${task.kind}-${process.pid}-${++launches}`);
    return startWorker({ task, settings, scratchDirectory, ...access() }, events, { clock, cleared });
  };
}

/** What cannot be removed now is tried again by the next agent. */
const remove = (directory: string): Promise<void> => rm(directory, { recursive: true, force: true }).catch(() => undefined);

/** @param cleared the job is held back until the scratch files of earlier agents are gone */
function startWorker(job: Job, events: WorkerEvents, { clock, cleared }: { clock: Clock; cleared: Promise<void> }): Worker {
  const redact = createRedactor(backupCredentials(job.settings, process.env));
  let killer: Timer | undefined;
  let signal: ((name: NodeJS.Signals) => void) | undefined;
  const exited = new Promise<string>((resolve) => {
    const program = fileURLToPath(new URL('../../backup/backup-program.js', import.meta.url));
    // The argument only lets an operator tell the processes apart.
    const child = fork(program, [job.scratchDirectory], {
      execPath: nodeProgram(),
      execArgv: [],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    let output = '';
    signal = (name) => void child.kill(name);
    child.on('error', (error) => resolve(`with ${error.message}`));
    child.on('close', (code, name) => resolve(`with ${name ?? `exit code ${code}`}${causeIn(redact(output))}`));
    child.on('message', (message: Message) => events.onMessage(withoutSecrets(message, redact)));
    child.stderr?.on('data', (bytes) => {
      output = `${output}${bytes}`.slice(-OUTPUT_MAX);
    });
    void cleared.then(() => child.connected && child.send(job, () => undefined));
  });
  const ended = exited
    .catch((error: unknown) => `before it began (${error})`)
    .then(async (how) => {
      signal = undefined;
      killer?.cancel();
      await remove(job.scratchDirectory);
      events.onExit(how);
    });
  return {
    stop: () => {
      if (killer === undefined) signal?.('SIGTERM');
      if (signal !== undefined) killer ??= clock.after(KILL_AFTER_MS, () => signal?.('SIGKILL'));
      return ended;
    },
  };
}

function causeIn(output: string): string {
  const line = output.split('\n').findLast((each) => /^(?:\w*Error|FATAL ERROR)\b/.test(each));
  return line === undefined ? '' : ` (${line})`;
}

function withoutSecrets(message: Message, redact: (text: string) => string): Message {
  if (!('failure' in message) || message.failure === undefined) return message;
  const redacted = (failure: Failure): Failure => ({ ...failure, message: redact(failure.message) });
  const others = message.kind === 'progress' ? { otherFailures: message.otherFailures?.map(redacted) } : {};
  return { ...message, failure: redacted(message.failure), ...others };
}
