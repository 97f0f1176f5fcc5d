// Chooses how a program's output reaches its log, because no one kind serves every program.
//
// To open /dev/stderr empties a file, so most programs get a pipe. But Node.js does not wait for a full pipe, and loses at its exit what
// it has not written, which is often its fatal error. So Node.js gets the file. A program that is both gets a pipe, and a module that
// makes Node.js wait for it.
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import type { OutputLog } from '@reknit/config';
import type { ProcessInstance } from '@reknit/launch';
import { guardedFs as fs, readText } from '@reknit/linux/guarded-fs';
import { type Program, traitsOf } from './program-traits.js';

export interface ChosenOutput {
  readonly kind: NonNullable<OutputLog['output']>;
  /** What the program's environment needs for a pipe. */
  readonly env?: Readonly<Record<string, string>>;
  readonly warning?: string;
}

const MODULE_NAME = 'reknit-wait-for-output.cjs';
const MODULE = `// Makes Node.js wait for a full pipe, so that its last output reaches the log.
for (const stream of [process.stdout, process.stderr]) if (stream._handle && stream._handle.setBlocking) stream._handle.setBlocking(true);
`;
const MAY_LOSE =
  'gets a pipe as its output, in which Node.js loses what is beyond 64 KiB when it exits; ' +
  'write  >&2  instead of  > /dev/stderr , or declare  log: { output: file }';

/** @param directory where the agent keeps its files */
export function chooseOutput(program: Program, declared: OutputLog['output'], directory: string): ChosenOutput {
  if (declared === 'file') return { kind: 'file' };
  const { runsNode, reopensOutput, handlesNodeOptions } = traitsOf(program);
  if (!runsNode) return { kind: 'pipe' };
  if (!reopensOutput && declared === undefined) return { kind: 'file' };
  const module = handlesNodeOptions ? undefined : attempt(() => writeModule(directory));
  if (module === undefined) return { kind: 'pipe', warning: MAY_LOSE };
  const options = program.env.NODE_OPTIONS ?? '';
  return { kind: 'pipe', env: { NODE_OPTIONS: `${options} --require ${JSON.stringify(module)}`.trimStart() } };
}

/** Returns the warning that `chooseOutput` would give for the program itself. It changes nothing. */
export function outputWarning({ subject, command, args, cwd, env, log }: ProcessInstance): string | undefined {
  const { runsNode, reopensOutput, handlesNodeOptions } = traitsOf({ words: [command, ...args], cwd, env });
  const getsPipe = log.output === undefined ? reopensOutput : log.output === 'pipe';
  return runsNode && getsPipe && handlesNodeOptions ? `${subject} ${MAY_LOSE}` : undefined;
}

/** Node.js does not start without it. A program of root may become any user, so it needs a place that all can read and none can change. */
function writeModule(directory: string): string {
  const path = join(process.geteuid?.() === 0 ? '/run' : directory, MODULE_NAME);
  if (readText(path) === MODULE) return path;
  const draft = `${path}.${process.pid}`;
  fs.rmSync(draft, { force: true });
  const file = fs.openSync(draft, 'wx');
  try {
    fs.writeFileSync(file, MODULE);
    fs.fchmodSync(file, 0o644);
  } finally {
    fs.closeSync(file);
  }
  fs.renameSync(draft, path);
  return path;
}
