// Carries an operator's switchover to the primary, wherever that runs, and waits for its outcome.
import type { Millis } from '@reknit/base';
import type { HeardReport, RoleReport, SwitchoverOrder } from '@reknit/failover';
import { labelOf } from '@reknit/failover';
import { FRESH_MS } from '@reknit/model';
import { type Clock, sleep } from '@reknit/runtime';
import type { RoleInstance } from './role-instance.js';

/** A large database may need this long for its last checkpoint. */
const SWITCHOVER_WITHIN_MS: Millis = 120_000;
const AFTER_RELEASE_MS: Millis = 5000;
const LOOK_EVERY_MS: Millis = 20;

export interface Switchover {
  /** Both are instances. */
  readonly from: string;
  readonly to: string;
  readonly host?: string | undefined;
  readonly epoch: number;
  readonly tookMs: Millis;
  /** What the last primary had, and did not replicate. An agent of 0.7.0 does not say. */
  readonly unreplicated?: readonly string[];
}

export type SwitchoverOutcome = Switchover | { readonly refusal: string };

export interface OrderContext {
  readonly clock: Clock;
  readonly id: string;
  readonly instance: RoleInstance;
  readonly reports: () => readonly HeardReport[];
}

/** A successor will hardly come to take the writes that the last primary refused. */
const sharesRefusal = (from: RoleReport, next: RoleReport | undefined): boolean =>
  from.term?.refusesWrites === true && next?.term?.refusesWrites === true;

const isAcceptable = (order: SwitchoverOrder, from: RoleReport, next: RoleReport | undefined): next is RoleReport =>
  next?.term?.isVerified === true || (order.acceptsSharedRefusal === true && sharesRefusal(from, next));

const whyUnverified = (next: RoleReport | undefined, waitedMs: Millis): string =>
  next?.problem === undefined
    ? `no new primary was verified within ${Math.round(waitedMs / 1000)} s, and the switchover may still be running`
    : `${next.subject} is the primary now, but ${next.problem}`;

/** It succeeds only once the new primary has verified a write, unless the order accepts less. */
export async function switchOver(
  order: SwitchoverOrder,
  { clock, id, instance, reports }: OrderContext,
): Promise<SwitchoverOutcome> {
  const { component, by, acceptsLoss } = order;
  const { peers } = instance.settings;
  const fresh = (): readonly RoleReport[] => reports().flatMap(({ report, ageMs }) => (ageMs <= FRESH_MS ? [report] : []));
  const target = peers.find(({ name, subject }) => name === order.to || subject === order.to);
  if (order.to !== undefined && target === undefined)
    return { refusal: `${component} has no instance "${order.to}"; there are ${peers.map(labelOf).join(', ')}` };
  const from = fresh().find(({ term }) => term?.serves === true);
  if (from === undefined) return { refusal: `${component} has no primary that could hand over` };
  if (instance.report().request !== undefined) return { refusal: `another switchover of ${component} is under way` };
  const begunAt = clock.now();
  let endsAt = begunAt + SWITCHOVER_WITHIN_MS;
  let next: RoleReport | undefined;
  let unreplicated = from.inspection?.unreplicated ?? [];
  instance.role.requestSwitchover({ id, epoch: from.epoch, to: target?.name, by, acceptsLoss });
  try {
    for (; clock.now() < endsAt; await sleep(clock, LOOK_EVERY_MS)) {
      if (sharesRefusal(from, next) || (order.isLeaving === true && instance.report().term === undefined))
        endsAt = Math.min(endsAt, clock.now() + AFTER_RELEASE_MS);
      unreplicated =
        fresh().find(({ name, observation }) => name === from.name && observation?.role === 'primary')?.inspection
          ?.unreplicated ?? unreplicated;
      const refusal = fresh().find((report) => report.refusal?.id === id)?.refusal;
      if (refusal !== undefined) return { refusal: `${from.subject} stays the primary: ${refusal.text}` };
      next = fresh().find(({ epoch, term }) => epoch > from.epoch && term?.serves === true);
      if (!isAcceptable(order, from, next)) continue;
      if (next.name === from.name || next.name !== (target?.name ?? next.name))
        return {
          refusal: `the switchover did not go as requested, and ${next.subject} is the primary now`,
        };
      const host = peers.find(({ name }) => name === next?.name)?.host;
      return {
        from: from.subject,
        to: next.subject,
        host,
        epoch: next.epoch,
        tookMs: Math.round(clock.now() - begunAt),
        unreplicated,
      };
    }
    return { refusal: whyUnverified(next, endsAt - begunAt) };
  } finally {
    instance.role.requestSwitchover(undefined);
  }
}
