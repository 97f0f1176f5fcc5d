// Lists what was measured and found in order. What could not be seen is not listed, because seeing nothing proves nothing.
import { type Message, say } from '@reknit/base/codes';
import { clockSkew, isSkewed } from './catalogue/host.js';
import { dependencyDown, dependencySlow, nameNotResolved } from './catalogue/network.js';
import { descriptorsExhausted, outOfMemory, poolExhausted, threadsExhausted } from './catalogue/resources.js';
import { diskFull } from './catalogue/storage.js';
import { type CauseEntry, isNearLimit, says } from './cause-entry.js';
import type { CauseFacts } from './facts.js';

/** The program may have met a limit that was not measured, or only for a moment. So what its log asserts is never ruled out. */
export function ruledOutIn(facts: CauseFacts): Message | undefined {
  const { disks, otherFullDisks = [], process, host, peers, clients, clockOffsetMs, errors, waiting } = facts;
  if (facts.isPartial) return undefined;
  const checks = [
    [
      'disks',
      [diskFull],
      disks.length > 0 &&
        otherFullDisks.length === 0 &&
        disks.every(({ bytes, inodes }) => bytes !== undefined && !isNearLimit(bytes) && !isNearLimit(inodes)),
    ],
    [
      'memory',
      [outOfMemory, threadsExhausted],
      process && host?.memory && !isNearLimit(host.memory) && !isNearLimit(process.memory) && !process.memoryKills?.count,
    ],
    ['descriptors', [descriptorsExhausted], process?.descriptors && !isNearLimit(process.descriptors)],
    // The sockets of a process that the agent may not inspect look empty.
    ['queue', [poolExhausted], process?.descriptors && clients?.queued === 0],
    [
      'peers',
      [dependencyDown, dependencySlow, nameNotResolved],
      peers.length > 0 &&
        !waiting?.servers.length &&
        peers.every(({ reach, connections, retransmitting }) => !retransmitting && (reach === 'accepted' || connections > 0)),
    ],
    ['clock', [clockSkew], clockOffsetMs !== undefined && !isSkewed(clockOffsetMs)],
  ] as const;
  const isAsserted = ({ clue }: CauseEntry): boolean => errors.some((error) => clue !== undefined && says(error, clue));
  const causes = checks.flatMap(([name, entries, isInOrder]) =>
    isInOrder && !entries.some(isAsserted) ? say(`term.excluded-${name}`) : [],
  );
  return causes.length === 0 ? undefined : say('evidence.ruled-out', { causes });
}
