// Which files of an instance go along when its `user:` changes.
import { dirname } from 'node:path';
import { attempt } from '@reknit/base';
import { isClosedTo, withAncestors } from '@reknit/launch';
import { type Cancellation, handOver, isInterrupted, needsHandOver, type OwnedFiles, type Owner, ownerFor } from '@reknit/linux';
import { guardedFs as fs, listDirectory } from '@reknit/linux/guarded-fs';
import { CONFIGURATION_FILE } from './data-directory.js';
import { serversIn } from './other-server.js';

/** The names that Redis and Reknit give to what they write. */
const OWN_NAME = /^(reknit-|reknit\.conf|appendonlydir|temp-|lost\+found$)|\.(rdb|aof)\b|\.(log|pid|sock)$/;
const NAMED_MAX = 3;

const filesOf = (home: string, scratch?: string): OwnedFiles => ({
  home,
  marker: CONFIGURATION_FILE,
  others: () => (scratch === undefined ? [] : [scratch]),
});

/** The owner of a directory can replace all that is in it, so one that Redis shares with other files keeps its owner. */
function whyShared(data: string, owner: Owner): string | undefined {
  const others = isInterrupted({ home: data }) ? [] : listDirectory(data).filter((name) => !OWN_NAME.test(name));
  if (others.length === 0) return undefined;
  const names = `${others.slice(0, NAMED_MAX).join(', ')}${others.length > NAMED_MAX ? ' and more' : ''}`;
  return `${data} cannot be given to uid ${owner.uid}, because it also holds ${names}: move that away, or stop the instance and change the owner with  chown -R`;
}

/** Root can use the files as they are. */
const mayStay = (data: string, owner: Owner): boolean => owner.uid === 0 && whyShared(data, owner) !== undefined;

/** It changes nothing. @throws if the server's user could not get its data */
export function requireUsableData(data: string, ids: Owner | undefined): void {
  const owner = ownerFor(ids);
  if (owner === undefined || owner.uid === 0) return;
  const isClosed = (path: string): boolean =>
    isClosedTo(
      owner.uid,
      attempt(() => fs.statSync(path)),
    );
  const closed = withAncestors(dirname(data)).find(isClosed);
  if (closed !== undefined)
    throw new Error(`the server's user (uid ${owner.uid}) may not enter ${closed}: name a directory that it can reach in  data:`);
  const shared = needsHandOver(filesOf(data), owner) ? whyShared(data, owner) : undefined;
  if (shared !== undefined) throw new Error(shared);
}

interface Directories {
  readonly data: string;
  readonly scratch: string | undefined;
}

/** It does nothing unless the last server had another user. @throws with cause and cure */
export async function handOverData({ data, scratch }: Directories, ids: Owner | undefined, signal: Cancellation): Promise<void> {
  const [files, owner] = [filesOf(data, scratch), ownerFor(ids)];
  if (owner === undefined || !needsHandOver(files, owner) || mayStay(data, owner)) return;
  requireUsableData(data, ids);
  if ((await serversIn(data)).length > 0) throw new Error(`another server uses ${data}; stop it first`);
  await handOver(files, owner, signal).catch((error: unknown) => {
    // A share may show root's files as another user's, and refuse to change that.
    if (owner.uid !== 0 || signal.aborted) throw error;
  });
}
