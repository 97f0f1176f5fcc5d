// Finds out why systemd could not set up a unit's process. It then exits with a status from 200 to 245 before it runs the program.
// A program may use these statuses too, so one counts only with systemd's own line, or if what the step needs is really missing.
// The step is read from the status, and its cause from the machine, because the words of those lines change between versions.
import { execFile } from 'node:child_process';
import { closeSync, constants, openSync, readSync, type Stats, statSync } from 'node:fs';
import { attempt } from '@reknit/base';
import { linesOfInvocation } from './journal.js';
import type { SetupFailure } from './owner.js';
import { type Environment, type Properties, textOf, toolEnvironment, wordsOf } from './systemctl.js';

export const SETUP_PROPERTIES: readonly string[] = [
  ...['User', 'Group', 'SupplementaryGroups', 'DynamicUser', 'WorkingDirectory', 'RootDirectory', 'RootImage'],
];

/** The setting that each step applies, by its status. */
const SETTINGS: Readonly<Record<number, string>> = {
  200: 'WorkingDirectory=',
  201: 'Nice=',
  203: 'ExecStart=',
  205: 'Limit*=',
  206: 'OOMScoreAdjust=',
  208: 'StandardInput=',
  209: 'StandardOutput=',
  210: 'RootDirectory=',
  211: 'IOSchedulingClass=',
  212: 'TimerSlackNSec=',
  213: 'SecureBits=',
  214: 'CPUSchedulingPolicy=',
  215: 'CPUAffinity=',
  216: 'Group=',
  217: 'User=',
  218: 'CapabilityBoundingSet=, AmbientCapabilities=',
  219: 'Slice=, Delegate=',
  222: 'StandardError=',
  224: 'PAMName=',
  225: 'PrivateNetwork=, NetworkNamespacePath=',
  226: 'ReadWritePaths=, BindPaths=, Protect*=, Private*=',
  227: 'NoNewPrivileges=',
  228: 'SystemCallFilter=',
  229: 'SELinuxContext=',
  230: 'Personality=',
  231: 'AppArmorProfile=',
  232: 'RestrictAddressFamilies=',
  233: 'RuntimeDirectory=',
  235: 'SocketUser=',
  236: 'SmackProcessLabel=',
  237: 'KeyringMode=',
  238: 'StateDirectory=',
  239: 'CacheDirectory=',
  240: 'LogsDirectory=',
  241: 'ConfigurationDirectory=',
  242: 'NUMAPolicy=',
  243: 'LoadCredential=',
  244: 'RestrictFileSystems=',
  245: 'MemoryKSM=',
};
const STEP_LINE = /Failed at step (\w+) spawning (.*): ([^:]+)$/;
/** systemd builds the unit's view of the files below one of these directories. */
const ABSENT_PATH = /: (?:\/run\/systemd\/(?:unit-root|mount-rootfs))?(\/.*): No such file or directory$/;
const LOOK_UP_MS = 3000;

/** What the machine says. Each answer is undefined if it cannot tell. */
export interface SetupChecks {
  fileAt(path: string): 'absent' | 'executable' | 'plain' | undefined;
  /** Returns the program that the first line of a script names. */
  interpreterOf(path: string): string | undefined;
  hasAccount(database: 'passwd' | 'group', name: string): Promise<boolean | undefined>;
}

export interface FailedSetup {
  readonly status: number;
  readonly unit: Properties;
  /** What its process has logged, oldest first. */
  readonly lines: readonly string[];
}

type Missing = Pick<SetupFailure, 'problem' | 'name'>;

export async function explainSetup(failed: FailedSetup, checks: SetupChecks): Promise<SetupFailure | undefined> {
  const { status, unit } = failed;
  const prefix = `${textOf(unit, 'Id')}: `;
  const lines = failed.lines.flatMap((line) => (line.startsWith(prefix) ? line.slice(prefix.length) : []));
  const at = lines.findLastIndex((line) => STEP_LINE.test(line));
  const [, step, program, error] = STEP_LINE.exec(lines[at] ?? '') ?? [];
  // The line before it says the same in more detail.
  const line = lines[at - 1] ?? lines[at];
  const missing = await findMissing(failed, checks, { program: program ?? programOf(failed), line });
  const setting = SETTINGS[status];
  const common = { status, ...(setting && { setting }), ...(line && { line }) };
  return missing
    ? { ...common, ...missing }
    : step === undefined
      ? undefined
      : { ...common, problem: 'step', name: step, error: error! };
}

/** An earlier command may have failed, and the status of the main one may be unknown here. */
function programOf({ status, unit }: FailedSetup): string | undefined {
  const commands = ['ExecStartPre', 'ExecStart', 'ExecStartPost'].flatMap((key) => unit.get(key) ?? []);
  const command = commands.find((text) => text.includes(` status=${status}`)) ?? textOf(unit, 'ExecStart');
  return /path=(.*?) ;/.exec(command)?.[1];
}

async function findMissing(
  { status, unit }: FailedSetup,
  checks: SetupChecks,
  { program, line }: Readonly<Record<'program' | 'line', string | undefined>>,
): Promise<Missing | undefined> {
  const absentPath = status === 226 ? ABSENT_PATH.exec(line ?? '')?.[1] : undefined;
  if (absentPath !== undefined) return { problem: 'no-path', name: absentPath };
  // The files and accounts of such a unit are not those of the machine.
  if (textOf(unit, 'RootDirectory') !== '' || textOf(unit, 'RootImage') !== '') return undefined;
  if (status === 203) return program?.startsWith('/') ? whyNotRunnable(program, checks) : undefined;
  const directory = textOf(unit, 'WorkingDirectory');
  if (status === 200)
    return directory.startsWith('/') && checks.fileAt(directory) === 'absent'
      ? { problem: 'no-directory', name: directory }
      : undefined;
  if (textOf(unit, 'DynamicUser') === 'yes') return undefined;
  if (status === 217) return await unknownAccount('passwd', [textOf(unit, 'User')], checks);
  const groups = [textOf(unit, 'Group'), ...wordsOf(unit, 'SupplementaryGroups')];
  return status === 216 ? await unknownAccount('group', groups, checks) : undefined;
}

async function unknownAccount(
  database: 'passwd' | 'group',
  names: readonly string[],
  checks: SetupChecks,
): Promise<Missing | undefined> {
  // A number needs no entry.
  for (const name of names.filter((each) => /\D/.test(each)))
    if ((await checks.hasAccount(database, name)) === false)
      return { problem: database === 'passwd' ? 'no-user' : 'no-group', name };
  return undefined;
}

function whyNotRunnable(program: string, { fileAt, interpreterOf }: SetupChecks): Missing | undefined {
  const file = fileAt(program);
  if (file !== 'executable') return file && { problem: file === 'absent' ? 'no-program' : 'not-executable', name: program };
  const interpreter = interpreterOf(program);
  if (interpreter?.endsWith('\r')) return { problem: 'line-ends', name: program };
  return interpreter !== undefined && fileAt(interpreter) === 'absent'
    ? { problem: 'no-interpreter', name: interpreter }
    : undefined;
}

const statsOf = (path: string): Stats | 'absent' | undefined =>
  attempt(() => statSync(path, { throwIfNoEntry: false }) ?? 'absent');

function headOf(path: string): string {
  const descriptor = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const head = Buffer.alloc(256);
    return head.toString('utf8', 0, readSync(descriptor, head));
  } finally {
    closeSync(descriptor);
  }
}

const checksOf = (env: Environment): SetupChecks => ({
  fileAt(path) {
    const stats = statsOf(path);
    if (typeof stats !== 'object') return stats;
    return stats.isFile() && (stats.mode & 0o111) !== 0 ? 'executable' : 'plain';
  },
  interpreterOf: (path) => /^#! *(\/[^ \t\n]+)/.exec(attempt(() => headOf(path)) ?? '')?.[1],
  // Accounts may come from a directory service. `getent` exits with 2 for a name that none of them knows.
  hasAccount: (database, name) =>
    new Promise((resolve) => {
      execFile('getent', ['--', database, name], { env: toolEnvironment(env), timeout: LOOK_UP_MS }, (error) =>
        resolve(error === null ? true : error.code === 2 ? false : undefined),
      );
    }),
});

export async function setupFailureOf(env: Environment, unit: Properties, status = 0): Promise<SetupFailure | undefined> {
  if (status < 200 || status > 245) return undefined;
  const lines = await linesOfInvocation(env, textOf(unit, 'InvocationID')).catch(() => []);
  return await explainSetup({ status, unit, lines }, checksOf(env));
}
