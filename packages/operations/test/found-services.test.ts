// Which of the services that a watch has found become components.
import { isIgnored } from '@reknit/config';
import { foundComponents } from '@reknit/host/agent';
import { parseReknitFile, type ReknitFile } from '@reknit/host/components';
import { expect, it } from 'vitest';
import { parseAgentConfig } from '../../host/src/agent/agent-config.js';

const SERVICES = [
  { kind: 'unit', name: 'nginx', component: 'nginx' },
  { kind: 'container', name: 'shop/db', component: 'shop-db' },
] as const;

function fileOf(text: string): ReknitFile {
  const read = parseReknitFile(text, '/');
  if (!read.ok) throw new Error(read.problems[0]?.text);
  return read.file;
}

const namesWith = (text: string, host?: string): readonly string[] =>
  foundComponents({ ...fileOf(text), host }, SERVICES).map(({ name }) => name);

it('makes the same components as a file that declares them', () => {
  const { components } = fileOf('components: { nginx: { unit: nginx }, shop-db: { container: shop/db } }');
  expect(foundComponents(fileOf('watch: true'), SERVICES)).toEqual(components);
});

it.each([
  ['watch: false\ncomponents: {}', []],
  ['watch: true\ncomponents: { web: { unit: nginx.service } }', ['shop-db']],
  ['watch: true\ncomponents: { nginx: { command: sleep 1d } }', ['nginx-unit', 'shop-db']],
  ['watch: { ignore: nginx.service }', ['shop-db']],
  ['watch: { ignore: ["shop/*"] }', ['nginx']],
  ['watch: { ignore: [shop-db, ngin] }', ['nginx']],
])('%j leaves %j', (text, names) => {
  expect(namesWith(text)).toEqual(names);
});

it('names the host in a fleet, so that a service can be ignored on one host', () => {
  const text = 'watch: { ignore: nginx-on-a }';
  expect([namesWith(text, 'a'), namesWith(text, 'web-1')]).toEqual([['shop-db-on-a'], ['nginx-on-web1', 'shop-db-on-web1']]);
});

it.each([
  ['a*b*a', 'aba', true],
  ['a*a', 'a', false],
  ['*b*b', 'ab', false],
  ['a.c', 'abc', false],
])('the pattern %s fits %s: %s', (pattern, name, fits) => {
  expect(isIgnored({ ignore: [pattern] }, [name])).toBe(fits);
});

it('starts no store for a file that has only the watch, whose channels may name what will be found', () => {
  const file = fileOf('watch: true\npages: [{ command: [page] }, { command: [mail], components: nginx }]');
  expect(file.cluster).toBeUndefined();
});

it('reads the configuration of a watch of 0.7.0 as one that declares nothing', () => {
  const { watch, components } = fileOf('watch: true\ncomponents: { nginx: { unit: nginx } }');
  const config = parseAgentConfig(JSON.stringify({ dataDir: '/d', secretFile: '/s', nodes: [], components, discovery: watch }));
  expect([config.isOfWatch, config.watch, config.components]).toEqual([true, watch, undefined]);
});
