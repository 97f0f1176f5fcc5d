// A copy of a data directory takes its links along, so its server would write into files of the original.
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import { listPids, readLink, readProcFile } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';

export interface LinkedData {
  readonly data: string;
  /** The entries of the data that may be links. */
  readonly names: readonly string[];
  /** Where the data lay when a server last ran on them. */
  readonly former: string | undefined;
  /** It matches the names of the database's processes, each of which has its data as its working directory. */
  readonly program: RegExp;
}

const realPathOf = (path: string): string | undefined => attempt(() => fs.realpathSync(path));

/** @throws if a link leads to files that the data at the former path use too, or those of a server that runs on this machine */
export function requireOwnLinks({ data, names, former, program }: LinkedData): void {
  const links = names.filter((name) => attempt(() => fs.readlinkSync(join(data, name))) !== undefined);
  if (links.length === 0) return;
  const served = listPids().flatMap((pid) =>
    program.test(readProcFile(pid, 'comm').trim()) ? readLink(`/proc/${pid}/cwd`) : [],
  );
  const others = [...new Set([former ?? '', ...served])].filter((each) => each !== '' && realPathOf(each) !== realPathOf(data));
  for (const name of links) {
    const target = realPathOf(join(data, name));
    const other = target && others.find((each) => realPathOf(join(each, name)) === target);
    if (other !== undefined)
      throw new Error(
        `${join(data, name)} leads to ${target}, which the data in ${other} use too: point the link at a copy of those files, or stop the server of ${other} and move that directory away`,
      );
  }
}
