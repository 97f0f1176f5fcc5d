// Takes the commands of a procedure from the manual, and runs them in a shell that stays open, as a user's does.
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Step {
  readonly hosts: readonly string[];
  readonly isAsPostgres: boolean;
  readonly script: string;
}

/** The data directory in the manual's examples. */
export const DATA = '/srv/pg/db';

/** Splits the block below this heading at its comments, such as `# on b, c, as postgres`. */
export function stepsOf(heading: string): readonly Step[] {
  const page = readFileSync(join(import.meta.dirname, '../../docs/postgres-moves.md'), 'utf8');
  const block = new RegExp(`^#+ ${heading}$.*?^\`\`\`sh\\n(.*?)^\`\`\``, 'ms').exec(page)![1]!;
  return block.split(/^(?=# on )/m).map((part) => {
    const [, hosts, user, script] = /^# on (.*?)(, as postgres)?\n(.*)/s.exec(part)!;
    return { hosts: hosts!.split(', '), isAsPostgres: user !== undefined, script: script! };
  });
}

const DONE = 'the step has ended';

/** `run` rejects at the first command that fails. */
export function openShell(options: { cwd: string; env: NodeJS.ProcessEnv; uid?: number; gid?: number }) {
  const shell = spawn('sh', ['-e'], options);
  const run = (script: string): Promise<string> =>
    new Promise((resolve, reject) => {
      let output = '';
      const fail = (): void => reject(new Error(`${script}has failed:\n${output}`));
      shell.removeAllListeners('close').on('close', fail);
      shell.stdout.removeAllListeners('data').on('data', (chunk) => {
        if ((output += chunk).includes(DONE)) resolve(output);
      });
      // The option -e ignores a failure before &&.
      shell.stdin.write(`{\n${script.replaceAll(' && ', '\n')}\n} </dev/null 2>&1; echo ${DONE}\n`);
    });
  return { run, close: () => void shell.stdin.end() };
}
