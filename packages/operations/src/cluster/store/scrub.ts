// Asks one member to read and check all that it has stored.

import { orElse } from '../../common/files.js';
import { type ClusterAccess, getFrom } from '../deployment/connections.js';

/** A member checks about a hundred thousand rows a second, and fewer under load. */
const SCRUB_TIMEOUT_MS = 1_800_000;

export interface MemberScrub {
  readonly endpoint: string;
  /** The state is `unsupported` for etcd. */
  readonly state: 'whole' | 'damaged' | 'unanswered' | 'unsupported';
  readonly damaged: readonly string[];
}

/** @param aliveWithinMs a member that does not answer a small request in this time is not waited for */
export async function scrubMember(access: ClusterAccess, endpoint: string, aliveWithinMs: number): Promise<MemberScrub> {
  const url = (endpoint.includes('://') ? endpoint : `http://${endpoint}`).replace(/\/$/, '');
  const alive = await getFrom(access, `${url}/version`, aliveWithinMs);
  const answer = alive.kind === 'answered' ? await getFrom(access, `${url}/reknit/scrub`, SCRUB_TIMEOUT_MS) : alive;
  if (answer.kind === 'answered' && answer.status === 404) return { endpoint, state: 'unsupported', damaged: [] };
  const damaged = answer.kind === 'answered' ? damagedIn(answer.body) : undefined;
  if (damaged === undefined) return { endpoint, state: 'unanswered', damaged: [] };
  return { endpoint, state: damaged.length === 0 ? 'whole' : 'damaged', damaged };
}

function damagedIn(body: string): readonly string[] | undefined {
  const damaged: unknown = orElse(() => JSON.parse(body).damaged, undefined);
  return Array.isArray(damaged) ? damaged.map(String) : undefined;
}
