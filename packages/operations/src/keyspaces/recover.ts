// Recovers the shards of a keyspace that have lost their majority. It plans first, and acts only on the id of that very plan.
import type { Client, KeyspaceSummary, ShardContent, ShardSurvey } from '@reknit/client';
import { formatCount, plural } from '../common/format.js';
import { invalidError, OperationError, reasonOf } from '../common/operation-error.js';
import type { OnStep } from '../common/progress.js';
import { sleep, uptimeMs } from '../common/sleep.js';
import { type KeyspaceAccess, withKeyspaces } from './keyspaces.js';
import { type BackedUp, planRecovery, type RecoveryPlan, type RecoverySource } from './recovery-plan.js';

interface ShardBackup extends BackedUp, AsyncDisposable {
  readonly highestRevision: number;
  readonly warnings: readonly string[];
  readonly content: ShardContent;
}

export interface RecoverOptions extends KeyspaceAccess {
  /** The default is every lost shard. */
  readonly shard?: number | undefined;
  /** A function reads a shard from the backup. */
  readonly from: 'survivor' | 'empty' | ((keyspace: KeyspaceSummary, index: number) => Promise<ShardBackup>);
  /** The id of the plan. Without it nothing is changed. */
  readonly approve?: string | undefined;
  /** The operator confirms that these members are off. */
  readonly off?: readonly string[] | undefined;
  /** How long to follow the recovered shards, in milliseconds. */
  readonly timeout?: number | undefined;
  readonly onStep: OnStep;
}

export interface Recovered {
  readonly outcome: 'not-needed' | 'planned' | 'recovered';
  readonly plan?: RecoveryPlan;
  /** The indexes of the lost shards that the plan leaves out, because they have no survivor. */
  readonly withoutSurvivor: readonly number[];
}

const TIMEOUT_MS = 3_600_000;
const LOOK_EVERY_MS = 250;
/** The rebalancer acts twice a second. If it begins no move in so many looks, no member can take a replica. */
const IDLE_LOOKS_MAX = 20;

export const recoverKeyspace = (name: string, options: RecoverOptions): Promise<Recovered> =>
  withKeyspaces(options, async (client): Promise<Recovered> => {
    const { from, onStep } = options;
    const source: RecoverySource = typeof from === 'function' ? 'backup' : from;
    const { keyspace, lost } = await findLost(client, name, options);
    if (lost.length === 0) return { outcome: 'not-needed', withoutSurvivor: [] };
    const chosen = lost.filter(({ survivors }) => source !== 'survivor' || survivors.length > 0);
    const withoutSurvivor = lost.filter((shard) => !chosen.includes(shard)).map(({ index }) => index);
    if (chosen.length === 0) throw noSurvivor(name, withoutSurvivor);
    const backups = new Map<number, ShardBackup>();
    try {
      // The backup is read whole before any replica is given up.
      if (typeof from === 'function') for (const { index } of chosen) backups.set(index, await from(keyspace, index));
      for (const warning of new Set([...backups.values()].flatMap(({ warnings }) => warnings))) onStep('note', warning);
      const plan = planRecovery(keyspace, source, chosen, backups);
      if (options.approve === undefined) return { outcome: 'planned', plan, withoutSurvivor };
      checkApproval(plan, options);
      await carryOut(client, plan, backups, onStep);
      await follow(client, plan, options);
      return { outcome: 'recovered', plan, withoutSurvivor };
    } finally {
      for (const backup of backups.values()) await backup[Symbol.asyncDispose]();
    }
  });

export const noSurvivor = (name: string, indexes: readonly number[]): OperationError =>
  new OperationError(
    `no reachable member has a complete replica of ${indexes.map((index) => `${name}/${index}`).join(', ')}`,
    `bring one back, or see the plan of  reknit keyspace recover ${name} --from backup , or of --from empty`,
  );

async function findLost(
  { keyspaces }: Client,
  name: string,
  { shard, onStep }: RecoverOptions,
): Promise<{ readonly keyspace: KeyspaceSummary; readonly lost: readonly ShardSurvey[] }> {
  onStep('waiting', `the replicas of ${name} report what they hold`);
  const shards = await keyspaces.survey(name);
  const keyspace = (await keyspaces.list()).find((each) => each.name === name);
  if (keyspace === undefined) throw invalidError(`${name} has just been deleted`, 'see  reknit keyspace list');
  if (shard !== undefined && shard >= shards.length)
    throw invalidError(`${name} has no shard ${shard}`, `its shards are 0 to ${shards.length - 1}`);
  return { keyspace, lost: shards.filter(({ index, state }) => state !== 'available' && index === (shard ?? index)) };
}

function checkApproval(plan: RecoveryPlan, { approve, off = [] }: RecoverOptions): void {
  if (approve !== plan.id)
    throw invalidError(
      `${approve} is not the current plan, so nothing was changed`,
      'leave out --approve to see the current one',
    );
  const unconfirmed = plan.off.filter((member) => !off.includes(member));
  if (unconfirmed.length > 0)
    throw invalidError(
      `${unconfirmed.join(', ')} may still serve the old shard, so nothing was changed`,
      `make sure that the lost members are off, and confirm it with  --off ${plan.off.join()}`,
    );
}

async function carryOut(
  { keyspaces }: Client,
  plan: RecoveryPlan,
  backups: ReadonlyMap<number, ShardBackup>,
  onStep: OnStep,
): Promise<void> {
  const { keyspace, off } = plan;
  const start = plan.from === 'backup' ? 'fill' : 'empty';
  const shards = plan.shards.map(({ id, survivor }) =>
    survivor === undefined ? ({ id, from: start } as const) : ({ id, from: 'survivor', survivor } as const),
  );
  const above = Math.max(0, ...[...backups.values()].map(({ highestRevision }) => highestRevision));
  onStep('begun', `recovering ${plural(shards.length, 'shard')} of ${keyspace}`);
  const ids = await keyspaces.recover(keyspace, { shards, off, above });
  for (const [index, { content, keys }] of backups) {
    const onProgress = (loaded: number): void =>
      onStep('waiting', `${keyspace}/${index} has ${formatCount(loaded)} of ${plural(keys, 'key')}`);
    await keyspaces.fill(ids[index]!, content, { onProgress }).catch((error: unknown) => {
      throw new OperationError(
        `${keyspace}/${index} could not be filled (${reasonOf(error)}), and refuses clients`,
        `remove the cause, and begin again with  reknit keyspace recover ${keyspace} --from backup`,
      );
    });
  }
}

/** Returns when the shards serve, and have as many replicas as they can get. */
async function follow(
  { keyspaces }: Client,
  plan: RecoveryPlan,
  { timeout = TIMEOUT_MS, onStep }: RecoverOptions,
): Promise<void> {
  const deadline = uptimeMs() + timeout;
  const name = plan.keyspace;
  for (let idleLooks = 0, before = ''; ; await sleep(LOOK_EVERY_MS)) {
    const { shards: all, replicas } = await keyspaces.describe(name);
    const shards = plan.shards.map(({ index }) => all[index]!);
    const failed = shards.find(({ members, unavailable }) => unavailable.length === members.length);
    if (failed !== undefined)
      throw new OperationError(
        `${name}/${failed.index} has lost its replica on ${failed.unavailable.join(', ')}`,
        `see the log there; the recovery goes on if the member returns, and else needs  reknit keyspace recover ${name} --from backup`,
      );
    const serving = shards.filter(({ leader }) => leader !== undefined).length;
    const copies = shards.flatMap(({ members }) => members).length;
    const state = `${serving} of ${plural(shards.length, 'shard')} serving, with ${copies} of ${plural(shards.length * replicas, 'replica')}`;
    idleLooks = state !== before || shards.some(({ move }) => move !== undefined) ? 0 : idleLooks + 1;
    if (serving === shards.length && copies === shards.length * replicas) return onStep('done', state);
    if (serving === shards.length && idleLooks >= IDLE_LOOKS_MAX) {
      const { held } = await keyspaces.overview();
      return onStep(
        'note',
        `${state}; the others follow when ${held ? 'rebalancing is no longer held back' : 'a member is free to take them'}`,
      );
    }
    if (uptimeMs() >= deadline)
      throw new OperationError(`not done yet: ${state}`, `it continues in the background; see  reknit keyspace describe ${name}`);
    if (state !== before) onStep('waiting', state);
    before = state;
  }
}
