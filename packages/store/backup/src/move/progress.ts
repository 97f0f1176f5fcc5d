// The file from which a killed move goes on. It may be behind, because the target's own history tells what was written since.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { BEGIN_AGAIN, MoveError } from './move-error.js';
import type { MoveResult, Position } from './types.js';

export interface Progress {
  readonly format: 1;
  /** The cluster id in hex. */
  readonly sourceCluster: string;
  /** It is absent if the target was started from a file that somebody else saved. */
  readonly snapshot?: { readonly revision: number; readonly authRevision: number } | undefined;
  /** It is set once the target has been checked. */
  readonly position?: Position | undefined;
  /** It is set by the switch-over. */
  readonly result?: MoveResult | undefined;
}

export interface ProgressFile {
  /** It must exist. It holds the snapshot and the progress, and belongs to one running move. */
  readonly directory: string;
  /** Writes a file atomically and durably. */
  readonly replaceFile: (path: string, text: string) => void;
}

const pathIn = (directory: string): string => join(directory, 'progress.json');

export function readProgress(directory: string): Progress | undefined {
  let cause: unknown;
  try {
    const value: Progress = JSON.parse(readFileSync(pathIn(directory), 'utf8'));
    const revisions = value.position ? [value.position.source, value.position.target] : [value.snapshot?.revision];
    if (value.format === 1 && typeof value.sourceCluster === 'string' && revisions.every(Number.isSafeInteger)) return value;
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined;
    cause = error;
  }
  throw new MoveError('bad-directory', `${pathIn(directory)} is damaged or of another version`, BEGIN_AGAIN, { cause });
}

export const writeProgress = ({ directory, replaceFile }: ProgressFile, progress: Progress): void =>
  replaceFile(pathIn(directory), `${JSON.stringify(progress)}\n`);
