// The kit's members for a test. `atEnd` closes them, and `use…` starts them before the first test of a file or a `describe`.
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { type Flags, type Member, Members, type MembersOptions, reknitNode } from '@reknit/drill/kit';
import { beforeAll } from 'vitest';
import type { TestCertificate } from './certificates.js';
import { LAUNCHER } from './reknit-command.js';
import { atEnd } from './scratch.js';

/** Since etcd 3.6 only etcdutl works on files. What an older etcdctl has restored makes such an etcd panic. */
export const FILE_TOOL = spawnSync('etcdutl', ['version']).status === 0 ? 'etcdutl' : 'etcdctl';
export const ETCD = { command: ['etcd'] };

export async function planMembers(size: number, options: Partial<MembersOptions> = {}): Promise<Members> {
  const cluster = await Members.plan(size, { command: reknitNode(LAUNCHER), ...options });
  atEnd(() => cluster.close());
  return cluster;
}

export const planMember = async (options?: Partial<MembersOptions>): Promise<Member> =>
  (await planMembers(1, options)).named('n1');
export const startMembers = async (size: number, flags: Flags = {}): Promise<Members> =>
  (await planMembers(size, { flags })).start();

export async function useMembers(size: number, options?: Partial<MembersOptions>): Promise<Members> {
  const cluster = await planMembers(size, options);
  beforeAll(() => cluster.start());
  return cluster;
}

export const useEtcd = async (flags: Flags = {}): Promise<Member> => (await useMembers(1, { ...ETCD, flags })).named('n1');

/** For tests of other people's clients. With REKNIT_JUDGE=etcd the store is etcd itself: a test that etcd fails is wrong. */
export const useStore = (): Promise<Members> => (process.env.REKNIT_JUDGE === 'etcd' ? useMembers(1, ETCD) : useMembers(3));

/** Replaces the data directory. */
export function restoreEtcd(member: Member, file: string): void {
  member.erase();
  execFileSync(FILE_TOOL, ['snapshot', 'restore', file, ...member.restoreWords], { stdio: 'pipe' });
}

/** Clients must use TLS, and show a certificate of this authority. */
export const withClientTls = ({ certFile, keyFile }: TestCertificate, caFile: string): Partial<MembersOptions> => ({
  clientScheme: 'https',
  flags: { 'cert-file': certFile, 'key-file': keyFile, 'trusted-ca-file': caFile, 'client-cert-auth': true, 'bcrypt-cost': 4 },
});

/** The settings that the log warns of. */
export function warningsOf({ output }: Member): string[] {
  const lines = output.split('\n').filter((line) => line.startsWith('{"level":"warn"'));
  return lines.flatMap((line) => JSON.parse(line).setting ?? []).sort();
}

/** Throws until the member has exited. */
export const exitReasonOf = ({ dataDirectory }: Member): string =>
  JSON.parse(readFileSync(`${dataDirectory}/exit.json`, 'utf8')).reason;
