import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { inAnyShell } from '../../packages/operations/src/install/ssh.js';

test.each(['sh', 'bash', 'fish', 'tcsh'])('the login shell %s hands a script and its input to sh unchanged', (shell) => {
  const text = 'it\'s "!1" \\\\ \\c \\0101 %s $HOME `id` ä\n1\n';
  const run = (script: string) => execFileSync(shell, ['-c', inAnyShell(script)], { input: 'input', encoding: 'utf8' });
  expect(run(`cat <<'END'\n${text}END\ncat`)).toBe(`${text}input`);
  expect(() => run('false\ntrue')).toThrow();
});
