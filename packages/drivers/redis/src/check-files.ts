// Checks the files that a server would load. They are sound, torn or damaged. If that cannot be told, the check throws.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Launch } from '@reknit/launch';
import { readHeader } from './data-files.js';
import { readLog } from './log-reader.js';
import type { Part, StoredFiles } from './stored-files.js';

/** The checker prints its finding last. */
const OUTPUT_CHARACTERS_MAX = 8192;
/** The server loads what some checkers do not know: functions, the data of modules, and later additions to the format. */
const BEYOND_THE_CHECKER = /format version|Invalid object type: 24[3-7]\b|Server crash|Out Of Memory/i;

export interface CheckedIncrements {
  /** `torn` is what a power cut leaves: something unreadable at the end, with no whole command behind it. */
  readonly state: 'sound' | 'torn' | 'damaged';
  /** The parts, each with the size up to which it can be loaded. */
  readonly readable: readonly Part[];
}

/** A power cut just after a rewrite has begun can tear a part that is not the last one. */
export async function checkIncrements(increments: readonly Part[]): Promise<CheckedIncrements> {
  const readable: Part[] = [];
  let isCut = false;
  for (const part of increments) {
    const { wholeBytes, hasCommandsBehindDamage } = await readLog(part.path);
    if (isCut && (wholeBytes > 0 || hasCommandsBehindDamage)) return { state: 'damaged', readable };
    readable.push({ ...part, bytes: Math.min(part.bytes, wholeBytes) });
    if (hasCommandsBehindDamage) return { state: 'damaged', readable };
    isCut ||= wholeBytes < part.bytes;
  }
  return { state: isCut ? 'torn' : 'sound', readable };
}

/** A first part is complete before it gets its name, so no power cut tears it. */
export async function isBaseDamaged({ base, header }: StoredFiles, server: string, launch: Launch['options']): Promise<boolean> {
  if (base.path.endsWith('.rdb') || header.savedAt !== undefined) return await isSnapshotDamaged(base.path, server, launch);
  return (await readLog(base.path)).wholeBytes < base.bytes;
}

/** The server's program checks a snapshot when it runs under the checker's name. */
async function isSnapshotDamaged(path: string, server: string, { env, ids }: Launch['options']): Promise<boolean> {
  const options = { argv0: 'redis-check-rdb', env: { PATH: env.PATH ?? process.env.PATH }, cwd: '/', ...ids };
  const checker = spawn(server, [path], { ...options, stdio: ['ignore', 'pipe', 'ignore'] });
  let output = '';
  checker.stdout.setEncoding('latin1').on('data', (text: string) => (output = (output + text).slice(-OUTPUT_CHARACTERS_MAX)));
  const [code, signal] = await once(checker, 'close');
  if (code === 0 && output.includes('RDB looks OK')) return false;
  const finding = /RDB ERROR DETECTED ---\n(.*)/.exec(output)?.[1];
  const isOfOtherServer = finding?.includes('Wrong signature') === true && (await readHeader(path)).savedAt !== undefined;
  if (code === 1 && finding !== undefined && !isOfOtherServer && !BEYOND_THE_CHECKER.test(finding)) return true;
  const why = finding ?? (signal === null ? `exit code ${code}` : `ended by ${signal}`);
  throw new Error(`redis-check-rdb cannot tell whether ${path} is sound (${why}): look at the server's log`);
}
