// Remembers the last cluster that this user started, so that later commands find it without flags.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { orElse } from '../common/files.js';

export interface LastUp {
  /** An absolute path. */
  readonly dataDir: string;
  readonly endpoints: readonly string[];
}

function statePath(): string {
  const { XDG_STATE_HOME } = process.env;
  const base = XDG_STATE_HOME?.startsWith('/') ? XDG_STATE_HOME : join(homedir(), '.local', 'state');
  return join(base, 'reknit', 'last-up.json');
}

/** A failure is ignored: the cluster runs without this file, and commands accept --endpoints. */
export function rememberUp(up: LastUp): void {
  try {
    mkdirSync(dirname(statePath()), { recursive: true });
    writeFileSync(statePath(), `${JSON.stringify(up)}\n`);
  } catch {
    // The home directory is not writable.
  }
}

export function readLastUp(): LastUp | undefined {
  const value: Partial<LastUp> | null = orElse(() => JSON.parse(readFileSync(statePath(), 'utf8')), null);
  if (typeof value?.dataDir !== 'string' || !Array.isArray(value.endpoints)) return undefined;
  return { dataDir: value.dataDir, endpoints: value.endpoints.map(String) };
}
