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

test('the page is at most 100 kB compressed, and Chinese adds at most 40 kB', () => {
  const page = ['app.css', 'app.js', 'icon.svg', 'index.html'];
  const bytesOf = (files: string[]) => files.reduce((bytes, file) => bytes + gzipSync(read(file)).length, 0);
  expect(readdirSync(site).sort()).toEqual([...page, 'chinese-codes.js'].sort());
  expect(bytesOf(page)).toBeLessThanOrEqual(100_000);
  expect(bytesOf(['chinese-codes.js'])).toBeLessThanOrEqual(40_000);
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
