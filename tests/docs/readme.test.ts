import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from './snippets.js';

const read = (file: string): string => readFileSync(join(root, file), 'utf8');
const readme = read('README.md');

// tests/e2e/install.test.ts compares the tutorial with the output of a real run.
test('the diagnosis in the README is the one that the tutorial gets', () => {
  const [shown] = /^```text\n.*?(?=^```)/ms.exec(readme)!;
  expect(read('docs/tutorial.md')).toContain(`npx reknit why web\n\`\`\`\n\n${shown}`);
});

test('the commands of the README name files of a clone, and the tarball of this version', () => {
  const commands = readme.match(/^np[mx] [^#\n]*/gm)!.join('\n');
  expect(commands.match(/\S+\.(?:m?js|yaml)\b/g)!.filter((file) => !existsSync(join(root, file)))).toEqual([]);
  expect(commands).toContain(`reknit-${JSON.parse(read('package.json')).version}.tgz`);
});
