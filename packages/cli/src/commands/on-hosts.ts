// Runs a command on the hosts of the fleet that it is about, one after the other, and stops at the first failure.

import { resolve } from 'node:path';
import { directoryOfFile, findCluster, nearestDirectory, otherHostOfDatabase, scheduledJobAt } from '@reknit/operations/cluster';
import { orElse } from '@reknit/operations/common';
import { digestOfFile, type Route, reach, readFromEach, routeOf } from '@reknit/operations/fleet';
import { EXIT } from '../exit-codes.js';
import type { RoutedFlags } from '../flag-values.js';
import { createTerminal, printLine } from '../output/terminal.js';
import { userName } from '../user-name.js';

export interface Typed {
  /** The first word after `reknit`. */
  readonly command: string;
  /** Runs the command with other flags. */
  readonly action: (flags: object) => Promise<number>;
  readonly target: string | undefined;
  /** One host of a database speaks for all: this one if it can, or else the first that reports. */
  readonly database: string | undefined;
  /** Whether it changes the declaration, and so prefers the directory here to that of the last `up`. */
  readonly isNearest: boolean;
  readonly rollsOut: boolean | undefined;
  readonly flags: RoutedFlags & { readonly fleet?: boolean; readonly follow?: boolean };
}

/** @returns the exit code, or undefined if the command is for this host alone */
export async function runOnHosts(typed: Typed): Promise<number | undefined> {
  const { command, target, database, isNearest, rollsOut, flags } = typed;
  const host = flags.host ?? (database && (await otherHostOfDatabase(database)));
  const named = flags.data ?? (flags.file && (await directoryOfFile(flags.file)));
  const data = named ?? (isNearest ? nearestDirectory(undefined) : orElse(() => findCluster(undefined).dataDir, undefined));
  // Any host of a scheduled job speaks for all, but each has its own log.
  if (host === undefined && target !== undefined && command !== 'logs' && scheduledJobAt(data, target)) return undefined;
  const route = await routeOf(data, { ...flags, host, target });
  if (route === undefined) return undefined;
  const code =
    rollsOut === true && (target === undefined || route.isComponent) && route.hosts.length > 1
      ? await (await import('./apply.js')).rollOutInFleet(typed.action, route.own, { ...flags, data: data! })
      : undefined;
  return code ?? (await runInTurn(typed, route));
}

async function runInTurn({ command, action, flags }: Typed, route: Route): Promise<number> {
  const file = (command === 'apply' || command === 'pages') && flags.file !== undefined ? resolve(flags.file) : undefined;
  const origin = { by: `${userName()}@${route.own}`, digest: file && digestOfFile(file) };
  const run = async (host: string, isFollowed = false): Promise<number> => {
    const remote = await reach(route, host, { ...origin, isFollowed });
    return await action({ ...flags, ...(file && { file }), host, remote });
  };
  if (command === 'bundle') return await run(route.hosts[0]!);
  if (flags.follow) process.stdout.once('error', () => process.exit(EXIT.ok));
  if (command === 'logs') return await readFromEach(route.hosts, run, { isEndless: flags.follow === true, onLine: printLine });
  const { line, paint } = createTerminal(flags.json === true ? process.stderr : process.stdout);
  for (const [at, host] of route.hosts.entries()) {
    const left = route.hosts.slice(at + 1);
    let code: number = EXIT.failed;
    line(paint.bold(`host ${host}`));
    try {
      code = await run(host, left.length > 0);
    } finally {
      if (code !== EXIT.ok && left.length > 0) line(`  Stopped at host ${host}. Not changed: ${left.join(', ')}.`);
    }
    if (code !== EXIT.ok) return code;
  }
  return EXIT.ok;
}
