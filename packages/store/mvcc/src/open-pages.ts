// Reads what a keyspace keeps in memory from its pages. Leases and long keys may be millions, so they are read in slices.

import { leftoverRemovals } from './flush.js';
import { LeaseTable } from './leases/lease-table.js';
import { LongKeys } from './long-keys.js';
import { emptyState, readCompacted, readState, type StoredState } from './meta.js';
import type { PagesHome, PagesView, PageWrite } from './pages.js';
import { RewritablePages } from './rewritable-pages.js';
import type { Work } from './slicing.js';

export interface OpenedPages {
  readonly pages: RewritablePages;
  readonly view: PagesView;
  readonly stored: StoredState;
  /** The revision up to which the pages are physically compacted. */
  readonly compacted: number;
  readonly longKeys: LongKeys;
  readonly leases: LeaseTable;
  readonly leftovers: readonly PageWrite[];
}

/** The pages are closed again if the work fails or is cancelled. */
export function* openPages(home: PagesHome, branch: string, salt: number): Work<OpenedPages> {
  const pages = new RewritablePages(home.openCurrent());
  const view = pages.view();
  let opened: OpenedPages | undefined;
  try {
    const stored = readState(view, salt) ?? emptyState(branch);
    const compacted = readCompacted(view, salt);
    const longKeys = yield* LongKeys.read(view, salt);
    const leases = yield* LeaseTable.read(view, stored.flush, salt);
    const leftovers = leftoverRemovals(view, stored.revision, longKeys, salt);
    opened = { pages, view, stored, compacted, longKeys, leases, leftovers };
    return opened;
  } finally {
    if (opened === undefined) {
      view.close();
      pages.close();
    }
  }
}
