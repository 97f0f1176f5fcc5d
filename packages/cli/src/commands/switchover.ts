// `reknit switchover`.
import { describeUnreplicated, switchOver, unreplicatedBy } from '@reknit/operations/cluster';
import { formatElapsed } from '@reknit/operations/common';
import { EXIT } from '../exit-codes.js';
import type { ConfirmFlag, RoutedFlags } from '../flag-values.js';
import { note } from '../output/events.js';
import { jsonDocument } from '../output/json.js';
import { terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

export async function switchover(
  name: string,
  flags: RoutedFlags & ConfirmFlag & { readonly to?: string; readonly dryRun?: boolean },
): Promise<number> {
  const terminal = terminalFor(flags);
  const { line, paint } = terminal;
  const acceptsLoss = flags.confirm?.includes(name) === true;
  // Otherwise the primary refuses, and names the loss itself.
  const known = acceptsLoss || flags.dryRun === true ? await unreplicatedBy(name, flags.remote) : [];
  for (const text of known) note(terminal, describeUnreplicated(name, text));
  if (flags.dryRun === true) {
    if (flags.json === true) jsonDocument<'switchover'>({ format: 1, component: name, dryRun: true, unreplicated: known });
    line(
      `  ${known.length === 0 ? 'No unreplicated data were found' : `A switchover needs  --confirm ${name} `}. This was a dry run: nothing was changed.`,
    );
    return EXIT.ok;
  }
  line(`  switching ${name} over${flags.to === undefined ? '' : ` to ${flags.to}`}…`);
  const request = { to: flags.to, by: userName(flags), acceptsLoss };
  const { from, to, host, epoch, tookMs, unreplicated: lost = [] } = await switchOver(name, request, flags.remote);
  const unreplicated = [...new Set([...known, ...lost])];
  for (const text of lost.filter((each) => !known.includes(each))) note(terminal, `warning: ${to} does not have ${text}`);
  if (flags.json === true)
    jsonDocument<'switchover'>({ format: 1, component: name, from, to, host: host ?? null, epoch, tookMs, unreplicated });
  const where = host === undefined ? '' : ` on ${host}`;
  line(`  ${paint.green('✔')} ${to}${where} is the primary instead of ${from}, and has taken a write (${formatElapsed(tookMs)})`);
  return EXIT.ok;
}
