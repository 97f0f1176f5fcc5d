// Makes the declaration of a unit from its properties and its env files.

import { existsSync, statSync } from 'node:fs';
import { attempt, type Variables } from '@reknit/base';
import { readBytes } from '@reknit/linux/guarded-fs';
import type { ServiceDeclaration } from './owner.js';
import { nameOf, type Properties, spanMs, textOf, wordsOf } from './systemctl.js';
import { phaseIn } from './unit-state.js';

export const DECLARATION_PROPERTIES: readonly string[] = [
  ...[
    'Id',
    'LoadState',
    'ActiveState',
    'SubState',
    'Type',
    'ExecStart',
    'WorkingDirectory',
    'User',
    'Environment',
    'EnvironmentFiles',
  ],
  ...['FragmentPath', 'DropInPaths', 'Requires', 'BindsTo', 'ConsistsOf', 'Restart', 'NeedDaemonReload'],
  ...['MemoryMax', 'TimeoutStartUSec', 'TimeoutStopUSec'],
];

const FILE_BYTES_MAX = 1024 * 1024;

/** Opening a named pipe would block the agent. */
function readText(path: string): string | undefined {
  const stats = attempt(() => statSync(path));
  return stats?.isFile() === true && stats.size <= FILE_BYTES_MAX ? attempt(() => readBytes(path).toString()) : undefined;
}

/** systemd skips the lines that it does not understand, so this does too. */
function variablesIn(text: string): Variables {
  const assignments = text.matchAll(/^[ \t]*(\w+)[ \t]*=[ \t]*(?:'([^']*)'|"((?:[^"\\]|\\[\s\S])*)"|((?:[^\\\n]|\\[\s\S])*))/gm);
  return Object.fromEntries(
    [...assignments].map(([, name, single, double, bare]) => [
      name!,
      single ?? double?.replace(/\\\n|\\(["\\`$])/g, '$1') ?? bare!.replace(/\\\n|\\(.)/g, '$1').trim(),
    ]),
  );
}

export const variablesInFile = (path: string): Variables => variablesIn(readText(path) ?? '');

export const splitVariables = (assignments: readonly string[]): Variables =>
  Object.fromEntries(
    assignments.map((text) => [text.split('=', 1)[0]!, text.includes('=') ? text.slice(text.indexOf('=') + 1) : '']),
  );

function isAbsent(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) === undefined;
  } catch {
    return false;
  }
}

/** True for an env file in /run that a command of the unit itself names, as MariaDB's does to pass a value to its server. */
export const isGeneratedBy = (unitText: string, envFile: string): boolean =>
  envFile.startsWith('/run/') &&
  unitText
    .replaceAll('\\\n', ' ')
    .split('\n')
    .some((line) => line.startsWith('ExecStartPre=') && line.includes(envFile));

export function declarationOf(name: string, unit: Properties): ServiceDeclaration | undefined {
  if (phaseIn(unit) === 'missing') return undefined;
  const services = (...keys: string[]): readonly string[] =>
    [...new Set(keys.flatMap((key) => wordsOf(unit, key)))].filter((other) => other.endsWith('.service')).map(nameOf);
  const envFiles = (unit.get('EnvironmentFiles') ?? [])
    .map((line) => line.replace(/ \(ignore_errors=\w+\)$/, ''))
    .filter(Boolean);
  const envTexts = envFiles.map(readText);
  const unitFiles = [textOf(unit, 'FragmentPath'), ...wordsOf(unit, 'DropInPaths')].filter(Boolean);
  const unitText = unitFiles.map((file) => readText(file) ?? '').join('\n');
  // `systemctl show` prints only the kind of the output, without its path.
  const outputs = [...unitText.matchAll(/^Standard(?:Output|Error)=\w+:(\/.*?)\s*$/gm)];
  const generatedVariables = envFiles.flatMap((file, at) =>
    isGeneratedBy(unitText, file) ? Object.keys(variablesIn(envTexts[at] ?? '')) : [],
  );
  const command = /argv\[\]=(.*?)(?: ; ignore_errors=|$)/.exec(textOf(unit, 'ExecStart'))?.[1]?.split(' ') ?? [];
  const [cwd, user] = [textOf(unit, 'WorkingDirectory').replace(/^[!-]/, ''), textOf(unit, 'User')];
  const isShell = textOf(unit, 'Type') === 'oneshot' && /(^|\/)true$/.test(command[0] ?? 'true');
  const memoryLimitBytes = Number(textOf(unit, 'MemoryMax'));
  const [startTimeoutMs, stopTimeoutMs] = [spanMs(textOf(unit, 'TimeoutStartUSec')), spanMs(textOf(unit, 'TimeoutStopUSec'))];
  return {
    name,
    command,
    env: Object.assign({}, splitVariables(wordsOf(unit, 'Environment')), ...envTexts.map((text) => variablesIn(text ?? ''))),
    ...(generatedVariables.length > 0 && { generatedVariables }),
    envFiles,
    unreadEnvFiles: envFiles.filter((file, index) => envTexts[index] === undefined && !isAbsent(file)),
    missingEnvFiles: envFiles.filter(
      (file) => unit.get('EnvironmentFiles')!.includes(`${file} (ignore_errors=no)`) && isAbsent(file),
    ),
    // Nobody edits an env file in /run: a program writes it, as MariaDB's unit does at each start.
    files: [...unitFiles, ...envFiles.filter((file) => !file.startsWith('/run/'))],
    ports: [],
    addresses: [],
    aliases: [],
    mounts: [],
    logFiles: [...new Set(outputs.map(([, path]) => path!))].filter(existsSync),
    requires: services('Requires', 'BindsTo'),
    instances: isShell ? services('ConsistsOf') : [],
    isRestartedByOwner: !['no', 'on-success'].includes(textOf(unit, 'Restart')),
    hasHealthCheck: false,
    hasUnloadedEdits: textOf(unit, 'NeedDaemonReload') === 'yes',
    ...(cwd.startsWith('/') && { cwd }),
    ...(user !== '' && { user }),
    ...(memoryLimitBytes > 0 && { memoryLimitBytes }),
    ...(startTimeoutMs > 0 && { startTimeoutMs }),
    ...(stopTimeoutMs > 0 && { stopTimeoutMs }),
  };
}
