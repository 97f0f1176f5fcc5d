// Writes a site to a directory that may hold other files. A record of checksums says which files an earlier run wrote, and only
// those are replaced. It is written last, so that an interrupted run can be repeated.
import { createHash, randomUUID } from 'node:crypto';
import { lstatSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { invalidError, OperationError, systemReason } from '@reknit/operations/common';
import type { Site } from './site.js';

const RECORD = '.reknit-lab';
const RECORD_HEAD = '# Files written by reknit lab\n';

const lineOf = (name: string, content: Buffer): string => `${createHash('sha256').update(content).digest('hex')}  ${name}\n`;

export function writeSite(site: Site, directory: string): void {
  try {
    mkdirSync(directory, { recursive: true });
    const record = RECORD_HEAD + [...site].map(([name, content]) => lineOf(name, content)).join('');
    refuseForeignFiles(site, directory, record);
    for (const [name, content] of site) replace(join(directory, name), content);
    replace(join(directory, RECORD), record);
  } catch (error) {
    if (error instanceof OperationError) throw error;
    throw new OperationError(`cannot write the lab to ${directory}: ${systemReason(error)}`, 'name another directory with --out');
  }
}

function refuseForeignFiles(site: Site, directory: string, record: string): void {
  /** Returns the content of the file, if it exists. A link or a directory is always foreign. */
  const readOwn = (name: string, isOwn: (content: Buffer) => boolean): Buffer | undefined => {
    const path = join(directory, name);
    const stat = lstatSync(path, { throwIfNoEntry: false });
    if (stat === undefined) return undefined;
    const content = stat.isFile() ? readFileSync(path) : undefined;
    if (content !== undefined && isOwn(content)) return content;
    throw invalidError(
      `${path} was not written by reknit lab, or has been changed since`,
      'move it away, or name another directory with --out',
    );
  };
  const known = record + (readOwn(RECORD, (content) => content.toString().startsWith(RECORD_HEAD)) ?? '');
  for (const name of site.keys()) readOwn(name, (content) => known.includes(lineOf(name, content)));
}

function replace(path: string, content: Buffer | string): void {
  const scratch = `${path}.${randomUUID()}`;
  try {
    writeFileSync(scratch, content, { flag: 'wx' });
    renameSync(scratch, path);
  } finally {
    rmSync(scratch, { force: true });
  }
}
