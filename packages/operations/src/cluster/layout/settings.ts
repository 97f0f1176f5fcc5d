// Reads the settings of `up` from its flags and reknit.yaml. Flags win. Everything is checked before anything is changed.
import type { Problem, ReknitFile } from '@reknit/host/components';
import { invalidError, systemReason } from '../../common/operation-error.js';
import { warnings } from '../../common/progress.js';
import { LAYOUT_DEFAULTS, type LayoutSettings } from './layout.js';

/** A value that would not arrive as it was typed. `stored` is a part of the JSON of every declaration that has it. */
export type Misreading = Problem & { readonly stored: string };

export interface ReadSettings {
  readonly path: string;
  readonly file: ReknitFile;
  readonly misreadings: readonly Misreading[];
}

/** Publishes its warnings. @throws OperationError with every mistake that it has */
export async function readSettingsFile(path: string, consequence: string = 'nothing was started'): Promise<ReknitFile> {
  const { file, misreadings } = await readSettings(path, consequence);
  for (const each of misreadings) warnings.publish(`warning: ${lineOf(path, each)}`);
  return file;
}

/** As `readSettingsFile`, but leaves the misreadings to the caller. */
export async function readSettings(path: string, consequence: string): Promise<ReadSettings> {
  const read = await readReknit(path);
  if (!read.ok) throw invalidError(describeProblems(path, read.problems), consequence);
  const { file, warnings: all = [] } = read;
  for (const each of all) if (!isMisreading(each)) warnings.publish(`warning: ${lineOf(path, each)}`);
  return { path, file, misreadings: all.filter(isMisreading) };
}

export const isMisreading = (warning: Problem): warning is Misreading => 'stored' in warning;

/** @throws OperationError when there is no such file */
export async function readReknit(path: string): Promise<ReturnType<typeof import('@reknit/host/components').readReknitFile>> {
  const { readReknitFile } = await import('@reknit/host/components');
  try {
    return readReknitFile(path);
  } catch (error) {
    throw invalidError(`cannot read ${path}: ${systemReason(error)}`, 'name another file');
  }
}

/** A single problem is reported on one line. */
export function describeProblems(path: string, problems: readonly Problem[]): string {
  const lines = problems.map((each) => lineOf(path, each));
  return lines.length === 1 ? lines.join('') : [`${path} has ${lines.length} mistakes`, ...lines].join('\n  ');
}

/** Formats a problem as FILE:LINE:COLUMN, which editors can jump to. */
export const lineOf = (path: string, { line, column, path: where, text }: Problem): string =>
  `${path}:${line}:${column}  ${where === '' ? 'it' : where} ${text}`;

export function completeSettings(given: Partial<LayoutSettings>): LayoutSettings {
  const settings = { ...LAYOUT_DEFAULTS, ...given };
  const last = settings.clientPort + (settings.nodes - 1) * settings.portStep + 1;
  if (last < 65_536) return settings;
  throw invalidError(
    `the ports of ${settings.nodes} nodes from ${settings.clientPort} on would reach ${last}`,
    'choose a lower --client-port or --port-step',
  );
}
