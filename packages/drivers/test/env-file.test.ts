import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { afterAll, expect, it } from 'vitest';
import { readEnvFile } from '../src/process/env-file.js';
import { scratchDirectory } from './support/scratch.js';

const scratch = scratchDirectory();
afterAll(() => scratch.remove());

function read(content: string | Uint8Array): unknown {
  writeFileSync(`${scratch.path}/.env`, content);
  return readEnvFile(`${scratch.path}/.env`);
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
  spawnSync('mkfifo', [`${scratch.path}/pipe`]);
  expect(() => readEnvFile(`${scratch.path}/pipe`)).toThrow('is no regular file');
  expect(() => readEnvFile(`${scratch.path}/none`)).toThrow('is not there');
  expect(() => read(Buffer.from('A=é', 'latin1'))).toThrow('save it as UTF-8');
  expect(() => read('#'.repeat(2 ** 20 + 1))).toThrow('1 MiB or less');
});
