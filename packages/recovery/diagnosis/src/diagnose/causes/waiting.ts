// A hang, a full pool and a long queue are symptoms. This says whether a program waits, and for which server.
import { say } from '@reknit/base/codes';
import type { CauseEvidence } from '@reknit/model';
import { anyOf, describeProcess, describeSpan, isSilent, says, system } from './cause-entry.js';
import type { AwaitedServer, CauseFacts, Holder } from './facts.js';
import { describeJob } from './picture/differences.js';
import { nameAt } from './picture/usual.js';

const LINES_MAX = 3;

export const TIMEOUT: RegExp = /\bE(?:SOCKET)?TIMEDOUT\b|timed out|timeout(?:error|exception|\b(?![=:] ?\d))|deadline.exceeded/i;

/** It captures the setting of PHP-FPM or Apache. */
export const WORKER_LIMIT: RegExp = /reached ((?:pm\.)?max_children|MaxRequestWorkers)/;

export const FULL_POOL: RegExp = anyOf(
  /\bpool\b.{0,60}(?:exhausted|\bfull|is empty|timed? ?out|limit)|(?:timed? ?out|exhausted).{0,60}\bpool\b|QueuePool limit|Pool(?:Timeout|Error)/,
  /connection is not available|(?:acquir\w+|obtain|get|waiting for) (?:an? )?(?:free |idle |JDBC )?connection|RejectedExecution/,
  /worker_connections are not enough/,
  WORKER_LIMIT,
);

/** This limit counts the connections of clients too, which may be meant to stay open. */
export const CONNECTION_LIMIT: RegExp = /worker_connections/;

export const isWaiting = (facts: CauseFacts): boolean =>
  isSilent(facts) || facts.errors.some((error) => says(error, TIMEOUT) || says(error, FULL_POOL));

/** Whether something has had to wait too long. Otherwise many open requests may be polls or streams. */
const isOverdue = (facts: CauseFacts): boolean =>
  isWaiting({ ...facts, errors: facts.errors.filter((error) => !says(error, CONNECTION_LIMIT)) });

/** Without a measurement, more connections than usual are the best sign. A pool also grows while its users wait for something else. */
export function isAwaited(address: string, { waiting, peers }: CauseFacts): boolean {
  if (waiting !== undefined && !waiting.isUnmeasured) return waiting.servers.some((each) => each.address === address);
  return peers.some((peer) => peer.address === address && peer.connections > peer.usualConnections);
}

/** Returns the server that holds the program up. One request that is open for long may be a poll, and two equal servers decide nothing. */
export function stalledServer(facts: CauseFacts): AwaitedServer | undefined {
  if (!isWaiting(facts)) return undefined;
  const { servers = [] } = facts.waiting ?? {};
  const deaf = servers.filter(({ isSuspended, isUnread }) => isSuspended || isUnread);
  const crowded = servers.filter(
    ({ address, connections }) =>
      connections >= Math.max(2, (facts.peers.find((peer) => peer.address === address)?.connections ?? 0) / 2),
  );
  const [first, second] = deaf.length > 0 || !isOverdue(facts) ? deaf : crowded;
  const isTied = second !== undefined && second.connections === first?.connections && (first.name ?? first) !== second.name;
  return isTied ? undefined : first;
}

export function describeWait({
  address,
  name,
  connections: count,
  waitedMs = 0,
  process,
  isSuspended,
  isUnread,
}: AwaitedServer): CauseEvidence {
  const owner = name ?? (process && describeProcess(process));
  const server = owner === undefined ? address : say('term.server-at', { owner, address });
  const code = isSuspended
    ? 'evidence.awaited-server.suspended'
    : isUnread
      ? 'evidence.awaited-server.unread'
      : 'evidence.awaited-server';
  return system(say(code, { server, count, duration: describeSpan(waitedMs) }));
}

function describeHolder({ holds, count, server, ...process }: Holder): CauseEvidence {
  const values = { holder: describeProcess(process), server: server ?? say('term.this-server') };
  if (holds === 'connections' && (process.runs ?? 1) > 1)
    return system(say('evidence.job-holders', { ...values, count, holder: describeJob({ ...process, count }) }));
  return system(
    holds === 'lock' ? say('evidence.lock-process', values) : say('evidence.connection-holders', { count, ...values }),
  );
}

/** Tells who waits for whom in a few lines, whatever the verdict. They are not redacted yet. */
export function waitingIn({ waiting, picture }: CauseFacts): readonly CauseEvidence[] {
  const { servers = [], holders = [] } = waiting ?? {};
  const named = servers.map((server) => ({ ...server, name: server.name ?? (picture && nameAt(server.address, picture.now)) }));
  return [...named.slice(0, 2).map(describeWait), ...holders.map(describeHolder)].slice(0, LINES_MAX);
}
