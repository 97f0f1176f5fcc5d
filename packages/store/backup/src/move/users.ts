// Brings the users across at the switch-over. No call returns password hashes, so users that may have changed are read from new
// snapshots of both sides.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@reknit/client';
import { decodeAuthRoleListResponse, decodeAuthUserListResponse } from '@reknit/etcd-api';
import type { SnapshotAuth } from '@reknit/etcd-snapshot';
import { isTransient, readAuthStatus } from '../follow/calls.js';
import { ask, blame, Misaligned, type Side } from './move-error.js';
import { saveSnapshot } from './snapshots.js';
import type { Clusters, Report } from './types.js';
import { type AuthCall, planUserChanges } from './user-changes.js';

export interface UsersJob {
  readonly clusters: Clusters;
  readonly directory: string;
  /** The auth revision of the snapshot from which the target was started. */
  readonly firstAuthRevision: number | undefined;
  readonly targetUser: string | undefined;
  readonly report: Report;
  readonly signal: AbortSignal;
}

export interface CopiedUsers {
  readonly users: number;
  readonly warnings: readonly string[];
  /** Always false for etcd 3.4, which does not tell. */
  haveChanged(): Promise<boolean>;
  /** Makes the changes that may lock the move out of the target. */
  finish(): Promise<void>;
}

export async function copyUsers(job: UsersJob): Promise<CopiedUsers> {
  const { clusters, firstAuthRevision } = job;
  const [source, target] = await Promise.all([survey(clusters, 'source'), survey(clusters, 'target')]);
  const haveChanged = async (): Promise<boolean> => (await survey(clusters, 'source')).state !== source.state;
  const isAsSaved = source.revision !== undefined && source.revision === firstAuthRevision && source.state === target.state;
  if (isAsSaved || (source.isEmpty && target.isEmpty)) {
    return { users: source.users, warnings: [], haveChanged, finish: async () => undefined };
  }
  // One after the other, so that the directory needs room for only one more snapshot.
  const [wanted, auth] = [await readUsers(job, 'source'), await readUsers(job, 'target')];
  const takesHashes = target.revision !== undefined;
  const { calls, lastCalls, passwordsLeft } = planUserChanges(wanted, { auth, takesHashes, self: job.targetUser });
  await makeCalls(clusters.target, calls);
  const warnings = passwordsLeft.map(
    (name) => `etcd 3.4 takes no password hash, so user ${name} lacks the new password; set it with  etcdctl user passwd ${name}`,
  );
  if (wanted.enabled && !auth.enabled && !lastCalls.some(({ method }) => method === 'AuthEnable')) {
    warnings.push("authentication is disabled at the target; set root's password, then run  etcdctl auth enable");
  }
  return { users: wanted.users.length, warnings, haveChanged, finish: () => makeCalls(clusters.target, lastCalls) };
}

interface Survey {
  readonly revision: number | undefined;
  readonly users: number;
  readonly isEmpty: boolean;
  /** Everything that was read, as text. */
  readonly state: string;
}

const survey = (clusters: Clusters, side: Side): Promise<Survey> =>
  ask(clusters.clock, side, async () => {
    const list = (method: string): Promise<Uint8Array> =>
      clusters[side].call({ path: `/etcdserverpb.Auth/${method}`, effect: 'read' }, new Uint8Array());
    const status = await readAuthStatus(clusters[side]);
    const { users } = decodeAuthUserListResponse(await list('UserList'));
    const { roles } = decodeAuthRoleListResponse(await list('RoleList'));
    const revision = status && Number(status.authRevision);
    const state = JSON.stringify([revision, status?.enabled, users, roles]);
    return { revision, users: users.length, isEmpty: users.length + roles.length === 0, state };
  });

async function readUsers({ clusters, directory, report, signal }: UsersJob, side: Side): Promise<SnapshotAuth> {
  const file = join(directory, 'users.db');
  try {
    return (await saveSnapshot({ side, client: clusters[side], clock: clusters.clock, file, report, signal })).auth;
  } finally {
    rmSync(file, { force: true });
  }
}

/** After a call with an unknown outcome the changes are planned anew. */
async function makeCalls(target: Client, calls: readonly AuthCall[]): Promise<void> {
  try {
    for (const { method, message } of calls)
      await target.call({ path: `/etcdserverpb.Auth/${method}`, effect: 'write' }, message);
  } catch (error) {
    throw error instanceof Error && isTransient(error) ? new Misaligned(error.message, { cause: error }) : blame('target', error);
  }
}
