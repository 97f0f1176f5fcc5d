// Finds PostgreSQL's programs, and runs them as the server's user.
//
// A tool may outlive a killed agent. Each carries a mark in its environment, and `endLeftovers` kills what has the mark before
// anything else touches the data.
import { spawn, spawnSync } from 'node:child_process';
import { basename, delimiter, dirname, join } from 'node:path';
import { attempt, formatDuration, type Millis } from '@reknit/base';
import { KILL_GRACE_MS, listPids, meansOtherFile, variableOf } from '@reknit/linux';
import { ensureFile, guardedFs as fs, listDirectory } from '@reknit/linux/guarded-fs';
import type { Call } from '@reknit/model';
import type { Layout } from './layout.js';
import { until } from './session.js';
import { parseLsn } from './timelines.js';

export const MAJOR_MIN = 13;
const PROGRAMS = ['postgres', 'initdb', 'pg_basebackup', 'pg_rewind', 'pg_controldata', 'pg_waldump'] as const;
const TOOL_VARIABLE = 'REKNIT_POSTGRES_TOOL';
const OUTPUT_CHARACTERS_MAX = 16_384;
const WRONG_CHECKSUM = /calculated CRC checksum does not match/i;
/** A running server may be writing pg_control while it is read. */
const CONTROL_READS_MAX = 3;
/** The time of a tool grows with the data, so only its silence is limited. A checkpoint or a final sync prints nothing. */
const SILENCE_MS_MAX: Millis = 30 * 60_000;

/** Returns the directory of the programs. @param major without it any supported version will do */
export function findBinaries(bin: string | undefined, major?: number, ids?: Layout['ids']): string {
  if (major !== undefined && !(major >= MAJOR_MIN))
    throw new Error(`the data are of PostgreSQL ${major}, and Reknit needs ${MAJOR_MIN} or later: upgrade them with pg_upgrade`);
  const seen = new Set<string>();
  for (const directory of bin === undefined ? usualDirectories() : [bin]) {
    const isComplete = PROGRAMS.every((name) => fs.existsSync(join(directory, name)));
    const version = isComplete ? versionIn(directory, ids) : undefined;
    if (version !== undefined && (major === undefined ? version >= MAJOR_MIN : version === major)) return directory;
    if (version !== undefined) seen.add(`${directory} has version ${version}`);
    else if (isComplete) seen.add(`the server's user cannot run the programs in ${directory}`);
  }
  throw notInstalled(bin, major, seen);
}

/** @param seen what was wrong with the directories that have all programs */
function notInstalled(bin: string | undefined, major: number | undefined, seen: ReadonlySet<string>): Error {
  const wanted = major === undefined ? `PostgreSQL ${MAJOR_MIN} or later` : `PostgreSQL ${major}, the version of the data,`;
  const missing = PROGRAMS.filter((name) => bin !== undefined && !fs.existsSync(join(bin, name)));
  const details = missing.length > 0 ? [`it lacks ${missing.join(', ')}`] : [...seen];
  const where = bin === undefined ? 'not installed' : `not in ${bin}`;
  return new Error(
    `${wanted} is ${where}${details.length > 0 ? ` (${details.join('; ')})` : ''}: install it, or name its directory in  bin:`,
  );
}

/** The PATH comes first, then the directories of Debian and Red Hat, newest first. */
function usualDirectories(): readonly string[] {
  const onPath = (process.env.PATH ?? '')
    .split(delimiter)
    .flatMap((place) => attempt(() => dirname(fs.realpathSync(join(place, 'postgres')))) ?? []);
  const below = (parent: string, pattern: RegExp): readonly string[] =>
    listDirectory(parent)
      .filter((name) => pattern.test(name))
      .toSorted((a, b) => b.localeCompare(a, 'en', { numeric: true }))
      .map((name) => join(parent, name, 'bin'));
  return [...onPath, ...below('/usr/lib/postgresql', /^\d+$/), ...below('/usr', /^pgsql-\d+$/)];
}

const versions = new Map<string, number>();

/** The programs may belong to the server's user, so root does not run them. */
function versionIn(directory: string, ids: Layout['ids']): number | undefined {
  const program = join(directory, 'pg_controldata');
  const key = `${program} ${fs.statSync(program).ctimeMs}`;
  const ask = (): string =>
    spawnSync(program, ['--version'], { ...ids, env: { PATH: process.env.PATH }, cwd: '/', encoding: 'utf8', timeout: 5000 })
      .stdout ?? '';
  const version = versions.get(key) ?? Number(/\(PostgreSQL\) (\d+)/.exec(ask())?.[1]);
  if (Number.isNaN(version)) return undefined;
  versions.set(key, version);
  return version;
}

export interface ToolOptions {
  readonly input?: string;
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly onOutput?: (text: string) => void;
}

export class ToolFailure extends Error {
  readonly output: string;

  constructor(program: string, output: string, ending: string) {
    const lines = output.split(/[\r\n]+/).filter((line) => line.trim() !== '');
    const errors = lines.filter((line) => /\b(error|fatal|panic):|\bLOG: +(unrecognized|invalid value|syntax)/i.test(line));
    super(`${program} failed: ${(errors.length > 0 ? errors.slice(0, 2) : lines.slice(-1)).join('; ') || ending}`);
    this.output = output;
  }
}

export class Tools {
  readonly directory: string;
  readonly #layout: Layout;
  readonly #call: Call;

  constructor(directory: string, layout: Layout, call: Call) {
    this.directory = directory;
    this.#layout = layout;
    this.#call = call;
  }

  /** @returns the end of its output @throws ToolFailure if it has failed by itself */
  async run(program: (typeof PROGRAMS)[number], args: readonly string[], options: ToolOptions = {}): Promise<string> {
    const layout = this.#layout;
    // The mark needs no sync, because no tool outlives the machine.
    if (program !== 'pg_controldata') ensureFile(toolMark(layout));
    try {
      return await this.#spawn(join(this.directory, program), args, options);
    } finally {
      await endLeftovers(layout);
    }
  }

  #spawn(program: string, args: readonly string[], { input = '', env, onOutput }: ToolOptions): Promise<string> {
    const { signal } = this.#call;
    const name = basename(program);
    return new Promise((resolve, reject) => {
      const child = spawn(program, args, {
        ...this.#layout.ids,
        cwd: '/',
        detached: true,
        env: { PATH: process.env.PATH, LC_MESSAGES: 'C', ...env, [TOOL_VARIABLE]: this.#layout.own },
      });
      let [output, heardAt] = ['', performance.now()];
      const giveUp = (why: string): void => {
        clearInterval(watch);
        attempt(() => process.kill(-child.pid!, 'SIGKILL'));
        reject(new Error(`${name} ${why}`));
      };
      const watch = setInterval(() => {
        if (signal.aborted) giveUp('was cancelled');
        else if (performance.now() - heardAt > SILENCE_MS_MAX) giveUp(`made no progress for ${formatDuration(SILENCE_MS_MAX)}`);
      }, 50);
      for (const stream of [child.stdout, child.stderr])
        stream.setEncoding('utf8').on('data', (text: string) => {
          [output, heardAt] = [(output + text).slice(-OUTPUT_CHARACTERS_MAX), performance.now()];
          onOutput?.(text);
        });
      child.stdin.on('error', () => undefined).end(input);
      child.on('error', (error) => giveUp(`cannot be run (${error.message}): check that the server's user may execute it`));
      child.on('close', (code, ending) => {
        clearInterval(watch);
        if (code === 0) resolve(output);
        else reject(new ToolFailure(name, output, ending === null ? `exit code ${code}` : `ended by ${ending}`));
      });
    });
  }
}

const toolMark = (layout: Layout): string => layout.inOwn('tool-running');

export async function endLeftovers(layout: Layout): Promise<void> {
  if (!fs.existsSync(toolMark(layout))) return;
  const killAll = (): boolean => {
    const left = listPids().filter((pid) => variableOf(pid, TOOL_VARIABLE) === layout.own && !meansOtherFile(pid, layout.own));
    for (const pid of left) attempt(() => process.kill(pid, 'SIGKILL'));
    return left.length === 0;
  };
  if (!(await until(killAll, { signal: new AbortController().signal, withinMs: KILL_GRACE_MS })))
    throw new Error(`a PostgreSQL tool still works on ${layout.data}, and cannot be killed: check the disk`);
  fs.rmSync(toolMark(layout), { force: true });
}

export interface ControlData {
  /** The furthest WAL on which the data files depend. The WAL itself may go further. */
  readonly reached: { readonly timeline: number; readonly offset: number };
  readonly segmentBytes: number;
  readonly field: (label: string) => string;
}

/** The checksum of pg_control is wrong, so none of its fields can be trusted. */
class DamagedControl extends Error {}

/** @throws DamagedControl, or another error if pg_controldata could not tell */
export async function readControlData(tools: Tools, data: string): Promise<ControlData> {
  for (let left = CONTROL_READS_MAX - 1; ; left--) {
    const output = await tools.run('pg_controldata', ['-D', data]);
    if (left === 0 || !WRONG_CHECKSUM.test(output)) return parseControlData(output);
  }
}

export const readControlIfIntact = (tools: Tools, data: string): Promise<ControlData | undefined> =>
  readControlData(tools, data).catch((error: unknown) => (error instanceof DamagedControl ? undefined : Promise.reject(error)));

/** pg_controldata exits with 0 and prints all fields even if it knows them to be wrong. */
export function parseControlData(output: string): ControlData {
  if (/byte ordering mismatch/.test(output))
    throw new Error('pg_control was written on a machine with another byte order: use the data on such a machine');
  if (WRONG_CHECKSUM.test(output))
    throw new DamagedControl('the checksum of global/pg_control is wrong: check the disk, and replace this copy');
  const lines = output.split('\n');
  const field = (label: string): string =>
    lines
      .find((line) => line.startsWith(`${label}:`))
      ?.slice(label.length + 1)
      .trim() ?? '';
  const point = (timeline: string, lsn: string): ControlData['reached'] => ({
    timeline: Number(field(timeline)),
    offset: parseLsn(field(lsn)),
  });
  const checkpoint = point("Latest checkpoint's TimeLineID", 'Latest checkpoint location');
  const recovered = point("Min recovery ending loc's timeline", 'Minimum recovery ending location');
  // The first is the start of a record and the second an end, so a checkpoint reaches at least one byte further.
  const reached = recovered.offset > checkpoint.offset ? recovered : { ...checkpoint, offset: checkpoint.offset + 1 };
  const segmentBytes = Number(field('Bytes per WAL segment'));
  if (!(reached.timeline > 0 && reached.offset > 0 && recovered.offset >= 0 && segmentBytes > 0))
    throw new Error("the output of pg_controldata lacks the last checkpoint: check that the server's user can run it");
  return { reached, segmentBytes, field };
}
