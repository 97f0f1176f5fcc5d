// Reads systemd's journal: what units print, and what systemd says about them. One `journalctl --follow` serves all units.
import { type ChildProcess, spawn } from 'node:child_process';
import { backOffMs, parseJson } from '@reknit/base';
import { RETRY } from './followers.js';
import { lineCutter } from './lines.js';
import type { OutputLine, OutputRange, ServiceEvent, ServiceExit } from './owner.js';
import { type Environment, runTool, toolEnvironment } from './systemctl.js';

export interface JournalEntry {
  readonly unit: string;
  readonly line: OutputLine;
  /** It is present for systemd's own lines. */
  readonly event?: Omit<ServiceEvent, 'name'>;
  /** The run that such a line is about. */
  readonly invocation?: string | undefined;
  /** systemd says here that a start has failed. */
  readonly isFailedStart?: boolean;
  /** That start has failed because of another unit. */
  readonly lacksDependency?: boolean;
  /** The time since the machine started, as in the properties of a unit. */
  readonly monotonicUs: number;
}

type Fields = Readonly<Record<string, unknown>>;

const FIELDS = 'MESSAGE,MESSAGE_ID,UNIT,_PID,_SYSTEMD_UNIT,JOB_TYPE,JOB_RESULT,COMMAND,EXIT_CODE,EXIT_STATUS,INVOCATION_ID';
const FORMAT = ['--system', '--quiet', '--all', '--output=json', `--output-fields=${FIELDS}`];
/** The journal sets `_PID` itself, so no program can pass for systemd. */
const FROM_SYSTEMD = '_PID=1';

// These ids are those of systemd's message catalogue.
const PROCESS_EXITED = '98e322203f7a4ed290d09fe03c09fe15';
const STOP_DONE = '9d1aaa27d60140bd96365438aad20286';
const SUCCEEDED = '7ad2d189f7e94e70a38c781354912448';
const START_FAILED = 'be02cf6855d2428ba40df7e9d022f03d';
const RESTART_SCHEDULED = '5eb03494b6584870a536b337290809b3';
const RESTARTS_MAX = 1000;
const KINDS: Readonly<Record<string, ServiceEvent['kind']>> = {
  '7d4958e842da4a758f6c1cdc7b36dcc5': 'start',
  '39f53479d3a045ac8e11786248231fbf': 'start',
  de5b426a63be47a7b6ac3eaac82e2f6f: 'stop-request',
  d9b373ed55a64feb8242e02dbe79a49c: 'failure',
  [START_FAILED]: 'failure',
  fe6faa94e7774663a0da52717891d8ef: 'out-of-memory',
};

const SIGNALS = 'HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM'.split(' ');

export const exitOf = (how: 'exited' | 'killed', status: number): ServiceExit =>
  how === 'exited' ? { code: status } : { signal: `SIG${SIGNALS[status - 1] ?? status}` };

function eventOf(fields: Fields, at: number): Omit<ServiceEvent, 'name'> {
  const id = String(fields.MESSAGE_ID);
  if (id === PROCESS_EXITED && fields.COMMAND === 'ExecStart')
    return {
      kind: 'exit',
      at,
      exit: exitOf(fields.EXIT_CODE === 'exited' ? 'exited' : 'killed', Number(fields.EXIT_STATUS)),
    };
  // systemd also says "Stopped" in the middle of each of its own restarts.
  if (id === STOP_DONE) return { kind: fields.JOB_TYPE === 'stop' ? 'stop' : 'change', at };
  if (id === SUCCEEDED) return { kind: 'change', at, isSuccess: true };
  return { kind: KINDS[id] ?? 'change', at };
}

function parseEntry(json: string): JournalEntry | undefined {
  const fields = (parseJson(json) ?? {}) as Fields;
  const { MESSAGE: message, __CURSOR: cursor } = fields;
  if (typeof cursor !== 'string') return undefined;
  const isFromOwner = fields._PID === '1' && typeof fields.UNIT === 'string';
  const at = Math.floor(Number(fields.__REALTIME_TIMESTAMP) / 1000);
  // A message with control characters, such as colours, comes as an array of bytes.
  const text = Array.isArray(message) ? Buffer.from(message).toString() : String(message ?? '');
  const unit = String(fields[isFromOwner ? 'UNIT' : '_SYSTEMD_UNIT']);
  const entry = { unit, line: { at, text, isFromOwner, cursor }, monotonicUs: Number(fields.__MONOTONIC_TIMESTAMP) };
  if (!isFromOwner) return entry;
  const isFailedStart = fields.MESSAGE_ID === START_FAILED;
  const lacksDependency = isFailedStart && fields.JOB_RESULT === 'dependency';
  const invocation = fields.INVOCATION_ID ? String(fields.INVOCATION_ID) : undefined;
  return { ...entry, event: eventOf(fields, at), invocation, isFailedStart, lacksDependency };
}

const parseEntries = (lines: readonly string[]): readonly JournalEntry[] => lines.flatMap((line) => parseEntry(line) ?? []);
const microsOf = (cursor: string): number => Number.parseInt(/\bt=(\w+)/.exec(cursor)?.[1] ?? '0', 16);

async function newest(env: Environment, count: number, matches: readonly string[]): Promise<readonly JournalEntry[]> {
  return parseEntries((await runTool(env, 'journalctl', [...FORMAT, `--lines=${count}`, ...matches])).stdout.split('\n'));
}

export const mayReadJournal = async (env: Environment): Promise<boolean> => (await newest(env, 1, [FROM_SYSTEMD])).length > 0;

/** Returns the last things that systemd has said about a unit since the machine started. */
export const lastWordsAbout = (env: Environment, unit: string): Promise<readonly JournalEntry[]> =>
  newest(env, 20, ['--boot', FROM_SYSTEMD, `UNIT=${unit}`]);

/** Returns the last things that systemd has said about a unit, in this boot and in earlier ones. */
export const historyOf = (env: Environment, unit: string, count: number): Promise<readonly JournalEntry[]> =>
  newest(env, count, [FROM_SYSTEMD, `UNIT=${unit}`]);

/** Returns the last lines of one run. A process that exits at once may be gone before the journal has found out its unit. */
export async function linesOfInvocation(env: Environment, invocation: string): Promise<readonly string[]> {
  if (invocation === '') return [];
  const entries = await newest(env, 20, [`INVOCATION_ID=${invocation}`, '+', `_SYSTEMD_INVOCATION_ID=${invocation}`]);
  return entries.flatMap(({ line }) => (line.isFromOwner ? [] : line.text));
}

/** Returns the times of systemd's last restarts of a unit. */
export const restartTimesOf = async (env: Environment, unit: string): Promise<readonly number[]> =>
  (await newest(env, RESTARTS_MAX, ['--boot', FROM_SYSTEMD, `UNIT=${unit}`, `MESSAGE_ID=${RESTART_SCHEDULED}`])).map(
    ({ line }) => line.at,
  );

export async function outputOf(env: Environment, unit: string, { after, linesMax }: OutputRange): Promise<readonly OutputLine[]> {
  // With a cursor, journalctl would return the oldest lines after it, and not the newest.
  // A process that systemd forks to set a unit up may be gone before the journal has found out its unit, but it names that itself.
  const entries = await newest(env, linesMax, [`_SYSTEMD_UNIT=${unit}`, '+', '_UID=0', `UNIT=${unit}`]);
  const lines = entries.map(({ line }) => line);
  if (after === undefined) return lines;
  const place = lines.findIndex(({ cursor }) => cursor === after);
  return place >= 0 ? lines.slice(place + 1) : lines.filter(({ cursor }) => microsOf(cursor) >= microsOf(after));
}

/** Follows all that systemd says, and the output of the chosen units. It goes on where it was whenever `journalctl` is replaced. */
export class JournalFollower {
  readonly #env: Environment;
  readonly #onEntries: (entries: readonly JournalEntry[]) => void;
  readonly #startedAt: number = Date.now();
  #units: readonly string[] | undefined;
  #cursor: string | undefined;
  #child: ChildProcess | undefined;
  #timer: NodeJS.Timeout | undefined;
  #failures = 0;

  constructor(env: Environment, onEntries: (entries: readonly JournalEntry[]) => void) {
    this.#env = env;
    this.#onEntries = onEntries;
  }

  choose(units: readonly string[]): void {
    if (String(units) === String(this.#units)) return;
    this.#units = units;
    this.#startIn(0);
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#child?.kill();
    this.#child = undefined;
  }

  #startIn(delayMs: number): void {
    this.close();
    this.#timer = setTimeout(() => this.#start(), delayMs).unref();
  }

  #start(): void {
    // `--after-cursor` skips a line too many if the cursor's own line no longer matches.
    const seen = this.#cursor;
    const from = seen === undefined ? `--since=@${Math.floor(this.#startedAt / 1000)}` : `--cursor=${seen}`;
    const ofUnits = this.#units!.map((unit) => `_SYSTEMD_UNIT=${unit}`);
    const args = [...FORMAT, '--follow', '--no-tail', from, FROM_SYSTEMD, ...(ofUnits.length > 0 ? ['+', ...ofUnits] : [])];
    const child = spawn('journalctl', args, { env: toolEnvironment(this.#env), stdio: ['ignore', 'pipe', 'ignore'] });
    this.#child = child;
    const cut = lineCutter();
    child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      const entries = parseEntries(cut(text)).filter(({ line }) => line.cursor !== seen);
      if (this.#child !== child || entries.length === 0) return;
      this.#cursor = entries.at(-1)!.line.cursor;
      this.#failures = 0;
      this.#onEntries(entries);
    });
    const onEnd = (): void => {
      if (this.#child === child) this.#startIn(backOffMs(RETRY, this.#failures++));
    };
    child.on('error', onEnd).on('close', onEnd);
  }
}
