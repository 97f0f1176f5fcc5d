// Runs a command of pgBackRest, and explains its failures.
import { availableParallelism } from 'node:os';
import { BackupError, type BackupFault } from '@reknit/backup/files';
import { NoAnswer } from '../session.js';
import type { Place } from './place.js';
import { type Job, LONG_SILENCE_MS, type ProgramOptions, runProgram } from './run-program.js';

/** Half of the cores are left to the database. */
const processCount = (): number => Math.max(1, Math.min(4, Math.floor(availableParallelism() / 2)));
const CAUSE_CHARACTERS_MAX = 300;

export interface PlaceJob extends Job {
  readonly place: Place;
}

export const variablesOf = ({ options }: Place): Record<string, string> =>
  Object.fromEntries(
    Object.entries(options).map(([name, value]) => [`PGBACKREST_${name.toUpperCase().replaceAll('-', '_')}`, value]),
  );

/** @returns its output */
export async function pgBackRest(job: PlaceJob, words: readonly string[], options: ProgramOptions = {}): Promise<string> {
  const { place } = job;
  const env = { ...variablesOf(place), ...options.env };
  const exit = await runProgram(job, [place.program, '--no-config', ...words], { ...options, env }).catch((error: unknown) => {
    throw error instanceof NoAnswer ? explainFailure(place, error.message) : error;
  });
  if (exit.code !== 0) throw explainFailure(place, exit.errors || `pgbackrest ${words[0]} has exited with code ${exit.code}`);
  return exit.output;
}

/** Runs a backup or a restore, and reports its progress. */
export async function copyFiles(
  job: PlaceJob,
  activity: string,
  words: readonly string[],
  options: ProgramOptions = {},
): Promise<void> {
  let shown: string | undefined;
  const onOutput = (text: string): void => {
    const percent = [...text.matchAll(/, (\d+)\.\d+%\)/g)].at(-1)?.[1] ?? shown;
    if (percent !== shown) job.call.onProgress(`${activity}: ${percent} %`);
    shown = percent;
  };
  job.call.onProgress(activity);
  const all = [...words, `--process-max=${processCount()}`, '--log-level-console=detail'];
  await pgBackRest(job, all, { ...options, silenceMs: LONG_SILENCE_MS, onOutput });
}

/** The first match counts. The numbers in brackets are pgBackRest's error codes. */
const FAILURES: readonly (readonly [RegExp, BackupFault, string])[] = [
  [/No space left|quota exceeded|failed with 507/i, 'storage-full', 'free some space there, or shorten  keep:'],
  [/certificate/, 'bad-setting', "name the authority of the S3 service in  caFile:  and let the server's user read that file"],
  [/failed with 40[013]/, 'storage-denied', 'check the credentials, the region and the policy of the bucket'],
  [
    /Permission denied|Read-only file|not permitted/,
    'storage-denied',
    "let the server's user read and write there, with the same uid on every host",
  ],
  [/NoSuchBucket|Not a directory/, 'bad-setting', 'create the bucket, or correct  to:'],
  [
    /\[0(31|46)\]|unexpected control version/,
    'bad-setting',
    'install pgBackRest 2.41 or later, in a version that supports this PostgreSQL',
  ],
  [/\[045\]/, 'competing', 'another server archives there, so stop it, and name a new place in  to:'],
  [/\[0(44|51)\]/, 'other-cluster', 'give each database a place of its own'],
  [/\.info exists but|directory not empty/, 'missing', 'put its files back, or empty it, or name a new place in  to:'],
  [/missing file .*\.info'/, 'storage-away', 'mount the place, or put its files back'],
  [/missing file|\[055\]/, 'missing', 'put the file back, or take a new backup'],
  [
    /\[0(26|29|95)\]|(Checksum|Format|Crypto)Error|zst error|unexpected eof/i,
    'damaged',
    'put intact files back, or take a new backup, if need be in a new place',
  ],
  [
    /\[0(39|4[129]|64|82)\]|\[10[13]\]|no answer|time(d )?out|unable to connect to '(?!dbname)/,
    'storage-away',
    'check that the place can be reached',
  ],
];

export function explainFailure({ to, options }: Place, errors: string): Error {
  const secrets = Object.entries(options).flatMap(([name, value]) => (/(pass|secret|token)$/.test(name) ? [value] : []));
  const text = secrets.reduce((rest, secret) => rest.replaceAll(secret, '***'), errors);
  // A line that ends with a colon only introduces the cause. What follows that may be the content of a file or of a request.
  const lines = text.split('\n').map((line) => line.trim().replace(/^.*ERROR: \[\d+\]: (raised from .*?: )?/, ''));
  const line = lines.find((each) => /HTTP request|[^:]$/.test(each)) ?? '';
  const cause = line
    .replace(/( at line \d+: .*|:)$/s, '')
    .replace(/\p{Cc}/gu, '')
    .slice(0, CAUSE_CHARACTERS_MAX);
  const [, fault, cure = "look at the server's log"] = FAILURES.find(([pattern]) => pattern.test(text)) ?? [];
  const message = `pgBackRest fails at ${to} (${cause}): ${cure}`;
  return fault === undefined ? new Error(message) : new BackupError(fault, message);
}
