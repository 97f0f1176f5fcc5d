// `reknit keyspace recover`: prints the plan, or carries out the one that is approved.
import { prepareShardFromBackup, type ShardSourceOptions } from '@reknit/operations/backup';
import { invalidError } from '@reknit/operations/common';
import { noSurvivor, type RecoverOptions, type RecoveryPlan, recoverKeyspace } from '@reknit/operations/keyspaces';
import { EXIT } from '../exit-codes.js';
import type { QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { stepPrinter, succeed, type Terminal, terminalFor } from '../output/terminal.js';

type Flags = QueryOptions &
  Omit<RecoverOptions, 'from' | 'onStep'> &
  Omit<ShardSourceOptions, 'onProgress'> & { readonly from?: RecoveryPlan['from'] };

export async function recover(name: string, { from = 'survivor', ...flags }: Flags): Promise<number> {
  if (from !== 'backup' && (flags.storage ?? flags.file ?? flags.to ?? flags.branch) !== undefined)
    throw invalidError('--storage, --file, --to and --branch choose a backup', 'add  --from backup , or leave them out');
  const terminal = terminalFor(flags);
  const onStep = stepPrinter(terminal);
  const backup: RecoverOptions['from'] = (keyspace, index) =>
    prepareShardFromBackup({ ...flags, keyspace, index, onProgress: (text) => onStep('waiting', text) });
  const recovered = await recoverKeyspace(name, { ...flags, from: from === 'backup' ? backup : from, onStep }).finally(
    terminal.endProgress,
  );
  const { outcome, plan, withoutSurvivor } = recovered;
  if (flags.json === true) jsonDocument<'keyspace'>({ format: 1, command: 'recover', ...recovered });
  if (withoutSurvivor.length > 0) terminal.line(`  ${terminal.paint.yellow(noSurvivor(name, withoutSurvivor).message)}`);
  if (plan === undefined) {
    terminal.line(
      `  ${flags.shard === undefined ? `every shard of ${name}` : `${name}/${flags.shard}`} has its majority; nothing was changed`,
    );
    return EXIT.ok;
  }
  if (outcome === 'planned') {
    printPlan(terminal, plan);
    return EXIT.usage;
  }
  succeed(terminal, `recovered ${plan.shards.map(({ index }) => `${name}/${index}`).join(', ')}`);
  if (!plan.off.every(isRemoved)) terminal.line('  start the lost members again, or take them out with  reknit member remove');
  return withoutSurvivor.length === 0 ? EXIT.ok : EXIT.failed;
}

/** The cluster knows a removed member only by its id. */
const isRemoved = (member: string): boolean => /^[0-9a-f]{16}$/.test(member);

function printPlan({ line, paint }: Terminal, { id, keyspace, shards, off }: RecoveryPlan): void {
  for (const { index, keeps, loses } of shards) {
    line(`  ${paint.bold(`${keyspace}/${index}`)}`);
    line(`    keeps  ${keeps}`);
    line(`    loses  ${paint.yellow(loses)}`);
  }
  line();
  line('  Revisions jump, and earlier ones count as compacted. A lock whose key is lost can be taken again at once.');
  const names = off.map((member) => (isRemoved(member) ? `${member} (removed)` : member));
  if (off.length > 0) line(`  These members must be off, and not only unreachable: ${paint.bold(names.join(', '))}`);
  if (!off.every(isRemoved))
    line('  If they can come back with their data, wait for them instead. After the recovery they delete these replicas.');
  line();
  line(
    `  Nothing was changed. To continue, repeat this command with  --approve ${id}${off.length > 0 ? ` --off ${off.join()}` : ''}`,
  );
}
