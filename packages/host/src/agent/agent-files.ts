// The paths of an agent's files. `agent.json` names the control address of the running agent.

import { createHash } from 'node:crypto';
import { lstatSync, readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { attempt, messageOf, readJson } from '@reknit/base';
import type { KillSwitchReader } from '@reknit/repair';
import type { ProcessIdentity } from '@reknit/runtime';
import * as v from 'valibot';
import { SECRET_BYTES_MIN } from '../secret-file.js';
import { AgentError } from './agent-error.js';
import { PROCESS_IDENTITY } from './process-identity.js';
import { replaceSmallFile } from './small-file.js';

export interface AgentFile {
  readonly process: ProcessIdentity;
  readonly address: string;
  readonly secretFile: string;
  /** The agent follows a rotation of the secret. A command of 0.7.0 rotates none without this. */
  readonly followsSecret?: boolean;
  /** The URL at which it served its metrics. */
  readonly metricsUrl?: string;
  /** The address at which it served the dashboard. */
  readonly dashboardUrl?: string | undefined;
  /** Its network and pid namespaces, which `writeAgentFile` adds. */
  readonly namespaces?: string | undefined;
}

const AGENT_FILE = v.object({
  process: PROCESS_IDENTITY,
  address: v.string(),
  secretFile: v.string(),
  followsSecret: v.exactOptional(v.boolean()),
  metricsUrl: v.exactOptional(v.string()),
  dashboardUrl: v.exactOptional(v.string()),
  namespaces: v.exactOptional(v.string()),
} satisfies Record<keyof AgentFile, unknown>);

const ORIGIN = v.object({ dataDir: v.string() });

/** The kernel's `sun_path`, with its closing zero. */
export const SOCKET_PATH_MAX = 107;

export const agentDirectory = (dataDir: string): string => join(resolve(dataDir), 'agent');
export const journalDirectory = (dataDir: string): string => join(agentDirectory(dataDir), 'journal');
export const restartsPath = (dataDir: string): string => join(agentDirectory(dataDir), 'restarts.json');
export const runsDirectory = (dataDir: string): string => join(agentDirectory(dataDir), 'runs');
export const agentLogPath = (dataDir: string): string => join(agentDirectory(dataDir), 'agent.log');
export const lockPath = (dataDir: string): string => join(agentDirectory(dataDir), 'lock');

/** The directory for components other than nodes. It holds their logs and records where instances were moved. */
export const componentsDirectory = (dataDir: string): string => join(resolve(dataDir), 'components');

/** While this file is there, the agent only observes. */
export const killSwitchPath = (dataDir: string): string => join(agentDirectory(dataDir), 'kill-switch');

/** If the data directory is too deep for a socket path, the socket gets a unique name in the directory for temporary files. */
export function controlAddress(dataDir: string): string {
  const path = join(agentDirectory(dataDir), 'control.sock');
  if (Buffer.byteLength(path) <= SOCKET_PATH_MAX) return `unix:${path}`;
  const digest = createHash('sha256').update(path).digest('hex').slice(0, 16);
  return `unix:${join(tmpdir(), `reknit-agent-${digest}.sock`)}`;
}

/** The write is atomic unless the disk is full. */
export function writeAgentFile(dataDir: string, file: AgentFile): void {
  const path = join(agentDirectory(dataDir), 'agent.json');
  replaceSmallFile(path, `${JSON.stringify({ ...file, namespaces: ownNamespaces() })}\n`, ' ');
}

const readAsWritten = (dataDir: string): AgentFile | undefined =>
  readJson(AGENT_FILE, () => readFileSync(join(agentDirectory(dataDir), 'agent.json'), 'utf8'));

/** The paths in the file follow a directory that was moved. A copy has no agent, although its file names that of the original. */
export function readAgentFile(dataDir: string): AgentFile | undefined {
  const file = readAsWritten(dataDir);
  if (file === undefined || file.address === controlAddress(dataDir)) return file;
  const ofSocket = /^unix:(.*)\/agent\/control\.sock$/s.exec(file.address)?.[1];
  const origin = ofSocket ?? readJson(ORIGIN, () => readFileSync(join(agentDirectory(dataDir), 'config.json'), 'utf8'))?.dataDir;
  if (origin === undefined || isSameDirectory(origin, dataDir)) return file;
  const there = readAsWritten(origin);
  const mayBeCopy = there !== undefined && (ofSocket === undefined || isDeepStrictEqual(there.process, file.process));
  const held = directoryHeldBy(file.process.pid);
  if (held === undefined ? mayBeCopy : !isSameDirectory(held, dataDir)) return undefined;
  const { address, secretFile } = file;
  return {
    ...file,
    address: ofSocket === undefined ? address : `unix:${join(agentDirectory(dataDir), 'control.sock')}`,
    secretFile: secretFile.startsWith(`${origin}/`) ? resolve(dataDir, relative(origin, secretFile)) : secretFile,
  };
}

/** The kernel shows the present path of the lock that an agent holds open. */
export function directoryHeldBy(pid: number): string | undefined {
  const descriptors = attempt(() => readdirSync(`/proc/${pid}/fd`)) ?? [];
  const paths = descriptors.map((each) => attempt(() => readlinkSync(`/proc/${pid}/fd/${each}`)));
  const lock = paths.find((path) => path?.endsWith('/agent/lock'));
  return lock && resolve(lock, '../..');
}

/** Links and bind mounts give one directory several paths. */
export function isSameDirectory(one: string, other: string): boolean {
  const [first, second] = [one, other].map((path) => attempt(() => statSync(path, { bigint: true })));
  return first !== undefined && first.dev === second?.dev && first.ino === second.ino;
}

const ownNamespaces = (): string | undefined =>
  attempt(() => ['net', 'pid'].map((kind) => readlinkSync(`/proc/self/ns/${kind}`)).join());

/** Its control socket still works through a shared volume, but its ports and pids mean nothing here. */
export function isAgentOfOtherContainer(dataDir: string): boolean {
  const [theirs, own] = [readAgentFile(dataDir)?.namespaces, ownNamespaces()];
  return theirs !== undefined && own !== undefined && theirs !== own;
}

export function readSecret(secretFile: string): Uint8Array {
  let secret: Uint8Array;
  try {
    secret = readFileSync(secretFile);
  } catch (cause) {
    throw new AgentError('bad-config', `cannot read the secret file ${secretFile}: ${messageOf(cause)}`, { cause });
  }
  if (secret.length < SECRET_BYTES_MIN) {
    throw new AgentError(
      'bad-config',
      `the secret in ${secretFile} is shorter than ${SECRET_BYTES_MIN} bytes: make one with  head -c 32 /dev/urandom > ${secretFile}`,
    );
  }
  return secret;
}

// The kill switch is a file: `touch DIR/agent/kill-switch` sets it, and removing the file releases it. Any entry of that
// name sets it, even a directory or a dangling link. It counts as released only if its absence is certain.

export const killSwitchFile = (path: string): KillSwitchReader => ({
  path,
  read: () => {
    try {
      lstatSync(path);
      return 'present';
    } catch (error) {
      return error instanceof Error && 'code' in error && error.code === 'ENOENT' ? 'absent' : 'unreadable';
    }
  },
});
