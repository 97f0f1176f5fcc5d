import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from './snippets.js';

const read = (file: string): string => readFileSync(join(root, file), 'utf8');
const readme = read('README.md');

// tests/release/readme-chain.test.ts compares the answer of `why` with that of a real run.
test('the declaration in the README is that of examples/chain', () => {
  expect(readme).toContain(`\`\`\`yaml\n${read('examples/chain/reknit.yaml')}\`\`\``);
});

test('the commands of the README name files of a clone, and the tarball of this version', () => {
  const commands = readme.match(/^np[mx] [^#\n]*/gm)!.join('\n');
  expect(commands.match(/\S+\.(?:m?js|yaml)\b/g)!.filter((file) => !existsSync(join(root, file)))).toEqual([]);
  expect(commands).toContain(`reknit-${JSON.parse(read('package.json')).version}.tgz`);
});
