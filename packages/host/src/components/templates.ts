// Checks the variables in templates. An unknown name, or a port that the component does not have, is reported when the
// file is read instead of when the text is used.

import { closestWord } from '@reknit/config';
import { fillIn, VARIABLES, variablesIn } from '@reknit/drivers';
import type { Field } from './yaml-reader.js';

// biome-ignore lint/suspicious/noTemplateCurlyInString: it is what stands in the file
export const PORT = '${port}';

export interface Scope {
  readonly hasPorts: boolean;
  /** The directory against which relative paths are resolved. */
  readonly directory: string;
}

const SAMPLE: Readonly<Record<string, string>> = { port: '8001', instance: '1', subject: 'name-1', component: 'name' };

/** Fills in sample values. Returns undefined if the text has a wrong variable. */
export function sampleOf(field: Field, text: string, { hasPorts }: Scope): string | undefined {
  let right = true;
  for (const name of new Set(variablesIn(text))) {
    const problem = problemOf(name, hasPorts);
    if (problem === undefined) continue;
    right = false;
    field.fail(problem);
  }
  return right ? fillIn(text, SAMPLE) : undefined;
}

function problemOf(name: string, hasPorts: boolean): string | undefined {
  if (name === 'port' && !hasPorts) return `uses ${PORT}, but the component has no ports: add  ports: 8001`;
  if (VARIABLES.some((known) => known === name)) return undefined;
  const near = closestWord(name, VARIABLES);
  const hint =
    near === undefined ? `there are ${VARIABLES.map((known) => `\${${known}}`).join(', ')}` : `did you mean \${${near}}?`;
  return `uses \${${name}}, which is no variable: ${hint} (write $\${ for the characters themselves)`;
}

/** Reads a text that may contain variables. Returns undefined if it is missing or wrong. */
export function template(field: Field, expected: string, scope: Scope): string | undefined {
  const text = field.text(expected);
  return text === undefined || sampleOf(field, text, scope) === undefined ? undefined : text;
}

/** Reads a template and also checks the filled-in text. */
export function templateOf(
  field: Field,
  { expected, isRight }: { readonly expected: string; readonly isRight: (sample: string) => boolean },
  scope: Scope,
): string | undefined {
  const text = field.text(expected);
  const sample = text === undefined ? undefined : sampleOf(field, text, scope);
  if (sample === undefined) return undefined;
  return isRight(sample) ? text : field.wrong(expected);
}
