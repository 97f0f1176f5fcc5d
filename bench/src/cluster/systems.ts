// This file describes the measured systems: Reknit and its peers. For a missing peer it names the command that installs it.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Member } from '@reknit/drill/kit';

/** Reknit with its default protocol, which is Raft, and with the others. */
export type ReknitName = 'reknit' | 'reknit-paxos' | 'reknit-zab';
export type SystemName = ReknitName | 'reknit-tuned' | 'etcd' | 'etcd-tuned';

export interface System {
  readonly name: SystemName;
  readonly version: string;
  /**
   * The amount by which an election raises the term. Each Paxos ballot belongs to one proposer, so ballots are up to the
   * number of members apart.
   */
  readonly termsAnElection: 'one' | 'up-to-members';
  readonly file: string;
  /** Returns the command line of one member. */
  readonly words: (self: Member) => readonly string[];
  /** The command that starts members under an agent, if the system has one. */
  readonly healed?: readonly string[];
  /** The command that restores a snapshot with etcdutl's flags, if the system has one. */
  readonly restore?: readonly string[];
}

export interface Tool {
  readonly file: string;
  readonly install: string;
}

const ETCD: Tool = { file: 'etcd', install: 'apt-get install etcd-server' };
const ETCD_TUNING = { 'heartbeat-interval': '10', 'election-timeout': '100' };
/** docs/operating.md recommends these flags. */
const REKNIT_TUNING = { 'heartbeat-interval': '10', 'election-timeout': '500' };
const MAIN = 'packages/cli/dist/main.js';
const REKNIT = fileURLToPath(new URL(`../../../${MAIN}`, import.meta.url));

/** @param nodeFlags the Node.js flags for Reknit's members */
export function findSystem(name: SystemName, nodeFlags: readonly string[]): System | Tool {
  if (name !== 'etcd' && name !== 'etcd-tuned') return reknit(name, nodeFlags);
  if (!isInstalled(ETCD)) return ETCD;
  const timing = name === 'etcd' ? {} : ETCD_TUNING;
  return {
    name,
    version: firstLine(ETCD.file, '--version').replace(/^\w+ Version: /, ''),
    termsAnElection: 'one',
    file: ETCD.file,
    words: (self) => self.words({ ...timing, logger: 'zap', 'log-level': 'error' }),
    // Since etcd 3.6 only etcdutl restores.
    restore: [isInstalled({ file: 'etcdutl', install: '' }) ? 'etcdutl' : 'etcdctl', 'snapshot', 'restore'],
  };
}

export const withFlags = (system: System, ...flags: readonly string[]): System => ({
  ...system,
  words: (self) => [...system.words(self), ...flags],
});

/** Returns the system with TLS between its members, and for clients on a second port. The harness still uses the first port. */
export const withTls = (system: System): System => ({
  ...system,
  words: (self) => [
    ...system.words(self).map((word) => {
      if (word.startsWith('--listen-client-urls=')) return `${word},https://127.0.0.1:${self.sparePort}`;
      return /^--(.*-peer-urls|initial-cluster)=/.test(word) ? word.replaceAll('http://', 'https://') : word;
    }),
    '--auto-tls',
    '--peer-auto-tls',
  ],
});

/** Returns Reknit as it is built in another checkout. */
export function builtIn(checkout: string, system: System): System {
  const main = resolve(checkout, MAIN);
  if (!existsSync(main)) throw new Error(`${main} is missing; run  npm ci  in ${checkout}`);
  return { ...system, words: (self) => system.words(self).map((word) => (word === REKNIT ? main : word)) };
}

export const describeMissing = ({ file, install }: Tool): string => `${file} is missing, and left out. To install it: ${install}`;

export const isFound = (found: System | Tool): found is System => 'version' in found;

export const isInstalled = (tool: Tool): boolean => spawnSync(tool.file, ['--version'], { stdio: 'ignore' }).error === undefined;

export const firstLine = (file: string, ...words: readonly string[]): string =>
  (spawnSync(file, words, { encoding: 'utf8' }).stdout ?? '').split('\n')[0]!.trim();

/** The launcher is left out: it would build again in the middle of a run when a source was edited. */
function reknit(name: ReknitName | 'reknit-tuned', nodeFlags: readonly string[]): System | Tool {
  if (!existsSync(REKNIT)) return { file: REKNIT, install: 'npm run build' };
  const version = firstLine(process.execPath, REKNIT, 'node', '--version').replace(/^\w+ Version: /, '');
  const protocol = name === 'reknit' || name === 'reknit-tuned' ? 'raft' : name.slice('reknit-'.length);
  const timing = name === 'reknit-tuned' ? REKNIT_TUNING : {};
  return {
    name,
    version,
    termsAnElection: protocol === 'paxos' ? 'up-to-members' : 'one',
    file: process.execPath,
    words: (self) => [...nodeFlags, REKNIT, 'node', ...self.words({ ...timing, protocol, 'log-level': 'warn' })],
    healed: [REKNIT, 'up', '--protocol', protocol],
    restore: [process.execPath, ...nodeFlags, REKNIT, 'restore'],
  };
}
