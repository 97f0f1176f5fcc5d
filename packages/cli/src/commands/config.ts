// `reknit config check`: reports every mistake in a reknit.yaml without starting anything.
import { formatDuration } from '@reknit/base';
import type { ReknitFile } from '@reknit/host/components';
import { isDatabase, lineOf, nearbyFile } from '@reknit/operations/cluster';
import { plural } from '@reknit/operations/common';
import { checkFile } from '@reknit/operations/preflight';
import { EXIT } from '../exit-codes.js';
import { describeComponents } from '../output/components.js';
import { jsonDocument } from '../output/json.js';
import { sanitize } from '../output/sanitize.js';
import { createTerminal } from '../output/terminal.js';

const FILE_DEFAULT = 'reknit.yaml';

interface CheckOptions {
  readonly json?: boolean;
  /** Whether a warning fails the check. By default it does not, because files are also checked where they do not run. */
  readonly strict?: boolean;
  readonly file?: string;
  readonly host?: string;
  readonly data?: string;
  readonly replaces?: string;
}

export async function configCheck(
  named: string | undefined,
  { json = false, strict = false, file = named ?? nearbyFile() ?? FILE_DEFAULT, ...where }: CheckOptions,
): Promise<number> {
  const { file: read, problems, warnings: doubts, obstacles, refusals, remarks } = await checkFile(file, where);
  const ok = read !== undefined && refusals.length === 0 && !(strict && doubts.length > 0);
  const warnings = [...doubts, ...remarks];
  if (json)
    jsonDocument<'config'>({
      format: 1,
      file,
      ok,
      problems,
      ...(warnings.length > 0 && { warnings }),
      ...(obstacles.length > 0 && { obstacles }),
    });
  else if (read !== undefined) describe(`${file} ${refusals.length > 0 ? 'is refused' : verdict({ warnings, obstacles })}`, read);
  else {
    for (const problem of problems) console.error(sanitize(lineOf(file, problem)));
    console.error(`${plural(problems.length, 'mistake')} in ${sanitize(file)}`);
  }
  const others = json ? [] : warnings.filter((each) => !refusals.includes(each));
  for (const warning of others) console.error(sanitize(`warning: ${warning}`));
  for (const refusal of refusals) console.error(sanitize(refusal));
  return ok ? EXIT.ok : EXIT.usage;
}

function verdict({ warnings, obstacles }: Readonly<Record<'warnings' | 'obstacles', readonly string[]>>): string {
  if (obstacles.length > 0) return 'is valid, but would not run on this machine';
  return warnings.length === 0 ? 'is valid' : `is valid, with ${plural(warnings.length, 'warning')}`;
}

function describe(heading: string, { cluster, components, fleet, backup }: ReknitFile): void {
  const terminal = createTerminal();
  const hosts = Object.keys(fleet?.hosts ?? {});
  const without = fleet === undefined && components.some(isDatabase) ? 'a private store' : 'no store nodes';
  const nodes = cluster === undefined ? without : plural(cluster.perHost ? hosts.length : (cluster.nodes ?? 3), 'node');
  terminal.line(`${heading}: ${nodes}, ${plural(components.length, 'component')}`);
  if (hosts.length > 0) terminal.line(`  on ${plural(hosts.length, 'host')}: ${hosts.join(', ')}`);
  if (backup !== undefined) terminal.line(`  ${describeBackup(backup)}`);
  for (const line of describeComponents(components)) terminal.line(`  ${line}`);
  for (const each of components) if (each.backup !== undefined) terminal.line(`  ${each.name}: ${describeBackup(each.backup)}`);
}

function describeBackup({ to, keyFile, everyMs, keepMs, verifyEveryMs }: NonNullable<ReknitFile['backup']>): string {
  const schedule = `a snapshot every ${formatDuration(everyMs)}, kept for ${formatDuration(keepMs)}`;
  return `backup to ${to}, ${keyFile === undefined ? 'not ' : ''}encrypted: ${schedule}, verified every ${formatDuration(verifyEveryMs)}`;
}
