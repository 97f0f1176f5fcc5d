// Says which of the user's replication slots a change of primary would lose.
import type { Millis } from '@reknit/base';
import type { Peer } from '@reknit/model';
import { type Findings, type Inspected, listed } from './check.js';
import { copiesSlots, SLOT_COPIES_SINCE } from './configuration.js';
import { majorOf } from './data-directory.js';
import { holdConsumersBack } from './failover-slots.js';
import { ANSWER_MS } from './local-server.js';
import { REPLICATION_USER, SLOT_PREFIX, slotOf } from './names.js';
import { withRemote } from './remote.js';

/** An idle standby looks for new slots every 30 s, and may have to look twice. */
const COPIED_WITHIN_MS: Millis = 90_000;
const ASK_AGAIN_MS: Millis = 30_000;
const DECODES_ON_STANDBY_SINCE = 16;

interface Slot {
  readonly name: string;
  readonly isLogical: boolean;
  readonly failsOver: boolean;
  readonly isLost: boolean;
  /** It keeps WAL, and nobody is connected to it. */
  readonly isIdle: boolean;
}

/** Older versions lack the column `failover`. A subscription has slots named pg_* only while it copies a table. */
const SLOTS = `select slot_name as name, slot_type = 'logical' as "isLogical", to_jsonb(s) @> '{"failover": true}' as "failsOver",
  not active and restart_lsn is not null as "isIdle",
  coalesce(wal_status = 'lost', false) as "isLost" from pg_replication_slots s where not temporary and slot_name !~ '^pg_[0-9]+_sync_'
  and not (slot_type = 'physical' and starts_with(slot_name, '${SLOT_PREFIX}')) order by 1`;

const COPIES =
  'select slot_name as name from pg_replication_slots where synced and not temporary and invalidation_reason is null';

export class UserSlots {
  /** The slots that each streaming replica was last seen to have. */
  readonly #copies: Map<string, { readonly names: readonly string[]; readonly at: Millis }> = new Map();
  #uncopiedSince: ReadonlyMap<string, Millis> = new Map();

  async check(inspected: Inspected): Promise<Findings> {
    const { site, server, status, call } = inspected;
    const slots = await server.query<Slot>(SLOTS, call);
    const named = (fits: (slot: Slot) => boolean): readonly string[] => slots.filter(fits).map(({ name }) => name);
    const major = majorOf(site.layout.data);
    if (status.isStandby) {
      const left = named(({ isLogical }) => isLogical && status.hasReceiver && major < DECODES_ON_STANDBY_SINCE);
      const idle = named(({ isLogical, isIdle }) => !isLogical && isIdle && status.hasReceiver);
      return {
        problems: [
          ...listed('logical slot', left).map(
            (each) =>
              `it has kept ${each} from its time as the primary: give each consumer a new slot on the primary, and run  pg_drop_replication_slot  here`,
          ),
          ...listed('physical slot', idle).map(
            (each) =>
              `this replica keeps WAL for ${each} without a consumer: connect that here, or give it a slot on the primary and run  pg_drop_replication_slot  here`,
          ),
        ],
      };
    }
    const lost = listed(
      'slot',
      named(({ isLost }) => isLost),
    ).map(
      (each) =>
        `PostgreSQL has given up ${each}, whose consumer was too far behind: drop or recreate each, and consider a higher max_slot_wal_keep_size`,
    );
    if (site.instance.peers.length === 1) return { problems: lost };
    const overridden = await holdConsumersBack(site, server, status, call);
    const isCopying = copiesSlots(site);
    const local = listed(
      'logical slot',
      named(({ isLogical, failsOver, isLost }) => isLogical && !isLost && !(failsOver && isCopying)),
    );
    const uncopied = await this.#uncopied(
      inspected,
      named(({ failsOver, isLost }) => failsOver && isCopying && !isLost),
    );
    const late = uncopied.filter((name) => performance.now() - this.#uncopiedSince.get(name)! > COPIED_WITHIN_MS);
    return {
      problems: [
        ...lost,
        ...overridden,
        ...local.map((each) => `a change of primary would lose ${each}: ${cureFor(major, isCopying)}`),
        ...listed('logical slot', late).map(
          (each) => `a replica cannot copy ${each}: let each consumer catch up, and look at the replica's log`,
        ),
      ],
      unreplicated: [
        ...local,
        ...listed('logical slot', uncopied).map((each) => `${each} that a replica has not copied yet`),
        ...listed(
          'physical slot',
          named(({ isLogical, isLost }) => !isLogical && !isLost),
        ),
      ],
    };
  }

  async #uncopied(inspected: Inspected, names: readonly string[]): Promise<readonly string[]> {
    const lacking = new Set<string>();
    for (const peer of inspected.site.instance.peers)
      if (names.length === 0 || inspected.status.senders.every(({ name }) => name !== slotOf(peer)))
        this.#copies.delete(peer.name);
      else for (const name of await this.#lackingAt(inspected, peer, names)) lacking.add(name);
    this.#uncopiedSince = new Map([...lacking].map((name) => [name, this.#uncopiedSince.get(name) ?? performance.now()]));
    return [...lacking];
  }

  async #lackingAt({ site, call }: Inspected, peer: Peer, wanted: readonly string[]): Promise<readonly string[]> {
    const lacking = (): readonly string[] => wanted.filter((name) => !this.#copies.get(peer.name)?.names.includes(name));
    if (lacking().length === 0 && performance.now() - this.#copies.get(peer.name)!.at < ASK_AGAIN_MS) return [];
    const rows = await withRemote(
      site,
      peer,
      { user: REPLICATION_USER, as: 'wal-sender', call, withinMs: ANSWER_MS },
      (session) => session.query<{ name: string }>(COPIES, { signal: call.signal, withinMs: ANSWER_MS }),
    ).catch(() => undefined);
    if (rows !== undefined) this.#copies.set(peer.name, { names: rows.map(({ name }) => name), at: performance.now() });
    return lacking();
  }
}

function cureFor(major: number, isCopying: boolean): string {
  if (major < SLOT_COPIES_SINCE) return `upgrade to PostgreSQL ${SLOT_COPIES_SINCE}, or drop those that are not needed`;
  return isCopying
    ? 'give each slot or its subscription the option  failover'
    : 'do not turn off sync_replication_slots or hot_standby_feedback';
}
