// A reboot or a kill in the middle of `reknit grow` may leave neither the single machine nor the fleet with the programs. So the main
// process of a fleet's host goes on with a takeover that nobody leads.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { reasonOf } from '../../common/operation-error.js';
import { warnings } from '../../common/progress.js';
import { LOCKS } from '../../install/host-paths.js';
import { isLedByMachine, noteOnGrowth, readGrowthRecord } from '../deployment/growth-record.js';
import { MAIN } from '../layout/installation.js';

const LOOK_EVERY_MS = 2000;
/** A takeover that exits with an error needs a person, and each attempt writes that error. */
const AFTER_ERROR_MS = 30_000;

/** It does not keep this process from exiting. The takeover waits for the agent, and its lines go where those of this command go. */
export function resumeTakeovers(dataDir: string): void {
  const note = noteOnGrowth(dataDir);
  if (note !== undefined) warnings.publish(`warning: ${note}`);
  standBy(dataDir).catch((error: unknown) => warnings.publish(`warning: a takeover cannot go on by itself: ${reasonOf(error)}`));
}

async function standBy(dataDir: string): Promise<never> {
  const { PATH, HOME } = process.env;
  const unlessLed = ['--nonblock', '--conflict-exit-code=0', '--no-fork', LOCKS.takeover];
  const words = [...unlessLed, process.execPath, MAIN, 'takeover', '--data', dataDir];
  for (; ; await delay(LOOK_EVERY_MS, undefined, { ref: false })) {
    if (!isLedByMachine(readGrowthRecord(dataDir)?.stage)) continue;
    const takeover = spawn('flock', words, { detached: true, env: { PATH, HOME }, stdio: ['ignore', 'inherit', 'inherit'] });
    takeover.unref();
    const [code] = await once(takeover, 'exit');
    if (code > 0) await delay(AFTER_ERROR_MS, undefined, { ref: false });
  }
}
