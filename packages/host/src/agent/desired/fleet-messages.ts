// Checks the requests and the orders of a fleet's rollouts. Their senders have proved the secret, so this guards against mistakes:
// a declaration that is stored unchecked would keep the next agent from starting.
import type { FleetAnswer, FleetRequest, HostOrder } from '@reknit/rollout';
import * as v from 'valibot';
import { FLEET_RECORD, SHARE } from '../agent-config.js';

/** With `loop` the hosts have to be changed one after the other, for this reason. */
export type FleetReply = FleetAnswer | { readonly loop: string };

const by = v.pipe(v.string(), v.nonEmpty());
const check = { scope: v.picklist(['everything', 'instances']), readsLinks: v.boolean() };
const confirm = v.optional(v.array(v.string()));
const stamp = FLEET_RECORD.fields!.stamp!;
const backAgoMs = v.record(v.string(), v.number());

const request: v.GenericSchema = v.variant('kind', [
  v.object({
    kind: v.literal('apply'),
    shares: v.array(SHARE),
    by,
    code: v.optional(v.string()),
    ...check,
    dryRun: v.boolean(),
    basedOn: v.optional(v.number()),
    confirm,
  }),
  v.object({ kind: v.literal('restart'), component: v.string(), by, confirm, isOrder: v.optional(v.boolean()) }),
  v.object({ kind: v.literal('cancel'), by }),
  v.object({ kind: v.literal('read') }),
]);

const order: v.GenericSchema = v.variant('kind', [
  v.object({ kind: v.literal('survey'), stamp, share: v.optional(SHARE), check: v.optional(v.object(check)) }),
  v.object({ kind: v.literal('follow'), record: FLEET_RECORD, catchesUp: v.boolean(), backAgoMs }),
  v.object({ kind: v.literal('attempt'), stamp, backAgoMs }),
  v.object({ kind: v.literal('probe'), subject: v.string() }),
  v.object({ kind: v.literal('watch'), after: v.number() }),
  v.object({ kind: v.literal('progress'), stamp, progress: v.looseObject({}) }),
]);

export const FLEET_REQUEST = request as v.GenericSchema<FleetRequest>;
export const HOST_ORDER = order as v.GenericSchema<HostOrder>;
