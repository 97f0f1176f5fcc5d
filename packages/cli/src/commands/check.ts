// `reknit check`: is each replica whole, and do all hold the same? The members' hashes at one revision are compared, in
// both keyspaces; then each member reads and checks all that it has stored.
import { printable } from '@reknit/base';
import { createEtcdStoreClient } from '@reknit/drivers';
import { connectionOptions, currentEndpoints, findCluster, type MemberScrub, scrubMember } from '@reknit/operations/cluster';
import { OperationError } from '@reknit/operations/common';
import { compareReplicas, type ReplicaComparison } from '@reknit/recovery';
import { createNodeClock } from '@reknit/runtime/node';
import { EXIT, type ExitCode } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import type { Paint } from '../output/sanitize.js';
import { renderTable } from '../output/table.js';
import { createTerminal } from '../output/terminal.js';

const TIMEOUT_MS = 3000;

export async function check(options: QueryOptions): Promise<number> {
  const found = findCluster(options.endpoints);
  if (found.endpoints.length === 0)
    throw new OperationError('this agent has no nodes, and so no replicas', 'name the members with  --endpoints', 'invalid');
  const endpoints = options.endpoints === undefined ? await currentEndpoints(found) : found.endpoints;
  const store = createEtcdStoreClient(endpoints, connectionOptions(found));
  const comparisons = await compareReplicas({ store, clock: createNodeClock(), endpoints, timeoutMs: TIMEOUT_MS });
  store.close();
  const scrubs = await Promise.all(endpoints.map((endpoint) => scrubMember(found, endpoint, TIMEOUT_MS)));
  const isWhole = scrubs.every(({ state }) => state === 'whole' || state === 'unsupported');
  const compared = verdictOf(comparisons);
  // Equal hashes say nothing of the index, so they do not make a member that is damaged or unread equal to the others.
  const verdict = compared === 'equal' && !isWhole ? 'incomplete' : compared;
  if (options.json === true) jsonDocument({ format: 1, verdict, comparisons, scrubs });
  else show(comparisons, scrubs);
  return exitCodeOf(comparisons, verdict);
}

const verdictOf = (comparisons: readonly ReplicaComparison[]): ReplicaComparison['verdict'] =>
  comparisons.find(({ verdict }) => verdict === 'different')?.verdict ??
  comparisons.find(({ verdict }) => verdict === 'incomplete')?.verdict ??
  'equal';

function exitCodeOf(comparisons: readonly ReplicaComparison[], verdict: ReplicaComparison['verdict']): ExitCode {
  if (comparisons.every(({ revision }) => revision === undefined)) return EXIT.unreachable;
  return verdict === 'equal' ? EXIT.ok : EXIT.failed;
}

function show(comparisons: readonly ReplicaComparison[], scrubs: readonly MemberScrub[]): void {
  const { line, paint } = createTerminal();
  const rows = comparisons.flatMap(({ keyspace, revision, replicas }) =>
    replicas.map(({ endpoint, hash, reason }) => [
      keyspace,
      endpoint.replace('http://', ''),
      revision === undefined ? '–' : `${revision}`,
      hash === undefined ? paint.yellow(reason ?? 'no answer') : hash.toString(16).padStart(8, '0'),
    ]),
  );
  const head = ['keyspace', 'member', 'revision', 'hash'].map((title) => paint.dim(title));
  for (const each of renderTable(head, rows, '  ')) line(each);
  line();
  for (const each of comparisons) line(`  ${sentence(paint, each)}`);
  for (const { endpoint, state, damaged } of scrubs) {
    const member = endpoint.replace('http://', '');
    if (state === 'unanswered') line(`  ${paint.yellow('?')} ${member} did not say whether its stored data are whole`);
    if (state !== 'damaged') continue;
    line(`  ${paint.red('✗')} ${member} has damaged data: ${printable(damaged[0] ?? '')}`);
    line('    rebuild it from its peers with  reknit repair ; the log of a single member names its cure');
  }
}

function sentence(paint: Paint, { keyspace, revision, verdict, replicas }: ReplicaComparison): string {
  const answered = replicas.filter(({ hash }) => hash !== undefined).length;
  if (verdict === 'equal') return `${paint.green('✔')} ${keyspace}: all ${replicas.length} hold the same at revision ${revision}`;
  if (verdict === 'different')
    return `${paint.red('✗')} ${keyspace}: members differ at revision ${revision}; see  reknit why , and  reknit repair  for the one that is alone`;
  return `${paint.yellow('?')} ${keyspace}: only ${answered} of ${replicas.length} could be compared`;
}
