// Looks into the WAL that a copy has beyond its fork. Checkpoints and Reknit's own write checks are worth no page.
import { joined, type Said, say } from '@reknit/base/codes';
import type { Call } from '@reknit/model';
import type { Site } from './site.js';
import { readControlData } from './tools.js';
import { readRecords, UnreadWal, type WalRecord } from './wal-dump.js';

/** COMMIT PREPARED has this number, and so has a message outside a transaction. */
const NO_TRANSACTION = '0';

/** Whether the stopped copy may have a commit that a client saw, and that the primary lacks. An unreadable tail counts as one. */
export async function hasDoubtfulCommit(site: Site, call: Call): Promise<boolean> {
  const { isInDoubt = false, tailFrom } = call.clearance ?? {};
  if (!isInDoubt || tailFrom === undefined) return isInDoubt;
  const { reached, segmentBytes } = await readControlData(site.tools(call), site.layout.data);
  const checks = new Set<string>();
  let [hasRecord, hasCommit] = [false, false];
  // The message of a write check comes before its commit.
  const note = ({ manager, transaction, description }: WalRecord): void => {
    hasRecord = true;
    if (manager === 'LogicalMessage' && /prefix "reknit"|message size 0 /.test(description)) checks.add(transaction);
    if (manager === 'Transaction' && /^(COMMIT|PREPARE)/.test(description))
      hasCommit ||= transaction === NO_TRANSACTION || !checks.has(transaction);
  };
  try {
    await readRecords({ site, call }, { timeline: reached.timeline, from: tailFrom.offset, segmentBytes }, note);
    return hasCommit || !hasRecord;
  } catch (error) {
    if (error instanceof UnreadWal) return true;
    throw error;
  }
}

export const describeSetAside = (path: string): Said =>
  say('page.with-step', {
    finding: joined([
      'its former copy has commits that the primary lacks',
      `it is kept in ${path}`,
      "they were acknowledged only if the synchronous replica's disk lost writes in its restart",
    ]),
    step: `read the copy as docs/database-copies.md shows, and then remove it`,
  });
