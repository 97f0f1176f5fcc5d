// Runs `systemctl` and `journalctl`, and reads the output of `systemctl show`.
import { execFile } from 'node:child_process';
import { OwnerError } from './owner.js';

export type Environment = Readonly<Record<string, string | undefined>>;
export type Properties = ReadonlyMap<string, readonly string[]>;

/** systemd's own limit for a call is 25 s. */
const ANSWER_MS = 30_000;
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;

export interface ToolResult {
  readonly isOk: boolean;
  readonly stdout: string;
  readonly stderr: string;
}

/** The tools get none of the agent's secrets, and print times and words in one form. */
export const toolEnvironment = (env: Environment): NodeJS.ProcessEnv => ({
  PATH: env.PATH ?? '/usr/bin:/bin',
  LC_ALL: 'C.UTF-8',
  TZ: 'UTC',
  SYSTEMD_COLORS: '0',
});

/** @param timeoutMs 0 waits for ever */
export function runTool(
  env: Environment,
  tool: string,
  args: readonly string[],
  timeoutMs: number = ANSWER_MS,
): Promise<ToolResult> {
  const options = { env: toolEnvironment(env), timeout: timeoutMs, maxBuffer: OUTPUT_BYTES_MAX };
  return new Promise((resolve, reject) => {
    execFile(tool, ['--no-pager', ...args], options, (error, stdout, stderr) => {
      if (error === null || typeof error.code === 'number') resolve({ isOk: error === null, stdout, stderr: stderr.trim() });
      else if (error.code === 'ENOENT') reject(new OwnerError('absent', `this machine has no ${tool}`));
      else
        reject(
          new OwnerError(
            'unreachable',
            `${tool} gave no answer (${error.killed ? 'it timed out' : (error.code ?? error.signal)})`,
          ),
        );
    });
  });
}

export async function askSystemd(env: Environment, args: readonly string[]): Promise<string> {
  const { isOk, stdout, stderr } = await runTool(env, 'systemctl', args);
  // In a chroot it says so, and exits with 0.
  if (/not been booted with systemd|Running in chroot/.test(stderr))
    throw new OwnerError('absent', 'this machine does not run systemd');
  if (isOk) return stdout;
  throw new OwnerError(/denied/i.test(stderr) ? 'denied' : 'unreachable', `systemd gave no answer (${stderr.split('\n')[0]})`);
}

const TYPE = /\.(service|socket|timer|path|mount|automount|swap|scope|target|slice|device)$/;

/** A service is named without its type, and any other unit with it. */
export const typeOf = (name: string): string => TYPE.exec(name)?.[1] ?? 'service';
export const isService = (name: string): boolean => typeOf(name) === 'service';
export const unitOf = (name: string): string => (TYPE.test(name) ? name : `${name}.service`);

export function nameOf(unit: string): string {
  const name = unit.replace(/\.service$/, '');
  return TYPE.test(name) ? unit : name;
}

/** A pattern would match several units, and a template makes `systemctl show` fail for the whole batch. */
export const isUnitName = (name: string): boolean =>
  /^[\w:.\\-]+(@[\w:.@\\-]+)?$/.test(name.replace(TYPE, '')) && unitOf(name).length < 256;

/** Returns the properties of each service. Those of an impossible name are empty. */
export async function show(
  env: Environment,
  names: readonly string[],
  properties: readonly string[],
): Promise<readonly Properties[]> {
  const asked = names.filter(isUnitName);
  const units = await showUnits(env, asked.map(unitOf), properties);
  const found = new Map(asked.map((name, index) => [name, units[index]!]));
  return names.map((name) => found.get(name) ?? new Map());
}

/** @param ids the full names of units of any type, such as `data.mount` */
export async function showUnits(
  env: Environment,
  ids: readonly string[],
  properties: readonly string[],
): Promise<readonly Properties[]> {
  const ask = (some: readonly string[]): Promise<string> => askSystemd(env, ['show', `--property=${properties}`, '--', ...some]);
  if (ids.length === 0) return [];
  const text = await ask(ids);
  let blocks = ids.length === 1 ? [text] : text.split('\n\n');
  // An argument of some command contains an empty line.
  if (blocks.length !== ids.length) {
    blocks = [];
    for (const id of ids) blocks.push(await ask([id]));
  }
  return blocks.map(parseBlock);
}

export function parseBlock(block: string): Properties {
  const properties = new Map<string, string[]>();
  for (const [, key, value] of block.matchAll(/^(\w+)=(.*)$/gm)) properties.getOrInsert(key!, []).push(value!);
  return properties;
}

export const textOf = (properties: Properties, key: string): string => properties.get(key)?.[0] ?? '';

const ESCAPED: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r' };

/** Reads a list, in which `systemctl` quotes the words that need it. */
export const wordsOf = (properties: Properties, key: string): readonly string[] =>
  [...textOf(properties, key).matchAll(/"((?:[^"\\]|\\.)*)"|\S+/g)].map(
    ([word, quoted]) => quoted?.replace(/\\(.)/g, (_, character: string) => ESCAPED[character] ?? character) ?? word,
  );

const UNIT_MS: Readonly<Record<string, number>> = {
  us: 0.001,
  ms: 1,
  s: 1000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
  month: 2_629_800_000,
  y: 31_557_600_000,
};

/** Reads a span such as `1min 30s`. It is 0 for `infinity`. */
export const spanMs = (text: string): number =>
  [...text.matchAll(/([\d.]+)([a-z]+)/g)].reduce((sum, [, count, unit]) => sum + Number(count) * (UNIT_MS[unit!] ?? 0), 0);

/** Reads systemd's monotonic clock. It counts from the boot, stands still in a suspend, and is never set. */
export const uptimeMs = (): number => Number(process.hrtime.bigint() / 1_000_000n);
