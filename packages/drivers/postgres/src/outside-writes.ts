// Notices that a server which Reknit did not start has run on the data as a primary. It may have gone on in the same timeline, so no
// position shows its writes. The next start replaces the evidence, and therefore leaves a mark.
import { guardedFs as fs, readText } from '@reknit/linux/guarded-fs';
import { datasetOf, managedDataset } from './data-directory.js';
import type { Layout } from './layout.js';

/** It lies in the data, so that it goes wherever they go. */
const markOf = (layout: Layout): string => layout.inData('reknit-outside-writes');

/** The data may have been moved here from another instance. */
const OWN_COMMAND = /config_file=[^"]*\.reknit\/postgresql\.conf"/;

/** A standby takes no writes, and data that are still to be adopted have never been Reknit's. */
function wasRunFromOutside(layout: Layout): boolean {
  const lastCommand = readText(layout.inData('postmaster.opts'));
  if (lastCommand === '' || OWN_COMMAND.test(lastCommand) || fs.existsSync(layout.inData('standby.signal'))) return false;
  return managedDataset(layout) === datasetOf(layout.data);
}

export const hasOutsideWrites = (layout: Layout, isRunning: boolean): boolean =>
  fs.existsSync(markOf(layout)) || (!isRunning && wasRunFromOutside(layout));

/** Call it before each start. */
export function noteOutsideWrites(layout: Layout): void {
  if (wasRunFromOutside(layout)) layout.write(markOf(layout), '');
}

/** A promotion makes them the database's own. */
export function acceptOutsideWrites(layout: Layout): void {
  if (fs.existsSync(markOf(layout))) layout.remove(markOf(layout));
}
