// Sorts the sockets of one network by the listener to which they belong.
import type { Connection, ListenerLook } from '@reknit/diagnosis/causes';
import type { SocketEntry, SocketFamily, SocketTables } from '@reknit/linux';

export const FAMILIES: readonly SocketFamily[] = ['ipv4', 'ipv6', 'unix'];

export interface NetworkReading {
  readonly at: number;
  readonly byName: ReadonlyMap<SocketEntry['name'], readonly SocketEntry[]>;
  readonly isComplete: boolean;
}

/** The connections of a Unix socket have no counters, so they are read only to see whether a queue moves. */
export function readNetwork(
  tables: SocketTables,
  families: readonly SocketFamily[],
  at: number,
  closed: 'with-closed' | 'open-only',
): NetworkReading {
  const readings = families.map((family) => {
    if (family !== 'unix') return tables.read(family, 'all');
    const listeners = tables.read(family, 'listeners');
    return listeners.entries.some(({ unread }) => unread > 0) ? tables.read(family, 'all') : listeners;
  });
  if (closed === 'with-closed' && families.some((family) => family !== 'unix')) readings.push(tables.readClosed());
  // A connection that ends between the two readings is in both.
  const entries = new Map(readings.flatMap((each) => each.entries).map((entry) => [entry.id, entry]));
  return { at, byName: Map.groupBy(entries.values(), ({ name }) => name), isComplete: readings.every((each) => each.isComplete) };
}

/** Returns a look for each port or path of these listeners that still exists. */
export function looksAt(
  listeners: readonly Pick<SocketEntry, 'inode' | 'name'>[],
  { at, byName, isComplete }: NetworkReading,
  isCheck: (entry: SocketEntry) => boolean = () => false,
): readonly ListenerLook[] {
  return [...Map.groupBy(listeners, ({ name }) => name)].flatMap(([name, wanted]) => {
    const all = byName.get(name) ?? [];
    const own = all.filter(({ state, inode }) => state === 'listening' && wanted.some((each) => each.inode === inode));
    if (own.length === 0) return [];
    const connections = all
      .filter((entry) => entry.state !== 'listening' && own.some(({ host }) => host === 0 || host === entry.host))
      .map((entry): Connection => {
        const { id, inode, unread, packetsIn, packetsOut, receivedAgoMs, sentAgoMs, ackedBytes } = entry;
        const state = entry.state === 'closed' ? 'closed' : inode === 0 ? 'queued' : 'open';
        return {
          id,
          state,
          unread: typeof name === 'string' ? 0 : unread,
          packetsIn,
          packetsOut,
          receivedAgoMs,
          sentAgoMs,
          ackedBytes,
          isCheck: isCheck(entry),
        };
      });
    const queued = own.reduce((sum, { unread }) => sum + unread, 0);
    return {
      at,
      name,
      identity: Math.min(...own.map(({ id }) => id)),
      queued,
      abandoned: own[0]?.abandoned,
      connections,
      isComplete,
    };
  });
}
