// `reknit grow`.
import { text } from 'node:stream/consumers';
import { invalidError } from '@reknit/operations/common';
import { growFleet, runTakeover } from '@reknit/operations/grow';
import { passwordPrompt } from '../ask-password.js';
import { EXIT } from '../exit-codes.js';
import { jsonDocument } from '../output/json.js';
import { createTerminal, printLine, stepPrinter, succeed, terminalFor } from '../output/terminal.js';
import { showRollout } from './apply.js';
import { exitOnSignal } from './install.js';

interface GrowFlags {
  readonly prepare?: boolean;
  readonly undo?: boolean;
  readonly confirm?: readonly string[];
  readonly data?: string;
  readonly json?: boolean;
}

export async function grow(dir: string, origin: string, flags: GrowFlags): Promise<number> {
  const [, host, path] = /^([^:/]+):(\/.+)$/.exec(origin) ?? [];
  if (host === undefined || path === undefined)
    throw invalidError(
      `"${origin}" names no file on a host`,
      'write its host and its whole path, such as a:/srv/shop/reknit.yaml',
    );
  if (flags.prepare && flags.undo) throw invalidError('--prepare and --undo exclude each other', 'leave one out');
  const [terminal, errors] = [terminalFor(flags), createTerminal(process.stderr)];
  using _ = exitOnSignal(`a step that ${host} has begun goes on there; run the command again to continue`);
  const grown = await growFleet(dir, {
    ...flags,
    host,
    path,
    askPassword: passwordPrompt(),
    onStep: stepPrinter(terminal),
    onLine: (stream, line) => printLine(flags.json === true ? 'stderr' : stream, line),
  }).finally(terminal.endProgress);
  const { outcome, file, problems, warnings, next } = grown;
  if (flags.json === true) jsonDocument<'grow'>({ format: 1, ...grown });
  for (const line of warnings) errors.line(`warning: ${line}`);
  for (const each of problems)
    errors.line(`  ${errors.paint.red('✗')} ${each.host === null ? '' : `${each.host}: `}${each.text}`);
  if (outcome === 'refused') {
    errors.line(`reknit: nothing was stopped; correct that on the hosts or in ${file}, and run this again`);
    return EXIT.failed;
  }
  const texts = {
    prepared: `all hosts can run ${file}`,
    grown: `the fleet runs what ${file} declares`,
    undone: `the fleet runs nothing, and ${origin} has the data again`,
  };
  succeed(terminal, texts[outcome]);
  for (const line of next) terminal.line(`  ${line}`);
  return EXIT.ok;
}

/** The part of `reknit grow` that the growing machine runs. It goes on when its connection is lost. */
export async function takeover(dataDir: string): Promise<number> {
  process.on('SIGHUP', () => undefined);
  await runTakeover(dataDir, await text(process.stdin), { rollOut: showRollout, onStep: stepPrinter(createTerminal()) });
  return EXIT.ok;
}
