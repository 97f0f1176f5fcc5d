// Loads a program from its bundle, which is much faster than loading its six hundred modules. `npm run build` and the launcher
// bundle after compiling (scripts/pack.mjs). After any other compilation the bundles are stale, and the modules run instead.
import { readFileSync, statSync } from 'node:fs';

const HOME: URL = new URL('packed/', import.meta.url);

/** @param modules loads the same as the packed file of that name */
export async function packed<Program>(
  name: 'agent' | 'dashboard' | 'error' | 'member' | 'program' | 'tasks',
  modules: () => Promise<Program>,
): Promise<Program> {
  return isWanted() && isCurrent(HOME) ? import(new URL(`${name}.js`, HOME).href) : modules();
}

/** A user who debugs or profiles needs the modules. */
const isWanted = (): boolean => process.execArgv.length === 0 && process.env.REKNIT_TRACE === undefined;

/** Nothing was compiled or installed since: `stamp.json` names files that are written anew then, with the time of each. */
export function isCurrent(home: URL): boolean {
  try {
    const stamp: Readonly<Record<string, number>> = JSON.parse(readFileSync(new URL('stamp.json', home), 'utf8'));
    return Object.entries(stamp).every(([file, writtenAt]) => statSync(new URL(file, home)).mtimeMs === writtenAt);
  } catch {
    return false;
  }
}
