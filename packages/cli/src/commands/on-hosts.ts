// Runs a command on the hosts of the fleet that it is about, one after the other, and stops at the first failure.

import { resolve } from 'node:path';
import { OlderHost } from '@reknit/host/agent';
import { directoryOfFile, findCluster, nearestDirectory, otherHostOfDatabase } from '@reknit/operations/cluster';
import { hasCode, orElse } from '@reknit/operations/common';
import { digestOfFile, type Route, reach, routeOf } from '@reknit/operations/fleet';
import { EXIT } from '../exit-codes.js';
import { createTerminal } from '../output/terminal.js';
import { userName } from '../user-name.js';

export interface Typed {
  /** The command line after `reknit`. */
  readonly words: readonly string[];
  /** Runs the command with other flags. */
  readonly action: (flags: object) => Promise<number>;
  readonly target: string | undefined;
  /** One host of a database speaks for all: this one if it can, or else the first that reports. */
  readonly database: string | undefined;
  /** Whether it changes the declaration, and so prefers the directory here to that of the last `up`. */
  readonly isNearest: boolean;
  readonly flags: {
    readonly data?: string;
    readonly host?: string;
    readonly fleet?: boolean;
    readonly file?: string;
    readonly follow?: boolean;
    readonly json?: boolean;
  };
}

/** @returns the exit code, or undefined if the command is for this host alone */
export async function runOnHosts(typed: Typed): Promise<number | undefined> {
  const {
    words: [name = ''],
    target,
    database,
    isNearest,
    flags,
  } = typed;
  const host = flags.host ?? (database && (await otherHostOfDatabase(database)));
  const named = flags.data ?? (flags.file && (await directoryOfFile(flags.file)));
  const data = named ?? (isNearest ? nearestDirectory(undefined) : orElse(() => findCluster(undefined).dataDir, undefined));
  const route = await routeOf(data, { ...flags, host, target });
  if (route === undefined) return undefined;
  // The name of an instance ends with a number, and that of a component never does.
  const isRollout = ['apply', 'scale', 'rollback'].includes(name) || (name === 'restart' && !/-\d+$/.test(target!));
  const code =
    isRollout && route.hosts.length > 1
      ? await (await import('./apply.js')).rollOutInFleet(typed.action, route.own, { ...flags, data: data! })
      : undefined;
  return code ?? (await runInTurn(typed, route));
}

async function runOn(
  route: Route,
  host: string,
  isFollowed: boolean,
  { words, action, database, flags }: Typed,
): Promise<number> {
  const file = (words[0] === 'apply' || words[0] === 'pages') && flags.file !== undefined ? resolve(flags.file) : undefined;
  const remote = await reach(route, host, { by: `${userName()}@${route.own}`, digest: file && digestOfFile(file), isFollowed });
  if (!(remote instanceof OlderHost)) return await action({ ...flags, ...(file && { file }), host, remote });
  if (words[0] === 'bundle') return await (await import('./bundle.js')).bundle(flags, remote);
  return await remote.typed(words, { file, component: database }, (stream, text) => createTerminal(process[stream]).line(text));
}

async function runInTurn(typed: Typed, route: Route): Promise<number> {
  const { words, flags } = typed;
  const run = (host: string, isFollowed = false): Promise<number> => runOn(route, host, isFollowed, typed);
  if (words[0] === 'bundle') return await run(route.hosts[0]!);
  if (words[0] === 'logs') return await showLogs(route, flags.follow === true, run);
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

/** A host that cannot be reached does not hide the logs of the others. */
async function showLogs({ hosts }: Route, follows: boolean, run: (host: string) => Promise<number>): Promise<number> {
  const show = (host: string): Promise<number> =>
    run(host).catch((error: Error) => {
      createTerminal(process.stderr).line(`reknit: ${error.message}`);
      return hasCode(error, 'invalid') ? EXIT.usage : EXIT.unreachable;
    });
  const readerGone = new Promise<readonly number[]>((done) => process.stdout.once('error', () => done([EXIT.ok])));
  if (follows) return Math.max(...(await Promise.race([Promise.all(hosts.map(show)), readerGone])));
  let worst: number = EXIT.ok;
  for (const host of hosts) worst = Math.max(worst, await show(host));
  return worst;
}
