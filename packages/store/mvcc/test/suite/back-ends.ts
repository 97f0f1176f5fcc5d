// Every behaviour is tested over both kinds of pages.
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { memoryPagesHome, type PagesHome } from '@reknit/mvcc';
import { lmdbPagesHome } from '@reknit/mvcc/lmdb';
import { atEnd, scratchDirectory } from '../../../../../tests/support/scratch.js';
import { testThread } from '../support/copy-thread.js';

export interface BackEnd {
  readonly name: string;
  newHome(): PagesHome;
}

export function backEnds(): readonly BackEnd[] {
  const root = scratchDirectory();
  return [
    { name: 'memory', newHome: () => memoryPagesHome() },
    { name: 'LMDB', newHome: () => lmdbPagesHome({ directory: mkdtempSync(join(root, 'home-')) }) },
  ];
}

export function backEndWithThread(): BackEnd {
  const root = scratchDirectory();
  const { copyThread } = testThread();
  return { name: 'LMDB and a thread', newHome: () => lmdbPagesHome({ directory: mkdtempSync(join(root, 'home-')), copyThread }) };
}

/** Closes it when the test ends, the newest first. */
export function closing<Resource extends { close(): void }>(resource: Resource): Resource {
  atEnd(() => resource.close());
  return resource;
}
