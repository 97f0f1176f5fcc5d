// Finds doubtful content in the commands and files that a declaration names. They have always been accepted, so these warnings fail no check.
import { statSync } from 'node:fs';
import { asRunnable, type ProcessComponent } from '@reknit/kinds';
import { instantiate } from '@reknit/launch';
import { readPassword } from '@reknit/members';
import { containerWarnings, outputWarning } from '@reknit/programs';
import { orElse } from '../../common/files.js';
import { passwordWarnings } from '../../common/password-warnings.js';

export const fileWarnings = (components: readonly ProcessComponent[]): readonly string[] => components.flatMap(warningsOf);

/** A file that cannot be read is an obstacle, which another check reports. */
export const passwordFileWarnings = (file: string | undefined): readonly string[] =>
  file === undefined ? [] : orElse(() => passwordWarnings(file, readPassword(file)), []);

function warningsOf(component: ProcessComponent): readonly string[] {
  const { name, ports, config } = component;
  const first = asRunnable(component).instances === 0 ? [] : [instantiate(component, { instance: 1, port: ports[0] })];
  const empty = config
    .filter(isEmptyFile)
    .map((path) => `${path}, a configuration file of ${name}, is empty; check that it was written completely`);
  return [...empty, ...containerWarnings(component), ...first.flatMap((each) => outputWarning(each) ?? [])];
}

const isEmptyFile = (path: string): boolean => orElse(() => statSync(path).isFile() && statSync(path).size === 0, false);
