// Looks into the WAL that a copy has beyond its fork. Checkpoints and Reknit's own write checks are worth no page.
import type { Call } from '@reknit/recovery';
import type { Site } from './site.js';
import { lsnText } from './timelines.js';
import { readControlData, ToolFailure } from './tools.js';

/** A write check waits for the replica, so a tail has only a few of them. */
const RECORDS_MAX = 40;

/** Whether the stopped copy may have a commit that a client saw, and that the primary lacks. An unreadable tail counts as one. */
export async function hasDoubtfulCommit(site: Site, call: Call): Promise<boolean> {
  const { isInDoubt = false, tailFrom } = call.clearance ?? {};
  if (!isInDoubt || tailFrom === undefined) return isInDoubt;
  const tools = site.tools(call);
  const { timeline } = (await readControlData(tools, site.layout.data)).reached;
  const range = ['-p', site.layout.wal, '-t', `${timeline}`, '-s', lsnText(tailFrom.offset), '-n', `${RECORDS_MAX}`];
  const read = async (...filter: readonly string[]): Promise<readonly string[]> => {
    let output = '';
    await tools
      .run('pg_waldump', [...range, ...filter], { onOutput: (text) => void (output += text) })
      .catch((error: unknown) => {
        // It takes the end of the WAL for an error.
        if (!(error instanceof ToolFailure)) throw error;
      });
    return output.match(/rmgr: .*/g) ?? [];
  };
  if ((await read()).length === 0) return true;
  const checks = (await read('-r', 'LogicalMessage')).filter((line) => /prefix "reknit"|message size 0 /.test(line));
  const ends = await read('-r', 'Transaction');
  const commits = ends.filter((line) => /desc: (COMMIT|PREPARE)/.test(line));
  return ends.length === RECORDS_MAX || commits.some((line) => !checks.map(transactionOf).includes(transactionOf(line)));
}

const transactionOf = (line: string): string => /\btx: +(\d+)/.exec(line)?.[1] ?? line;

export const describeSetAside = (path: string): string =>
  `its former copy has commits that the primary lacks, and is kept in ${path}. They were acknowledged only if the synchronous replica's disk lost writes in its restart. Read the copy as docs/database-copies.md shows, and then remove it`;
