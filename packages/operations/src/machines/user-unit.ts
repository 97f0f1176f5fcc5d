// Makes the unit of `reknit init` into one for a user's own systemd, for one reknit.yaml on this machine.
import { resolve } from 'node:path';
import { MAIN } from '../cluster/deployment/installation.js';
import { type PlanOptions, planUp } from '../cluster/start/plan-up.js';
import { readSettingsFile } from '../cluster/start/settings.js';
import { invalidError } from '../common/operation-error.js';
import { agentUnit } from './machine-files.js';
import { declaredDirectories, withMountOrder } from './mount-order.js';

/** systemd expands `%` in every setting, and `$` in commands. */
const plain = (text: string): string => text.replaceAll('%', '%%');
const quoted = (text: string): string => `"${plain(text).replace(/["\\]/g, '\\$&')}"`;
const commandLine = (words: readonly string[]): string => words.map((word) => quoted(word).replaceAll('$', () => '$$')).join(' ');

export async function userUnit(file: string, options: Pick<PlanOptions, 'data' | 'host'>): Promise<string> {
  const declared = await readSettingsFile(file, 'no unit was written');
  const { dataDir } = planUp(declared, options);
  const reknit = [process.execPath, MAIN];
  const host = options.host === undefined ? [] : ['--host', options.host];
  const start = [
    `WorkingDirectory=${plain(process.cwd())}`,
    // A user's systemd has a short PATH, without the directories of nvm and the like.
    ...(process.env.PATH === undefined ? [] : [`Environment=${quoted(`PATH=${process.env.PATH}`)}`]),
    `ExecStart=${commandLine([...reknit, 'up', '-f', resolve(file), '--data', dataDir, ...host])}`,
  ];
  if (start.some((line) => /[\r\n]|\\$/.test(line)))
    throw invalidError('a path has a line break, or ends with a backslash', 'a unit cannot name it, so rename it');
  const stop = commandLine([...reknit, 'down', '--data', dataDir]);
  const unit = agentUnit()
    .replace(/^#.*/, '# The agent with everything that it runs. "reknit unit" has written this file.')
    .replace(/^(#.*\n)?(Wants|After|RequiresMountsFor|Environment)=.*\n/gm, '')
    .replace(/^ExecStart=.*/m, () => start.join('\n'))
    .replace(/^ExecStop=.*/m, () => `ExecStop=/bin/sh -c 'test -z "$$MAINPID" || exec "$$@"' sh ${stop}`)
    .replace('multi-user.target', 'default.target');
  return withMountOrder(unit, [dataDir, ...declaredDirectories(declared)]);
}
