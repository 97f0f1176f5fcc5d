// `reknit keyspace create`, `list`, `describe`, `disarm` and `delete`, and `reknit member drain`.
import type { KeyspaceDescription, ShardDescription } from '@reknit/client';
import { lacksMajority } from '@reknit/model';
import { formatBytes, formatCount, plural } from '@reknit/operations/common';
import {
  type CreateKeyspaceOptions,
  createKeyspace,
  type DeleteKeyspaceOptions,
  type DisarmOptions,
  type DrainOptions,
  deleteKeyspace,
  describeKeyspace,
  describeMissingDomains,
  describeMoves,
  describeProgress,
  disarmKeyspace,
  drainMember,
  listKeyspaces,
} from '@reknit/operations/keyspaces';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { printTable } from '../output/table.js';
import { stepPrinter, succeed, type Terminal, terminalFor } from '../output/terminal.js';

export async function create(name: string, options: QueryOptions & CreateKeyspaceOptions): Promise<number> {
  const keyspace = await createKeyspace(name, options);
  const { line, paint } = terminalFor(options);
  if (options.json === true) jsonDocument<'keyspace'>({ format: 1, command: 'create', keyspace });
  line(
    `  ${paint.green('✔')} created ${name}: ${plural(keyspace.shards, 'shard')} with ${plural(keyspace.replicas, 'replica')} each`,
  );
  line('  snapshots and exports do not hold this keyspace; the backup that reknit.yaml declares does');
  return EXIT.ok;
}

export async function list(options: QueryOptions): Promise<number> {
  const { keyspaces, draining, held } = await listKeyspaces(options);
  const terminal = terminalFor(options);
  if (options.json === true) jsonDocument<'keyspace'>({ format: 1, command: 'list', keyspaces, draining, held });
  const rows = keyspaces.map(({ name, shards, replicas }) => [terminal.paint.bold(name), `${shards}`, `${replicas}`]);
  if (rows.length === 0) terminal.line('  no keyspaces besides default; create one with  reknit keyspace create NAME');
  else printTable(terminal, ['keyspace', 'shards', 'replicas'], rows);
  printRebalancing(terminal, draining, held);
  return EXIT.ok;
}

/** Says why replicas do not follow the weights. */
function printRebalancing({ line }: Terminal, draining: readonly string[], isHeld: boolean): void {
  if (draining.length > 0) line(`  drained or draining: ${draining.join(', ')}`);
  if (isHeld) line('  rebalancing is held back, so no move begins');
}

export async function describe(name: string, options: QueryOptions): Promise<number> {
  const keyspace = await describeKeyspace(name, options);
  const { draining, held: isHeld } = await listKeyspaces(options);
  const terminal = terminalFor(options);
  if (options.json === true) jsonDocument<'keyspace'>({ format: 1, command: 'describe', keyspace });
  const rows = keyspace.shards.map((shard) => [
    `${name}/${shard.index}`,
    shard.members.join(', '),
    shard.leader ?? '–',
    shard.keys === undefined ? '–' : formatCount(shard.keys),
    sizeOf(shard.bytes),
    terminal.paint.yellow(noteOn(shard, keyspace)),
  ]);
  printTable(terminal, ['shard', 'members', 'leader', 'keys', 'size', ''], rows);
  const byName = keyspace.members.toSorted((left, right) => left.name.localeCompare(right.name, 'en', { numeric: true }));
  const members = byName.map((member) => {
    const held = keyspace.shards.filter((shard) => shard.members.includes(member.name));
    const bytes = held.reduce((sum, shard) => sum + (shard.bytes ?? 0), 0);
    return [member.name, member.domain ?? '–', `${member.weight}`, `${member.replicas}`, formatBytes(bytes)];
  });
  terminal.line();
  printTable(terminal, ['member', 'failure domain', 'weight', 'replicas', 'size'], members);
  const forgotten = describeMissingDomains(keyspace);
  if (forgotten !== undefined) terminal.line(`  ${terminal.paint.yellow(forgotten)}`);
  printRebalancing(terminal, draining, isHeld);
  if (keyspace.shards.some((shard) => shard.error !== undefined && lacksMajority(shard)))
    terminal.line(`  a shard has no majority: bring its members back, or see the plan of  reknit keyspace recover ${name}`);
  return keyspace.shards.every(({ leader, error }) => leader !== undefined && error === undefined) ? EXIT.ok : EXIT.failed;
}

export async function disarm(name: string, options: QueryOptions & DisarmOptions): Promise<number> {
  const terminal = terminalFor(options);
  const onDisarmed = (shard: string): void => void succeed(terminal, `disarmed ${shard}`);
  const { disarmed, failing } = await disarmKeyspace(name, { ...options, onDisarmed });
  if (options.json === true) jsonDocument<'keyspace'>({ format: 1, command: 'disarm', name, disarmed, failing });
  if (failing.length > 0)
    terminal.line(`  left out ${plural(failing.length, 'shard')} with another fault; see  reknit keyspace describe ${name}`);
  else if (disarmed.length === 0) terminal.line(`  no shard of ${name} has an alarm`);
  return failing.length === 0 ? EXIT.ok : EXIT.failed;
}

export async function remove(name: string, options: QueryOptions & DeleteKeyspaceOptions): Promise<number> {
  await deleteKeyspace(name, options);
  const { line, paint } = terminalFor(options);
  if (options.json === true) jsonDocument<'keyspace'>({ format: 1, command: 'delete', name });
  line(`  ${paint.green('✔')} deleted ${name}`);
  return EXIT.ok;
}

export async function drain(member: string, options: QueryOptions & Omit<DrainOptions, 'onStep'>): Promise<number> {
  const terminal = terminalFor(options);
  const drained = await drainMember(member, { ...options, onStep: stepPrinter(terminal) }).finally(terminal.endProgress);
  if (options.json === true) jsonDocument<'keyspace'>({ format: 1, command: 'drain', ...drained });
  const { member: name, outcome, moves } = drained;
  if (outcome === 'cancelled') succeed(terminal, `${name} may hold replicas again`);
  if (outcome === 'drained') succeed(terminal, `${name} holds no shard; take it out with  reknit member remove ${name}`);
  if (outcome === 'under-way') terminal.line(`  under way; follow it with  reknit member drain ${name}`);
  if (outcome !== 'planned') return EXIT.ok;
  const rows = moves.map(({ keyspace, shard, from, to, bytes }) => [`${keyspace}/${shard}`, from, to, sizeOf(bytes)]);
  if (rows.length > 0) printTable(terminal, ['shard', 'from', 'to', 'size'], rows);
  terminal.line(`  ${describeMoves(moves)} would move; nothing was changed`);
  return EXIT.ok;
}

const sizeOf = (bytes: number | undefined): string => (bytes === undefined ? '–' : formatBytes(bytes));

function noteOn(shard: ShardDescription, keyspace: KeyspaceDescription): string {
  const { error, move, members, unavailable } = shard;
  const domains = keyspace.members.flatMap(({ name, domain }) => (members.includes(name) ? (domain ?? []) : []));
  const shared = domains.find((domain, at) => domains.indexOf(domain) < at);
  const moving = move && ['moving', move.from && `from ${move.from}`, move.to && `to ${move.to} (${describeProgress(shard)})`];
  return [
    error,
    unavailable.length > 0 && `unavailable: ${unavailable.join(', ')}`,
    shared && `replicas share the failure domain ${shared}`,
    moving?.filter(Boolean).join(' '),
  ]
    .filter(Boolean)
    .join('; ');
}
