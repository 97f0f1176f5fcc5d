// Runs a command on the hosts of the fleet that it is about, one after the other, and stops at the first failure.
import { resolve } from 'node:path';
import { findCluster, nearestDirectory, otherHostOfDatabase } from '@reknit/operations/cluster';
import { orElse } from '@reknit/operations/common';
import { digestOfFile, type Route, routeOf } from '@reknit/operations/fleet';
import { EXIT } from '../exit-codes.js';
import { createTerminal } from '../output/terminal.js';
import { userName } from '../user-name.js';

export interface Typed {
  /** The command line after `reknit`. */
  readonly words: readonly string[];
  /** Its arguments without the flags. */
  readonly args: readonly string[];
  readonly target: string | undefined;
  /** The directory that its flags name. */
  readonly data: string | undefined;
  /** Whether it changes the declaration, and so prefers the directory here to that of the last `up`. */
  readonly isNearest: boolean;
  readonly flags: {
    readonly host?: string;
    readonly fleet?: boolean;
    readonly file?: string;
    readonly follow?: boolean;
    readonly json?: boolean;
    readonly output?: string;
  };
}

/** @returns the exit code, or undefined if the command is for this host alone */
export async function runOnHosts(typed: Typed): Promise<number | undefined> {
  const { target, data, isNearest, flags } = typed;
  const dataDir = data ?? (isNearest ? nearestDirectory(undefined) : orElse(() => findCluster(undefined).dataDir, undefined));
  const route = await routeOf(dataDir, { ...flags, target });
  if (route === undefined) return undefined;
  return (await asRollout(typed, route, dataDir!)) ?? (await runInTurn(typed, route));
}

async function runInTurn({ words, flags }: Typed, route: Route): Promise<number> {
  // Each host reads its own copy, which `reknit up` reads again at its next start.
  const file = (words[0] === 'apply' || words[0] === 'pages') && flags.file !== undefined ? resolve(flags.file) : undefined;
  const sent = file === undefined ? words : [...words, `--file=${file}`];
  const origin = { by: `${userName()}@${route.own}`, digest: file && digestOfFile(file) };
  const run = (host: string, isFollowed: boolean): Promise<number> =>
    route.run(host, { words: sent, origin: { ...origin, isFollowed }, onOutput: linePrinter() });
  if (words[0] === 'bundle') return await (await import('./bundle.js')).fetchBundle(route, origin, flags);
  if (words[0] === 'logs') return await showLogs(route, flags.follow === true, (host) => run(host, false));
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

/** One host of a database speaks for all: this one if it can, or else the first that reports. */
export async function runOnDatabaseHost(
  words: readonly string[],
  name: string,
  flags: Typed['flags'],
): Promise<number | undefined> {
  const host = flags.host ?? (await otherHostOfDatabase(name));
  if (host === undefined) return undefined;
  const named = words.toSpliced(words[0] === 'backup' ? 2 : 1, 0, `--component=${name}`);
  return await runOnHosts({
    words: named,
    args: [],
    target: undefined,
    data: undefined,
    isNearest: false,
    flags: { ...flags, host },
  });
}

/** @returns the exit code, or undefined unless the command is one rollout of several hosts */
async function asRollout({ words: [name = ''], args, target = '', flags }: Typed, route: Route, data: string) {
  // The name of an instance ends with a number, and that of a component never does.
  const isRollout = ['apply', 'scale', 'rollback'].includes(name) || (name === 'restart' && !/-\d+$/.test(target));
  if (!isRollout || route.hosts.length < 2) return undefined;
  const { rollOutInFleet } = await import('./apply.js');
  return await rollOutInFleet([name, ...args], route.own, { ...flags, data });
}

/** A host that cannot be reached does not hide the logs of the others. */
async function showLogs({ hosts }: Route, follows: boolean, run: (host: string) => Promise<number>): Promise<number> {
  const show = (host: string): Promise<number> =>
    run(host).catch((error: Error) => {
      createTerminal(process.stderr).line(`reknit: ${error.message}`);
      return EXIT.unreachable;
    });
  const readerGone = new Promise<readonly number[]>((done) => process.stdout.once('error', () => done([EXIT.ok])));
  if (follows) return Math.max(...(await Promise.race([Promise.all(hosts.map(show)), readerGone])));
  let worst: number = EXIT.ok;
  for (const host of hosts) worst = Math.max(worst, await show(host));
  return worst;
}

/** Only whole lines are printed, so that those of several hosts do not mix. */
function linePrinter(): (stream: 'stdout' | 'stderr', text: string) => void {
  const pending = { stdout: '', stderr: '' };
  const terminals = { stdout: createTerminal(), stderr: createTerminal(process.stderr) };
  return (stream, text) => {
    const lines = (pending[stream] + text).split('\n');
    pending[stream] = lines.pop()!;
    for (const each of lines) terminals[stream].line(each);
  };
}
