// A reboot in the middle of `reknit grow` may leave neither the single machine nor the fleet with the programs. So the start of the
// fleet's host goes on with the takeover.
import { spawn } from 'node:child_process';
import { warnings } from '../../common/progress.js';
import { LOCKS } from '../../install/host-paths.js';
import { isLedByMachine, noteOnGrowth, readGrowthRecord } from '../deployment/growth-record.js';
import { MAIN } from '../deployment/installation.js';

/** The takeover waits for the agent, and its lines go where those of this command go. */
export function resumeTakeover(dataDir: string): void {
  const note = noteOnGrowth(dataDir);
  if (note !== undefined) warnings.publish(`warning: ${note}`);
  if (!isLedByMachine(readGrowthRecord(dataDir)?.stage)) return;
  const { PATH, HOME } = process.env;
  const words = ['-o', LOCKS.takeover, process.execPath, MAIN, 'takeover', '--data', dataDir];
  spawn('flock', words, { detached: true, env: { PATH, HOME }, stdio: ['ignore', 'inherit', 'inherit'] })
    .on('error', (error) => warnings.publish(`warning: the takeover cannot go on by itself: ${error.message}`))
    .unref();
}
