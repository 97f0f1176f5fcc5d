// The part of a declaration that a roll-back restores, and its digest.
import { createHash } from 'node:crypto';
import type { ProcessComponent } from './component.js';

/** The settings that decide how the program runs. Ports, probes and policies are left out: a roll-back must not undo them. */
export type RunSettings = Pick<ProcessComponent, 'command' | 'cwd' | 'env'>;

export const runSettingsOf = ({ command, cwd, env }: RunSettings): RunSettings => ({ command, cwd, env });

export const digestOf = (settings: RunSettings): string =>
  createHash('sha256')
    .update(JSON.stringify(runSettingsOf(settings)))
    .digest('hex');
