// The files of the page. They hold no data, so they need no token. A path is only looked up in their list, never on the disk.
import { readdir, readFile } from 'node:fs/promises';
import { extname } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';

const SITE = new URL('../../../dashboard/dist/site/', import.meta.url);

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};

export interface SiteFile {
  readonly type: string;
  readonly plain: Buffer;
  readonly gzipped: Buffer;
}

/** Returns the files by their paths. A checkout whose page was not built has none. */
export async function readSite(): Promise<ReadonlyMap<string, SiteFile>> {
  const files = new Map<string, SiteFile>();
  for (const name of await readdir(SITE).catch(() => [])) {
    const type = TYPES[extname(name)];
    if (type === undefined) continue;
    const plain = await readFile(new URL(name, SITE));
    files.set(name === 'index.html' ? '/' : `/${name}`, { type, plain, gzipped: await promisify(gzip)(plain) });
  }
  return files;
}
