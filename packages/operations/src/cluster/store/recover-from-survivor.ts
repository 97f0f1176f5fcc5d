// Goes on from one member after the majority is lost for good, in a cluster without agents. It gives the order that an agent gives, with the
// same checks, and then announces the other members again, so that self-healing ones join by themselves.
import { randomUUID } from 'node:crypto';
import { type ClusterSecret, derivedSecret, type Millis } from '@reknit/base';
import type { Client, ClusterConfiguration, ConfiguredMember } from '@reknit/client';
import { lastResortOf, readSecret } from '@reknit/host/agent';
import { UnsafeRecovery } from '@reknit/members';
import { createNodeDisk } from '@reknit/runtime/node';
import { invalidError, OperationError, reasonOf } from '../../common/operation-error.js';
import { environment } from '../../common/platform.js';
import type { OnStep } from '../../common/progress.js';
import { poll } from '../../common/sleep.js';
import { type ClusterAccess, httpTo } from '../deployment/connections.js';
import { findCluster } from '../deployment/find-cluster.js';
import { memberNamed, withClient } from './reconfigure.js';

export interface SurvivorOptions {
  readonly endpoints?: string;
  /** The operator's word that the missing members do not run. Without it nothing is changed. */
  readonly confirmOff?: boolean;
  /** The limit of each wait. */
  readonly timeout?: Millis;
  readonly onStep: OnStep;
}

export interface SurvivorOutcome {
  /** With `incomplete` the survivor serves, but not all others have joined it. */
  readonly outcome: 'planned' | 'recovered' | 'incomplete';
  readonly configuration: ClusterConfiguration;
}

const TIMEOUT: Millis = 300_000;
const ORDER_VALID_FOR: Millis = 60_000;
const LOOK_EVERY: Millis = 250;
const ATTEMPT = { timeoutMs: 5000 };

/** @param given the survivor's name or id @throws OperationError */
export async function recoverFromSurvivor(given: string, options: SurvivorOptions): Promise<SurvivorOutcome> {
  const access = findCluster(options.endpoints);
  // An unreadable secret file must be named before a member refuses the caller for lack of it.
  const resort = lastResortOf(secretOf(access));
  const [before, listed] = await withClient(options, (client) =>
    Promise.all([client.configuration.show(), client.cluster.memberList({ linearizable: false })]),
  );
  const { id, name } = memberNamed(before, given);
  const members = listed.members.flatMap(({ name, clientURLs: [clientUrl] }) => (clientUrl ? [{ name, clientUrl }] : []));
  const survivor = members.find((member) => member.name === name);
  if (survivor === undefined) throw invalidError(`${given} has never served`, 'name a member that runs with its data');
  const recovery = new UnsafeRecovery({ disk: createNodeDisk(), ask: httpTo(access).ask, resort, members });
  const plan = await recovery.foresee(survivor);
  if (plan.kind === 'refused') throw new OperationError(plan.reason, 'nothing was changed; see  reknit member list');
  for (const text of [plan.blastRadius, plan.expectedLoss]) options.onStep('note', text);
  if (options.confirmOff !== true) return { outcome: 'planned', configuration: before };

  const answer = await recovery.order(survivor, plan.grounds, Date.now() + ORDER_VALID_FOR);
  if (answer.kind !== 'unknown')
    throw new OperationError(answer.detail, 'nothing was changed; a cluster with --secret-file needs REKNIT_SECRET_FILE');
  options.onStep('begun', `waiting until ${name} continues alone; without --self-heal it exits first, so start it again`);
  const lost = before.members.filter((member) => member.id !== id);
  return await withClient({ endpoints: survivor.clientUrl }, (client) => regrow(client, lost, options));
}

/** Members without a secret file derive the secret from their token. */
const secretOf = ({ secretFile }: ClusterAccess): ClusterSecret =>
  secretFile === undefined ? derivedSecret(environment().ETCD_INITIAL_CLUSTER_TOKEN ?? 'etcd-cluster') : readSecret(secretFile);

async function regrow(client: Client, lost: readonly ConfiguredMember[], options: SurvivorOptions): Promise<SurvivorOutcome> {
  const { timeout = TIMEOUT, onStep } = options;
  let cause = 'it still has its old members';
  const until = (holds: () => Promise<unknown>): Promise<unknown> =>
    poll(timeout, () => holds().catch((error: unknown) => void (cause = reasonOf(error))), LOOK_EVERY);
  const untilAll = (holds: (member: ConfiguredMember) => boolean): Promise<unknown> =>
    until(async () => (await client.configuration.show(ATTEMPT)).members.every(holds));
  const unfinished = (what: string, rest: readonly ConfiguredMember[]): OperationError =>
    new OperationError(
      `${what} (${cause})`,
      `see the survivor's log, and then run  reknit member add --peer-urls URL  for ${rest.map(({ peerUrls }) => peerUrls.join()).join(' and ')}`,
    );

  if (!(await untilAll(({ id }) => !lost.some((member) => member.id === id))))
    throw unfinished('the survivor does not continue alone yet', lost);
  for (const [at, { name, peerUrls, role }] of lost.entries()) {
    // An addition is refused while the member before it catches up.
    const request = { id: randomUUID(), ...ATTEMPT };
    if (!(await until(() => client.configuration.change({ kind: 'add', peerUrls, learner: role === 'learner' }, request))))
      throw unfinished('not all members could be added again', lost.slice(at));
    onStep('done', `added ${name || peerUrls.join()} again`);
  }
  onStep('begun', 'waiting until they have joined; each needs an empty data directory');
  const isWhole = await untilAll(({ started, role }) => started && role !== 'pending');
  return { outcome: isWhole ? 'recovered' : 'incomplete', configuration: await client.configuration.show() };
}
