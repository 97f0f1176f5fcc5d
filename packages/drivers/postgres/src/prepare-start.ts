// Ensures that the next process is a standby without an upstream, or a primary that is closed to clients.

import { guardedFs as fs, listDirectory } from '@reknit/linux/guarded-fs';
import type { Call } from '@reknit/model';
import { writeAccess } from './access.js';
import { prepareAccessState } from './access-state.js';
import { prepareArchive } from './backup/archive-command.js';
import {
  cleanAlterSystem,
  NOBODY,
  writeBackupSettings,
  writeSettings,
  writeStartScript,
  writeSynchronous,
  writeUpstream,
} from './configuration.js';
import { incarnationOf, readControl, readOnlyMark, renewIncarnation, rewindMark } from './data-directory.js';
import { settleHold } from './held-jobs.js';
import type { Layout } from './layout.js';
import { noteOutsideWrites } from './outside-writes.js';
import type { Site } from './site.js';
import { writeStandalone } from './standalone.js';
import { contains, forgetTimeline, readLineage, timelinesAfter, tipOf } from './timelines.js';
import { type ControlData, readControlIfIntact } from './tools.js';
import { settleWalVolume } from './wal-volume.js';

export async function prepareStart(site: Site, call: Call, as: 'replica' | 'primary'): Promise<void> {
  const { layout, instance } = site;
  await site.claim();
  site.volume.noteStart();
  if (readControl(layout.data) === undefined || fs.existsSync(rewindMark(layout)))
    throw new Error(`${layout.data} has no usable data: it needs a clone of the primary first`);
  noteOutsideWrites(layout);
  await settleWalVolume(layout);
  await prepareAccessState(site, call);
  const tools = site.tools(call);
  // The server refuses a damaged pg_control itself. Its failed starts lead to a scan, and so to a new copy.
  const control = await readControlIfIntact(tools, layout.data);
  if (as === 'primary' && readControl(layout.data)?.isCleanPrimary !== true)
    throw new Error(`${layout.data} was not shut down cleanly as a primary: it must start as a replica`);
  for (const mark of [readOnlyMark(layout), layout.inData('standby.signal')])
    if (as === 'primary') layout.remove(mark);
    else layout.write(mark, '');
  layout.remove(layout.inData('promote'));
  for (const name of listDirectory(layout.own).filter((each) => each.startsWith('.s.PGSQL.'))) fs.rmSync(layout.inOwn(name));
  if (control !== undefined && !fs.existsSync(layout.inData('backup_label'))) forgetUnreachableTimelines(layout, control);
  if (incarnationOf(layout) === undefined) renewIncarnation(layout);
  settleHold(site);
  cleanAlterSystem(site);
  writeUpstream(site, undefined);
  // The checkpointer switches the waiting on, and may be late to reload. So a strict server waits from its start.
  writeSynchronous(layout, instance.mode === 'strict' ? [NOBODY] : []);
  writeAccess(site, as === 'primary' ? 'closed' : 'open');
  writeSettings(site, { data: layout.data, control });
  writeStartScript(site, tools.directory);
  writeBackupSettings(site);
  writeStandalone(site);
  await prepareArchive(site);
}

/** A diverged standby may have fetched the history of a timeline that it cannot enter. It would then refuse to start. */
function forgetUnreachableTimelines(layout: Layout, { reached }: ControlData): void {
  const own = tipOf(readLineage(layout, reached.timeline));
  const [newest, ...others] = timelinesAfter(layout, own.number);
  if (newest === undefined || contains(readLineage(layout, newest), own, reached.offset)) return;
  for (const number of [newest, ...others])
    if (!contains(readLineage(layout, number), own, reached.offset)) forgetTimeline(layout, number);
}
