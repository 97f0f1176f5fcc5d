// Causes in a database that answers its own probe, but does not serve this client.

import type { Millis } from '@reknit/base';
import { joined, type Message, type Said, say } from '@reknit/base/codes';
import type { CauseEvidence } from '@reknit/model';
import { formatBytes } from '@reknit/model';
import { blameComponent, type Callee, calleeOf } from '../callees.js';
import { anyOf, type CauseEntry, confirmedIf, describeSpan, type Finding, isNearLimit, says } from '../cause-entry.js';
import type { CauseFacts, DatabaseActivity, DatabaseSession, DependencyFacts, LoggedError } from '../facts.js';
import { protocolIn } from '../protocols.js';
import { BLOCKED_MS_MIN, describeSession, headOfQueue, isBlocked, isInTransaction } from '../sessions.js';
import { isWaiting, stalledServer } from '../waiting.js';

/** A client that is at work sends its next statement sooner. */
const ABANDONED_MS_MIN: Millis = 5000;

const seen = (fact: Said): CauseEvidence => ({ source: 'database', ...fact });

/** The trouble of a database does not explain why a program waits for another server. */
function mayWaitFor({ addresses, relation }: DependencyFacts, facts: CauseFacts): boolean {
  const stalled = relation === 'self' ? undefined : stalledServer(facts);
  return isWaiting(facts) && (stalled === undefined || addresses.includes(stalled.address));
}

interface LockQueue {
  readonly waiters: readonly DatabaseSession[];
  /** One of the program's own, if it has any there. */
  readonly waiter: DatabaseSession;
  readonly holder: DatabaseSession | undefined;
}

function queueIn(
  { sessions, isFromTitles }: DatabaseActivity,
  isOwn: (session: DatabaseSession) => boolean,
): LockQueue | undefined {
  const waiters = sessions.filter(isBlocked);
  const waiter = waiters.find(isOwn) ?? waiters[0];
  if (waiter === undefined || (!isOwn(waiter) && sessions.some(isOwn))) return undefined;
  const holder = headOfQueue(waiter, sessions);
  if (holder === undefined && !waiter.awaitsLock) return undefined;
  // An old transaction that is only inferred to be the holder may have nothing to do with a brief wait.
  const lastedMs = Math.max(waiter.stateMs, isFromTitles ? 0 : (holder?.stateMs ?? 0));
  return lastedMs < BLOCKED_MS_MIN ? undefined : { waiters, waiter, holder };
}

function lockIn(dependency: DependencyFacts, facts: CauseFacts): Finding | undefined {
  const { name, database, clientPorts, relation } = dependency;
  const isOwn = ({ clientPort }: DatabaseSession): boolean => clientPorts.includes(clientPort);
  const queue = database && queueIn(database, isOwn);
  if (database === undefined || queue === undefined) return undefined;
  const { waiters, waiter, holder } = queue;
  const waits = mayWaitFor(dependency, facts);
  // A proxy hides whose sessions they are, so there must be a waiter for each of its connections.
  const isAffected = isOwn(waiter) || (waits && clientPorts.length > 0 && waiters.length >= clientPorts.length);
  const unproven = waits ? 'observed' : 'guessed';
  const isConfirmed = isAffected || (relation === 'self' && (facts.state === 'well' || facts.caller === 'waits'));
  const whose = holder !== undefined && isOwn(holder) ? 'own' : 'held';
  const held = `cause.database-lock.${whose}${database.isFromTitles ? '.likely' : ''}` as const;
  // The one that has waited longest is often a migration, behind which the others queue.
  const shown = waiters.toSorted((a, b) => b.stateMs - a.stateMs)[0]!;
  return {
    summary: holder ? say(held, { database: name, session: holder.id }) : say('cause.database-lock.awaited', { database: name }),
    support: isConfirmed ? 'confirmed' : unproven,
    ...(whose === 'own' ? { location: 'process' } : { blamed: blameComponent(dependency) }),
    evidence: [
      holder ? seen(describeSession(holder, database)) : oldestTransactionIn(database),
      seen(say('evidence.lock-waiters', { count: waiters.length, session: shown.id, statement: shown.statement })),
    ],
    nextStep: stepAgainstLock(database, queue, isConfirmed),
  };
}

function oldestTransactionIn(database: DatabaseActivity): CauseEvidence | undefined {
  const open = database.sessions.filter((each) => isInTransaction(each) && !isBlocked(each));
  const [oldest] = open.toSorted((a, b) => b.stateMs - a.stateMs);
  return oldest && seen(say('evidence.open-transactions', { count: open.length, oldest: describeSession(oldest, database) }));
}

/** Only a session that is known to hold the lock is ended. One that is at work may be a migration or a backup. */
function stepAgainstLock(
  { server, isFromTitles }: DatabaseActivity,
  { waiter, holder }: LockQueue,
  isConfirmed: boolean,
): Message {
  const isMysql = server === 'MySQL';
  if (holder === undefined || isFromTitles)
    return isMysql ? say('fix.database-lock.active.mysql') : say('fix.database-lock.find', { session: waiter.id });
  const isAbandoned = isConfirmed && holder.state.startsWith('idle in transaction') && holder.stateMs >= ABANDONED_MS_MIN;
  if (isAbandoned)
    return say(isMysql ? 'fix.database-lock.abandoned.mysql' : 'fix.database-lock.abandoned', { session: holder.id });
  return isMysql ? say('fix.database-lock.active.mysql') : say('fix.database-lock.active', { session: holder.id });
}

export const databaseLock: CauseEntry = {
  name: 'database-lock',
  precedence: 170,
  location: 'dependency',
  afterChange: 'load',
  meaning: "The program's queries wait for a lock that another transaction holds.",
  confirmedBy: "the database lists the program's sessions as blocked, or PostgreSQL's process titles do",
  clue: /due to lock timeout|lock wait timeout|\b(?:55P03|40P01)\b|could not obtain lock on|error: {1,2}deadlock detected|deadlock found when|BUSY Redis is busy/i,
  fromError(error, facts) {
    const { words, blamed } = calleeOf(error, facts);
    return {
      summary: say(says(error, /deadlock/i) ? 'cause.database-lock.deadlock' : 'cause.database-lock.failed', { service: words }),
      ...(protocolIn(error) === 'MySQL' && { nextStep: say('fix.database-lock.mysql') }),
      ...(protocolIn(error) === 'Redis' && { nextStep: say('fix.database-lock.redis') }),
      support: 'said',
      blamed,
    };
  },
  fromState: (facts) => facts.dependencies.flatMap((dependency) => lockIn(dependency, facts) ?? [])[0],
  texts: {
    'cause.database-lock.awaited': 'queries wait for a lock in {database}',
    'cause.database-lock.deadlock': 'its queries fail on a deadlock in {service}',
    'cause.database-lock.failed': 'its queries fail on a lock in {service}',
    'cause.database-lock.held': 'queries wait for a lock in {database}, which session {session} holds',
    'cause.database-lock.held.likely': 'queries wait for a lock in {database}, which session {session} probably holds',
    'cause.database-lock.own.likely': 'queries wait for a lock in {database}, which its own session {session} probably holds',
    'cause.database-lock.own': 'queries wait for a lock in {database}, which its own session {session} holds',
    'fix.database-lock': 'find the transaction that holds the lock; PostgreSQL lists it in  pg_stat_activity',
    'fix.database-lock.abandoned': 'finish that transaction, or roll it back with  select pg_terminate_backend({session})',
    'fix.database-lock.mysql': 'find the transaction that holds the lock, with  show engine innodb status',
    'fix.database-lock.redis': 'find the script that keeps Redis busy; the log of Redis names it',
    'fix.database-lock.active': 'find out what that session does, with  select * from pg_stat_activity where pid = {session}',
    'fix.database-lock.abandoned.mysql': 'finish that transaction, or roll it back with  KILL {session}',
    'fix.database-lock.active.mysql':
      'look at the sessions with  SHOW FULL PROCESSLIST , and at their transactions in  information_schema.INNODB_TRX',
    'fix.database-lock.find':
      'see who blocks it with  select pg_blocking_pids({session}) , and finish the transaction at the head of that queue',
  },
};

function slowCommandIn(dependency: DependencyFacts): Finding | undefined {
  const slow = dependency.database?.slowCommand;
  if (slow === undefined) return undefined;
  return {
    summary: say('cause.slow-query.command', { ...slow, database: dependency.name }),
    support: 'observed',
    blamed: blameComponent(dependency),
    evidence: [seen(say('evidence.slow-command', { count: slow.count, duration: describeSpan(slow.totalMs) }))],
    nextStep: say('fix.slow-query.command'),
  };
}

export const slowQuery: CauseEntry = {
  name: 'slow-query',
  precedence: 350,
  location: 'dependency',
  afterChange: 'load',
  meaning:
    'The program waits for statements that run for long in a database, or for commits that await a replica. No lock blocks them.',
  fromState(facts) {
    const awaited = facts.dependencies.filter((each) => mayWaitFor(each, facts));
    const [command] = awaited.flatMap((each) => slowCommandIn(each) ?? []);
    if (command !== undefined) return command;
    for (const dependency of awaited) {
      const { name, database, relation, clientPorts } = dependency;
      const slow = database?.sessions
        .filter(({ clientPort }) => (relation === 'self' ? facts.caller !== undefined : clientPorts.includes(clientPort)))
        .find((each) => each.state === 'active' && each.stateMs >= BLOCKED_MS_MIN && !isBlocked(each));
      if (slow === undefined || database === undefined) continue;
      return {
        summary: say(slow.awaitsReplica ? 'cause.slow-query.replica' : 'cause.slow-query', { database: name }),
        ...(slow.awaitsReplica && { nextStep: say('fix.slow-query.replica') }),
        support: 'observed',
        blamed: blameComponent(dependency),
        evidence: [seen(describeSession(slow, database))],
      };
    }
    return undefined;
  },
  texts: {
    'cause.slow-query': 'slow queries run in {database}',
    'cause.slow-query.command': '{database} is kept busy by the slow command {command}, from the session at {client}',
    'cause.slow-query.replica': 'commits in {database} wait for a synchronous replica',
    'fix.slow-query': 'look at the plan of that statement with  explain  and check its indexes',
    'fix.slow-query.command': 'make that client send cheaper or fewer commands;  SLOWLOG GET  shows their arguments',
    'fix.slow-query.replica': 'bring that replica back, or make the replication asynchronous if you can accept that risk',
  },
};

const isAtLimit = ({ database }: DependencyFacts): boolean => isNearLimit(database?.connections);

function withoutConnections(dependency: DependencyFacts, support: Finding['support']): Finding {
  const { connections, sessions } = dependency.database!;
  const counts = new Map<string, number>();
  for (const { client } of sessions) counts.set(client, (counts.get(client) ?? 0) + 1);
  const clients = [...counts]
    .sort((a, b) => b[1] - a[1])
    .slice(0, 3)
    .map(([client, count]) => say('evidence.client-connections', { count, client }));
  const { clientPorts, siblingConnections = [] } = dependency;
  const held = siblingConnections.reduce((sum, count) => sum + count, clientPorts.length);
  // The restart of an instance that holds far fewer than the others would free too little.
  const isOwnLeak = held > connections.limit / 2 && 2 * clientPorts.length >= Math.max(...siblingConnections);
  return {
    summary: say(isOwnLeak ? 'cause.database-connections.leaked' : 'cause.database-connections.full', {
      database: dependency.name,
      setting: connections.setting,
    }),
    support,
    ...(isOwnLeak ? { location: 'process' } : { blamed: blameComponent(dependency) }),
    evidence: [seen(joined([say('evidence.connections', { used: connections.used, limit: connections.limit }), ...clients]))],
  };
}

export const databaseConnections: CauseEntry = {
  name: 'database-connections',
  precedence: 240,
  location: 'dependency',
  afterChange: 'load',
  meaning: 'A database accepts no more connections.',
  confirmedBy: 'the database counts as many connections as it allows',
  clue: /too many (?:clients|connections)|connection slots are reserved|(?:code|sqlstate)\W{1,4}53300|max number of clients|max_(?:user_connections|client_conn)/i,
  fromError(error, facts) {
    const full = facts.dependencies.find(isAtLimit);
    if (full !== undefined) return withoutConnections(full, 'confirmed');
    const { words, blamed } = calleeOf(error, facts);
    return {
      summary: isAboutItself(error, blamed, facts)
        ? say('cause.database-connections.own')
        : say('cause.database-connections.reported', { service: words }),
      support: 'said',
      blamed,
    };
  },
  fromState({ dependencies, caller }) {
    const full = dependencies.find(isAtLimit);
    return full && withoutConnections(full, full.relation === 'self' && caller !== undefined ? 'observed' : 'guessed');
  },
  texts: {
    'cause.database-connections.full': '{database} has reached its connection limit ({setting})',
    'cause.database-connections.leaked':
      '{database} has reached its connection limit ({setting}), and this program holds most of them',
    'cause.database-connections.own': 'it has reached its connection limit',
    'cause.database-connections.reported': '{service} has reached its connection limit',
    'fix.database-connections': 'shrink the pools of the clients that hold the connections, or raise the limit',
  },
};

/** A database gives its probe its own errors. The health page of a program passes on those of its database. */
const isAboutItself = ({ source }: LoggedError, blamed: Finding['blamed'], { probe }: CauseFacts): boolean =>
  source === 'probe' && blamed === undefined && probe?.path === undefined;

/** Some clients drop the code at the start of a server's error. */
const refusals = (): readonly (readonly [clue: RegExp, reason: Message, nextStep: Message])[] => [
  [/OOM command not allowed|command not allowed when used memory/, say('term.at-maxmemory'), say('fix.writes-refused.memory')],
  [/\bMISCONF\b/, say('term.cannot-save'), say('fix.writes-refused.disk')],
  [
    /READONLY You can't|write against a read only|in a read-only transaction|--(?:super-)?read-only option/,
    say('term.read-only'),
    say('fix.writes-refused.replica'),
  ],
  [/\bNOREPLICAS\b|Not enough good replicas/, say('term.too-few-replicas'), say('fix.writes-refused.replicas')],
];

export const writesRefused: CauseEntry = {
  name: 'writes-refused',
  precedence: 260,
  location: 'dependency',
  afterChange: 'abrupt',
  meaning: 'A database refuses writes: it is a replica, has reached `maxmemory`, or cannot save.',
  confirmedBy: 'Redis is at `maxmemory`, or the login of a probe finds the server read-only',
  clue: anyOf(...refusals().map(([clue]) => clue)),
  fromError(error, facts) {
    const isReadOnly = (callee: Pick<Callee, 'dependency'>): boolean =>
      callee.dependency?.database?.isReadOnly === true && says(error, /read.?only/i);
    const { words, blamed, dependency } = calleeOf(
      error,
      facts,
      (each) => isNearLimit(each.dependency?.database?.memory) || isReadOnly(each),
    );
    const [, reason, nextStep] = refusals().find(([clue]) => says(error, clue)) ?? [];
    const memory = says(error, /OOM|when used memory/) ? dependency?.database?.memory : undefined;
    if (reason === undefined || nextStep === undefined) return undefined;
    return {
      summary: isAboutItself(error, blamed, facts)
        ? say('cause.writes-refused.own', { reason })
        : say('cause.writes-refused.dependency', { service: words, reason }),
      support: confirmedIf(isNearLimit(memory) || isReadOnly({ dependency })),
      nextStep,
      blamed,
      evidence: [
        memory && seen(say('evidence.database-memory', { used: formatBytes(memory.used), limit: formatBytes(memory.limit) })),
      ],
    };
  },
  texts: {
    'cause.writes-refused.dependency': '{service} refuses writes, because {reason}',
    'cause.writes-refused.own': 'it refuses writes, because {reason}',
    'fix.writes-refused': 'connect to the primary, or give the database the memory or disk that it lacks',
    'fix.writes-refused.disk': "check the space and the permissions of the database's directory; its log gives the reason",
    'fix.writes-refused.memory': 'raise maxmemory, or see what fills it with  redis-cli --bigkeys',
    'fix.writes-refused.replica': 'connect to the primary; if that server is meant to be it, find out what made it read-only',
    'fix.writes-refused.replicas': 'bring its replicas back',
  },
};

export const schemaMismatch: CauseEntry = {
  name: 'schema-mismatch',
  precedence: 270,
  location: 'deployment',
  afterChange: 'any',
  meaning: 'A database, table or column that the program uses does not exist.',
  clue: /\b(?:relation|column|table|database) \S{1,130} (?:of relation \S{1,70} )?does(?: not|n't) exist|no such (?:table|column)|has no column named|unknown (?:column|database) \\?['"`]|\b42P01\b/i,
  fromError(error, { isJob }) {
    if (says(error, /\bdatabase \S{1,130} does(?: not|n't) exist|unknown database/i))
      return { summary: say('cause.schema-mismatch.database'), support: 'said', nextStep: say('fix.schema-mismatch.database') };
    return { summary: say('cause.schema-mismatch'), support: 'said', ...(isJob && { nextStep: say('fix.schema-mismatch.job') }) };
  },
  texts: {
    'cause.schema-mismatch': "the database's schema lacks a table or column that it uses",
    'cause.schema-mismatch.database': 'the database that it asks for does not exist on that server',
    'fix.schema-mismatch': 'run the missing migration, or deploy the version that fits the schema',
    'fix.schema-mismatch.database': 'check the name of the database and the address of the server, or create the database',
    'fix.schema-mismatch.job': 'check the name in its error for a typo, and that the earlier migrations have run',
  },
};
