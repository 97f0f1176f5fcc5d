// Every path of reknit.yaml is checked here. No shell and no scp reads it, so what they would understand is only the name of a folder.
// Such a path keeps that meaning, because a deployment may have its data there.
import { normalize, resolve } from 'node:path';
import { VARIABLES, variablesIn } from '../variables.js';
import type { Field } from '../yaml/reader.js';
import { refine, type Schema, type Scope } from './schema.js';

const WHOLE_PATH = 'write the whole path';
const MOUNT = 'mount it, and write that path';

/** Each has the beginning of a path, what its author took it for, and the cure. */
const BEGINNINGS: readonly (readonly [RegExp, string, string])[] = [
  [/^~[\w.-]*(?:\/|$)/, 'a home directory, which only a shell would put there', WHOLE_PATH],
  [/^(?:\$[A-Za-z_(]|%\w+%|%[A-Za-z]\/)/, 'a variable, which is not replaced here', WHOLE_PATH],
  [/^(?:[A-Za-z]:[\\/]|\\\\)/, 'a drive or a share of Windows', MOUNT],
  [/^(?:[\w.-]+@[\w.:[\]-]+:|[\w.+-]+:[/~]|\[[\d:a-f]+\]:)/i, 'the name of another machine, or a URL', MOUNT],
];
const SHELL_VARIABLE = /(?<!^\.\/)\$[A-Za-z_(]/;

/** Reports a path that does not lead where it seems to. */
export function checkPath(path: string, field: Field): void {
  const unknown = variablesIn(path).find((name) => !VARIABLES.some((known) => known === name));
  const [, meant, cure] = BEGINNINGS.find(([beginning]) => beginning.test(path)) ?? [];
  const stored = JSON.stringify(normalize(path).replace(/\/+$/, '')).slice(1, -1);
  if (meant !== undefined)
    field.misread(`begins with ${meant}, so it names a local folder: ${cure}, or begin with ./ to keep that folder`, stored);
  else if (unknown !== undefined)
    field.misread(`has \${${unknown}}, which is not replaced: ${WHOLE_PATH}, or write $\${ to keep that name`, stored);
  else if (SHELL_VARIABLE.test(path)) field.warn(`has a variable of the shell, which is not replaced: ${WHOLE_PATH}`);
  else if (/^\/\/[^/]+\//.test(path))
    field.misread(`begins with //, but names a local folder: if it is a share, ${MOUNT}; otherwise write one /`, stored);
}

/** A path that stays as it is written. */
export const pathOf = (schema: Schema<string>): Schema<string> =>
  refine(schema, (path, field) => {
    checkPath(path, field);
    return path;
  });

/** Resolves a path against the directory of the file. */
export function resolvePath(path: string, field: Field, { directory, onPath }: Scope): string {
  const resolved = resolve(directory, path);
  onPath?.(field.path, resolved);
  return resolved;
}

export const absolute = (schema: Schema<string>): Schema<string> => refine(pathOf(schema), resolvePath);

/** For a field in which a lone `~` more likely means the home directory than no value. */
export const directoryOf = (schema: Schema<string>): Schema<string> => ({
  ...schema,
  read(field, scope) {
    if (!field.isPresent && field.source === '~')
      field.misread(`is ~, which YAML reads as no value: ${WHOLE_PATH}, or remove it`, '');
    return schema.read(field, scope);
  },
});
