// `reknit check`: shows whether each replica is whole, and whether all hold the same.
import { printable } from '@reknit/base';
import { checkReplicas } from '@reknit/operations/check';
import type { MemberScrub } from '@reknit/operations/cluster';
import type { ReplicaComparison } from '@reknit/repair';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import type { Paint } from '../output/sanitize.js';
import { printTable } from '../output/table.js';
import { createTerminal } from '../output/terminal.js';

export async function check(options: QueryOptions): Promise<number> {
  const { verdict, comparisons, scrubs } = await checkReplicas(options);
  if (options.json === true) jsonDocument<'check'>({ format: 1, verdict, comparisons, scrubs });
  else show(comparisons, scrubs);
  if (comparisons.every(({ revision }) => revision === undefined)) return EXIT.unreachable;
  return verdict === 'equal' ? EXIT.ok : EXIT.failed;
}

function show(comparisons: readonly ReplicaComparison[], scrubs: readonly MemberScrub[]): void {
  const terminal = createTerminal();
  const { line, paint } = terminal;
  const rows = comparisons.flatMap(({ keyspace, revision, replicas }) =>
    replicas.map(({ endpoint, hash, reason }) => [
      keyspace,
      endpoint.replace('http://', ''),
      revision === undefined ? '–' : `${revision}`,
      hash === undefined ? paint.yellow(reason ?? 'no answer') : hash.toString(16).padStart(8, '0'),
    ]),
  );
  printTable(terminal, ['keyspace', 'member', 'revision', 'hash'], rows);
  line();
  for (const each of comparisons) line(`  ${sentence(paint, each)}`);
  for (const { endpoint, state, damaged } of scrubs) {
    const member = endpoint.replace('http://', '');
    if (state === 'unanswered') line(`  ${paint.yellow('?')} ${member} did not report whether its stored data is intact`);
    if (state !== 'damaged') continue;
    line(`  ${paint.red('✗')} ${member} has damaged data: ${printable(damaged[0] ?? '')}`);
    line('    rebuild it from its peers with  reknit repair ; in a cluster of one member, its log says what to do');
  }
}

function sentence(paint: Paint, { keyspace, revision, verdict, replicas }: ReplicaComparison): string {
  const answered = replicas.filter(({ hash }) => hash !== undefined).length;
  if (verdict === 'equal')
    return `${paint.green('✔')} ${keyspace}: all ${replicas.length} have the same data at revision ${revision}`;
  if (verdict === 'different')
    return `${paint.red('✗')} ${keyspace}: members differ at revision ${revision}; see  reknit why , and  reknit repair  for the member that differs`;
  return `${paint.yellow('?')} ${keyspace}: only ${answered} of ${replicas.length} could be compared`;
}
