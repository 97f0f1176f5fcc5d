// Tells which programs may open their own output again, as `echo > /dev/stderr` does. That would empty a log file, so they get a pipe.
// All others write to the file directly, which needs no further process.
import { basename, delimiter, join, resolve } from 'node:path';
import { attempt } from '@reknit/base';
import type { ProcessInstance } from './instantiate.js';
import { headOf } from './start-obstacle.js';

type Program = Pick<ProcessInstance, 'command' | 'args' | 'cwd' | 'env'>;

const OWN_STREAM = /\/dev\/std(?:out|err)\b|\/(?:dev|proc\/self)\/fd\/[12]\b/;
const SHELL = /^(?:(?:a|ba|da|k|mk|z|fi)?sh|.+\.(?:ba)?sh)$/;
/** These run their scripts through a shell. */
const SCRIPT_RUNNER = /^(?:npm|npx|pnpm|yarn|make)$/;

export function mayReopenOutput(program: Program): boolean {
  const words = [program.command, ...program.args];
  return (
    [...words, ...Object.values(program.env)].some((text) => OWN_STREAM.test(text)) ||
    // A shell may follow a wrapper such as `env` or `nice`.
    words.some((word) => SHELL.test(basename(word))) ||
    SCRIPT_RUNNER.test(basename(program.command)) ||
    isShellScript(program)
  );
}

function isShellScript({ command, cwd, env }: Program): boolean {
  const places = command.includes('/') ? [''] : (env.PATH ?? process.env.PATH ?? '').split(delimiter);
  for (const place of places) {
    const line = attempt(() => headOf(resolve(cwd, join(place, command))).split('\n')[0]);
    if (line !== undefined) return line.startsWith('#!') && line.split(/\s+/).some((word) => SHELL.test(basename(word)));
  }
  return false;
}
