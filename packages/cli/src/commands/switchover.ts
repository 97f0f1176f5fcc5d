// `reknit switchover`.
import { switchOver } from '@reknit/operations/cluster';
import { formatElapsed } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import type { JsonFlag } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

export async function switchover(name: string, flags: JsonFlag & { readonly to?: string }): Promise<number> {
  const { line, paint } = terminalFor(flags);
  line(`  switching ${name} over${flags.to === undefined ? '' : ` to ${flags.to}`}…`);
  const { from, to, host, epoch, tookMs } = await switchOver(name, { to: flags.to, by: userName() });
  if (flags.json === true) jsonDocument({ format: 1, component: name, from, to, host: host ?? null, epoch, tookMs });
  const where = host === undefined ? '' : ` on ${host}`;
  line(
    `  ${paint.green('✔')} ${to}${where} is the primary in place of ${from}, and has taken a write (${formatElapsed(tookMs)})`,
  );
  return EXIT.ok;
}
