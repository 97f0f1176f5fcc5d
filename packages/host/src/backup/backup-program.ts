// The process in which an agent has its backup stored or verified. It does one job, and ends when it is told to or its agent is gone.
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { openStorage } from '@reknit/backup';
import { type Client, createClient } from '@reknit/client';
import { createNodeClock, createNodeRandom } from '@reknit/runtime/node';
import { readSecret } from '../agent/agent-files.js';
import type { Job, Message } from '../agent/backup/messages.js';
import { followSecretFile } from '../secret-file.js';
import { type JobPlatform, performJob } from './job.js';

/** Without an agent nobody would kill a process whose storage hangs. */
const END_WITHIN_MS = 7000;
/** The members come first, but a busy host must not starve the verification. */
const VERIFYING_NICENESS = 5;

const connect = ({ endpoints, tls, secret }: Job, keyspace: string): Client =>
  createClient({
    endpoints,
    tls,
    keyspace,
    secret: 'file' in secret ? followSecretFile(secret.file, readSecret(secret.file)) : Buffer.from(secret.hex, 'hex'),
  });

const clock = createNodeClock();
const PLATFORM: JobPlatform = {
  clock,
  random: createNodeRandom(),
  tell: (message: Message) =>
    new Promise((resolve) => (process.connected ? process.send?.(message, undefined, {}, () => resolve()) : resolve())),
  openStorage: (settings) => openStorage(settings, clock),
  connect,
  connectShard: connect,
};

async function main(): Promise<void> {
  const ending = new AbortController();
  const end = (): void => {
    ending.abort();
    setTimeout(() => process.exit(1), END_WITHIN_MS);
  };
  for (const event of ['SIGTERM', 'SIGINT', 'disconnect']) process.on(event, end);
  const [job] = (await once(process, 'message', { signal: ending.signal })) as [Job];
  process.on('exit', () => rmSync(job.scratchDirectory, { recursive: true, force: true }));
  if (job.task.kind === 'verify') setPriority(Math.max(getPriority(), VERIFYING_NICENESS));
  await performJob(job, PLATFORM, ending.signal);
}

void main().finally(() => process.exit(0));
