// Keeps the secrets that Reknit writes into a project out of its repository.
import { appendFileSync, closeSync, constants, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { orElse } from './files.js';

const APPEND_WITHOUT_LINK: number = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NOFOLLOW;

/** Adds the patterns to the directory's `.gitignore`, once. A full or read-only disk must not stop a start, so it never throws. */
export function hideFromGit(directory: string, what: string, patterns: readonly string[]): void {
  const path = join(directory, '.gitignore');
  const heading = `# Reknit's ${what}. To commit them, keep this line and remove the patterns.`;
  const known = orElse(() => readFileSync(path, 'utf8'), '');
  if (known.includes(heading) || /^\*$/m.test(known)) return;
  const text = `${known === '' ? '' : '\n'}${[heading, ...patterns].join('\n')}\n`;
  orElse(() => {
    const file = openSync(path, APPEND_WITHOUT_LINK, 0o644);
    orElse(() => appendFileSync(file, text), undefined);
    closeSync(file);
  }, undefined);
}
