// Checks the fields that a kind reads itself. It gets them as YAML reads them, and so cannot tell how they were typed.
import type { Field } from '../yaml/reader.js';
import { checkPath } from './paths.js';

/** The fields in which kinds take a path. */
const PATHS: readonly string[] = ['data', 'bin'];
const FILE_MODE = /^0[0-7]{3,4}$/;
const LOOKS_LIKE_PATH = /^(?:~|\$[A-Z_]+|\$\{[A-Z_]+\})\//;
/** The servers' own settings have no dot in their names, and none of them takes a version or a name such as `1.10`. */
const OWN_SETTING = /\.settings\.[\w-]+$/;

/** @param isBuiltIn whether the kind is one of Reknit's databases */
export function checkKindFields(
  component: Field,
  names: readonly string[],
  { isBuiltIn }: { readonly isBuiltIn: boolean },
): void {
  // An alias within its own anchor has no end. It has been reported by now.
  if (component.isInWrongFile) return;
  for (const name of names) {
    const field = component.get(name);
    if (PATHS.includes(name) && typeof field.value === 'string') checkPath(field.value, field);
    else checkValues(name, field, isBuiltIn);
  }
}

function checkValues(key: string, field: Field, isBuiltIn: boolean): void {
  for (const item of field.items) checkValues(key, item, isBuiltIn);
  for (const name of field.names) checkValues(name, field.get(name), isBuiltIn);
  const { value, source = '' } = field;
  const stored = `${JSON.stringify(key)}:${JSON.stringify(value)}`;
  if (field.lostText !== undefined) field.misread(field.lostText, stored);
  else if (typeof value === 'string' && LOOKS_LIKE_PATH.test(value))
    field.warn('begins with ~ or a variable, which Reknit does not replace: write the whole path');
  if (typeof value !== 'number' || `${value}` === source) return;
  const text = `is read as the number ${value}: put it in quotes to pass it on as it is typed, or write that number`;
  const losesDigits = /^[+-]?\d+$/.test(source) && !Number.isSafeInteger(value);
  if (losesDigits || (FILE_MODE.test(source) && value > 7)) field.misread(text, stored);
  else if (!(isBuiltIn && /^\d+\.\d+$/.test(source) && OWN_SETTING.test(field.path))) field.warn(text);
}
