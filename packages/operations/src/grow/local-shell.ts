// Runs the scripts of `SingleMachine` on the machine itself, as they would run over ssh.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { HostError } from '../install/host-error.js';
import { type Ended, failureOf } from '../install/ssh.js';

export interface Shell {
  /** The script exits at its first failed command. */
  attempt(script: string, options?: { readonly input?: string }): Promise<Ended>;
  /** @param purpose follows "cannot" in the error @returns the output @throws OperationError */
  run(purpose: string, script: string): Promise<string>;
}

export function localShell(host: string): Shell {
  const attempt: Shell['attempt'] = async (script, { input = '' } = {}) => {
    const child = spawn('sh', ['-ec', `umask 077\n${script}`], { cwd: '/' });
    // A script that exits without reading its input reports by its exit code.
    child.stdin.on('error', () => undefined).end(input);
    const [output, errors, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
    return { code: code ?? 1, output: output.trimEnd(), errors: errors.trimEnd() };
  };
  return {
    attempt,
    async run(purpose, script) {
      const ended = await attempt(script);
      if (ended.code === 0) return ended.output;
      throw new HostError(host, `cannot ${purpose}: ${failureOf(ended)}`, 'run  reknit grow  again when that is resolved');
    },
  };
}
