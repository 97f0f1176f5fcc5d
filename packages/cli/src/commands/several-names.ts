// Runs a command that was given several names.
import { findCluster, subjectsNamed } from '@reknit/operations/cluster';
import { readFromEach, routeOf } from '@reknit/operations/fleet';
import type { Command } from 'commander';
import { EXIT } from '../exit-codes.js';
import { printLine } from '../output/terminal.js';

/**
 * Logs are merged if this host has them all. Other commands take one name after the other, and stop at the first failure.
 * @param run runs the command for some of the names
 */
export async function runForEach(
  command: Command,
  names: readonly string[],
  run: (names: readonly string[]) => Promise<number>,
): Promise<number> {
  const { endpoints, host, follow = false } = command.opts();
  const isLogs = command.name() === 'logs';
  const { dataDir } = findCluster(endpoints);
  const routes = await Promise.all(names.map((target) => (endpoints ? undefined : routeOf(dataDir, { host, target }))));
  // A mistyped name must not leave the work half done.
  for (const [at, name] of names.entries())
    if (routes[at] === undefined && !(isLogs && name === 'agent')) subjectsNamed(dataDir, name);
  if (isLogs)
    return routes.every((route) => route === undefined)
      ? await run(names)
      : await readFromEach(names, (name) => run([name]), { isEndless: follow, onLine: printLine });
  for (const [at, name] of names.entries()) {
    const left = names.slice(at + 1);
    let code: number = EXIT.failed;
    try {
      code = await run([name]);
    } finally {
      if (code !== EXIT.ok && left.length > 0) printLine('stderr', `  Stopped at ${name}. Not changed: ${left.join(', ')}.`);
    }
    if (code !== EXIT.ok) return code;
  }
  return EXIT.ok;
}
