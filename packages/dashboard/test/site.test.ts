// The built site is small and needs nothing but its own files. tests/e2e/page-*.test.ts run it in a browser.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { beforeAll, expect, test } from 'vitest';

const site = join(import.meta.dirname, '../dist/site');
const build = (): unknown => execFileSync(process.execPath, [join(import.meta.dirname, '../../../scripts/build-sites.mjs')]);
const read = (file: string): string => readFileSync(join(site, file), 'utf8');

beforeAll(() => void build());

test('all files together are at most 100 kB compressed', () => {
  expect(readdirSync(site)).toEqual(expect.arrayContaining(['index.html', 'app.js', 'app.css']));
  expect(readdirSync(site).reduce((bytes, file) => bytes + gzipSync(read(file)).length, 0)).toBeLessThanOrEqual(100_000);
});

test('the page names only its own files, and has no inline script or style', () => {
  const named = [...read('index.html').matchAll(/(?:src|href)="([^"]*)"/g)].map(([, address]) => address);
  expect(named.sort()).toEqual(['./app.css', './app.js', './icon.svg']);
  expect(read('index.html')).not.toMatch(/<style|style=|<script[^>]*>[^<]/);
  expect(read('app.css')).not.toMatch(/url\(|@import/);
});

test('a build without changes leaves the files alone', () => {
  const before = statSync(join(site, 'app.js')).mtimeMs;
  build();
  expect(statSync(join(site, 'app.js')).mtimeMs).toBe(before);
});
