import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { expanding, readEnvFile } from '../src/env-file.js';

const scratch = scratchDirectory();

function read(content: string | Uint8Array): unknown {
  writeFileSync(`${scratch}/.env`, content);
  return readEnvFile(`${scratch}/.env`);
}

it.each<[string | Uint8Array, object]>([
  ['\ufeffA=1\r\nB="x\r\ny"\r\n', { A: '1', B: 'x\ny' }],
  [Buffer.from('\ufeffA=é\r\n', 'utf16le'), { A: 'é' }],
  ['  export  A = b c  # note\n\t\n  # B=1\nC=\nD= # none\nE=x=y', { A: 'b c', C: '', D: '', E: 'x=y' }],
  [`A="a # b\\nc" # note\nB='{"a": "\\n"}'\nC=""\nD=" "`, { A: 'a # b\nc', B: '{"a": "\\n"}', C: '', D: ' ' }],
  ['A=$HOME\na.b-c=1\nA2=1\nA2=2', { A: '$HOME', 'a.b-c': '1', A2: '2' }],
  ['', {}],
])('reads the env file %j', (content, expected) => {
  expect(read(content)).toEqual(expected);
});

it.each([
  ['hunter22', 'expected NAME=value'],
  ['B: hunter22', 'expected NAME=value'],
  ['B="hunter22', 'a quote is not closed'],
  ['B="hunter22\\"x"', 'goes on after its closing quote'],
  ['B=hunter22#x', 'put the value in quotes'],
  ['B=“hunter22”', 'typographic quote'],
])('refuses the line %j by its number, without showing it', (line, problem) => {
  const reading = (): unknown => read(`A="two\nlines"\n${line}\nC=1\n`);
  expect(reading).toThrow(new RegExp(`\\.env has a mistake in line 3: .*${problem}`));
  expect(reading).not.toThrow('hunter22');
});

it('refuses what is no text file, without waiting for a named pipe', () => {
  spawnSync('mkfifo', [`${scratch}/pipe`]);
  expect(() => readEnvFile(`${scratch}/pipe`)).toThrow('is not a regular file');
  expect(() => readEnvFile(`${scratch}/none`)).toThrow('is not there');
  expect(() => read(Buffer.from('A=é', 'latin1'))).toThrow('save it as UTF-8');
  expect(() => read('#'.repeat(2 ** 20 + 1))).toThrow('1 MiB or less');
});

/** `@{` stands for the beginning of a reference. */
function expanded(content: string): unknown {
  writeFileSync(`${scratch}/.env`, content.replaceAll('@{', '${'));
  return JSON.parse(JSON.stringify(readEnvFile(`${scratch}/.env`, expanding({ PORT: '80' }))).replaceAll('${', '@{'));
}

it.each<[string, object]>([
  ['A=1\nB=x@{A}y\nA=@{A}@{B}', { A: '1x1y', B: 'x1y' }],
  ['PORT=1\nURL="a:@{PORT}"', { PORT: '1', URL: 'a:80' }],
  ['E=\nA=@{E:-a}@{NONE:-b}@{PORT:-c}@{E}', { E: '', A: 'ab80' }],
  ["A='@{PORT}'\nB=$@{PORT} $PORT\nC=@{A}", { A: '@{PORT}', B: '@{PORT} $PORT', C: '@{PORT}' }],
])('%j expands to %j', (content, variables) => {
  expect(expanded(content)).toEqual(variables);
});

it.each([
  ['A=1\nB=@{LATER}\nLATER=1', /line 2: it refers to a variable that neither {2}env: {2}nor an earlier line sets$/],
  ['A=@{PATH}', /line 1: it refers to a variable/],
  ['A=@{constructor}', /line 1: it refers to a variable/],
  ['A=@{PORT:?unset}', /line 1: only .* are expanded/],
  [`A=1\n${'A=@{A}@{A}\n'.repeat(40)}`, /longer than 128 KiB/],
])('%j cannot be expanded', (content, problem) => {
  expect(() => expanded(content)).toThrow(problem);
});
