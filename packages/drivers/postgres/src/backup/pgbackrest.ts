// Runs a command of pgBackRest, and explains its failures.

import { availableParallelism } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { BackupError, type BackupFault } from '@reknit/backup/files';
import { isInS3 } from '@reknit/config';
import { NoAnswer } from '../session.js';
import { asVariables } from './options.js';
import { type Place, withFreshCredentials } from './place.js';
import { type Job, LONG_SILENCE_MS, type ProgramOptions, runProgram } from './run-program.js';
import { optionsForFolder } from './share.js';

/** Half of the cores are left to the database. */
const processCount = (): number => Math.max(1, Math.min(4, Math.floor(availableParallelism() / 2)));
const CAUSE_CHARACTERS_MAX = 300;
/** With the shortest credentials of Amazon's this is six hours. */
const RENEWALS_MAX = 24;
/** These arguments give way to a user's option. */
const DEFAULT_ARGUMENT = /^--(process-max|io-timeout|archive-timeout|start-fast)\b/;

export interface PlaceJob extends Job {
  readonly place: Place;
}

/** pgBackRest reads its credentials once, so a command that outlasts them goes on with the renewed ones. @returns its output */
export async function pgBackRest(job: PlaceJob, words: readonly string[], options: ProgramOptions = {}): Promise<string> {
  let place = await withFreshCredentials(job.place);
  for (let renewals = 0; ; renewals++) {
    try {
      return await runOnce({ ...job, place }, renewals > 0 && words[0] === 'restore' ? [...words, '--delta'] : words, options);
    } catch (error) {
      if (error instanceof NoAnswer) throw explainFailure(place, error.message, AWAY);
      if (!(error instanceof BackupError && error.fault === 'storage-denied') || renewals === RENEWALS_MAX) throw error;
      const refused = place;
      place = await withFreshCredentials(place);
      if (isDeepStrictEqual(place.options, refused.options)) throw error;
      job.call.onProgress('continuing with renewed credentials');
    }
  }
}

async function runOnce(job: PlaceJob, [command = '', ...words]: readonly string[], options: ProgramOptions): Promise<string> {
  const { place } = job;
  const ofFolder = isInS3(place.to) ? {} : await optionsForFolder(job, { folder: place.to, command });
  const env = { ...asVariables({ ...place.options, ...ofFolder }), ...options.env };
  const kept = words.filter((word) => place.options[DEFAULT_ARGUMENT.exec(word)?.[1] ?? ''] === undefined);
  const exit = await runProgram(job, [place.program, '--no-config', command, ...kept], { ...options, env });
  if (exit.code !== 0) throw explainFailure(place, exit.errors || `pgbackrest ${command} has exited with code ${exit.code}`);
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

type Failure = readonly [pattern: RegExp, fault: BackupFault, cure: string];

const AWAY: Failure = [
  /\[0(39|4[129]|64|82)\]|\[10[13]\]|time(d )?out|unable to connect to '(?!dbname)/,
  'storage-away',
  'check that the destination can be reached',
];

/** The first match counts. The numbers in brackets are pgBackRest's error codes. */
const FAILURES: readonly Failure[] = [
  [/No space left|quota exceeded|failed with 507/i, 'storage-full', 'free some space there, or shorten  keep:'],
  [/certificate/, 'bad-setting', "name the authority of the S3 service in  caFile:  and let the server's user read that file"],
  [/\[032\]/, 'bad-setting', 'correct that option under  pgbackrest:'],
  // Most commands begin with a HEAD request, whose refusal names no cause.
  [
    /failed with 40[013]/,
    'storage-denied',
    'check the credentials and their expiry, the region, the policy of the bucket, and whether the service needs the bucket in the host name, as in  https://*.s3.example.com',
  ],
  [
    /Permission denied|Read-only file|not permitted/,
    'storage-denied',
    "let the server's user read and write there and enter the folders above it, with the same uid on every host",
  ],
  [/NoSuchBucket|Not a directory/, 'bad-setting', 'create the bucket, or correct  to:'],
  [
    /\[0(31|46)\]|unexpected control version/,
    'bad-setting',
    'install pgBackRest 2.41 or later, in a version that supports this PostgreSQL',
  ],
  [/\[045\]/, 'competing', 'another server archives there, so stop it, and name a new destination in  to:'],
  [/\[0(44|51)\]/, 'other-cluster', 'give each database a destination of its own'],
  [/\.info exists but|directory not empty/, 'missing', 'put its files back, or empty it, or name a new destination in  to:'],
  [/missing file .*\.info'/, 'storage-away', 'mount the destination, or put its files back'],
  [/missing file|\[055\]/, 'missing', 'put the file back, or take a new backup'],
  [
    /\[0(26|29|95)\]|(Checksum|Format|Crypto)Error|zst error|unexpected eof/i,
    'damaged',
    'put intact files back, or take a new backup, if necessary in a new destination',
  ],
  AWAY,
];

export function explainFailure({ to, options }: Place, errors: string, known?: Failure): Error {
  const secrets = Object.entries(options).flatMap(([name, value]) =>
    /(pass|secret|token|customer-key)$/.test(name) ? [value] : [],
  );
  const text = secrets.reduce((rest, secret) => rest.replaceAll(secret, '***'), errors);
  // A line that ends with a colon only introduces the cause. What follows that may be the content of a file or of a request.
  const lines = text.split('\n').map((line) => line.trim().replace(/^.*ERROR: \[\d+\]: (raised from .*?: )?/, ''));
  const line = lines.find((each) => /HTTP request|[^:]$/.test(each)) ?? '';
  const cause = line
    .replace(/( at line \d+: .*|:)$/s, '')
    .replace(/\p{Cc}/gu, '')
    .slice(0, CAUSE_CHARACTERS_MAX);
  const [, fault, cure = "look at the server's log"] = known ?? FAILURES.find(([pattern]) => pattern.test(text)) ?? [];
  const needsRoute = fault === 'storage-away' && isInS3(to) && Boolean(process.env.HTTPS_PROXY || process.env.https_proxy);
  const message = `pgBackRest fails at ${to} (${cause}): ${cure}${needsRoute ? '; pgBackRest ignores HTTPS_PROXY, and needs a direct route' : ''}`;
  return fault === undefined ? new Error(message) : new BackupError(fault, message);
}
