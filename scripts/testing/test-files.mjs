// Finds the test files without git, because `npm test` also runs in an unpacked archive of the sources.
import { readdirSync } from 'node:fs';

const ROOT = new URL('../../', import.meta.url);

export const isTest = (path) => path.endsWith('.test.ts');

function testFilesIn(folder) {
  return readdirSync(new URL(folder, ROOT), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return ['dist', 'node_modules', 'src'].includes(entry.name) ? [] : testFilesIn(path);
    return isTest(path) ? [path] : [];
  });
}

export const findTestFiles = () => ['bench', 'packages', 'tests'].flatMap(testFilesIn).sort();
