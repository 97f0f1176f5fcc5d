// The hosts of a fleet as `reknit host add`, `replace` and `remove` have left them. Gossip carries the roster, so it reaches a host that
// was away, needs no store, and outlives the loss of one.
import * as v from 'valibot';

const text = v.pipe(v.string(), v.nonEmpty());
const HOST = { name: text, address: text };

/** Of two rosters that were made at the same time, the one with the higher id counts. */
export const ROSTER_STAMP = v.object({ version: v.pipe(v.number(), v.safeInteger(), v.minValue(0)), id: v.string() });

export const ROSTER = v.object({
  ...ROSTER_STAMP.entries,
  /** Each has the `host:port` of its agent. */
  hosts: v.array(v.object(HOST)),
  removed: v.array(v.object({ ...HOST, by: text })),
  /** A member that gets its first spare needs `cluster.replaceAfter`. */
  replaceAfterMs: v.optional(v.number()),
});

export type Roster = v.InferOutput<typeof ROSTER>;
export type RosterStamp = v.InferOutput<typeof ROSTER_STAMP>;
export type RosterHost = Roster['hosts'][number];

export const isNewer = (one: RosterStamp, other: RosterStamp): boolean =>
  one.version > other.version || (one.version === other.version && one.id > other.id);

/** Another machine may later get the name or the address of a removed host, so both must match. */
export const isSameHost = (one: RosterHost, other: RosterHost): boolean =>
  one.name === other.name && one.address === other.address;

export const removalOf = (roster: Pick<Roster, 'removed'> | undefined, host: RosterHost): Roster['removed'][number] | undefined =>
  roster?.removed.find((each) => isSameHost(each, host));

/** Only a host's own list can name a removed host, so this drops nothing from a roster as it was made. */
export const remainingHosts = (roster: Roster): readonly RosterHost[] =>
  roster.hosts.filter((host) => removalOf(roster, host) === undefined);
