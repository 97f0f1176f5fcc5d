import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { createProgram } from '../../packages/cli/src/program.js';
import { CAUSE_TEXTS_FILE, causeTexts } from '../../scripts/cause-texts.mjs';
import { CLIENT_FILE, clientReference } from '../../scripts/client-docs.mjs';
import { CODES_FILE, codeReference } from '../../scripts/code-docs.mjs';
import { COMMANDS_FILE, commandReferenceOf } from '../../scripts/command-docs.mjs';
import { METRICS_FILE, metricReference } from '../../scripts/metric-docs.mjs';
import { reportSchemas } from '../../scripts/report-schemas.mjs';

test('the command reference is current (else: npm run docs)', () => {
  expect(readFileSync(COMMANDS_FILE, 'utf8')).toBe(commandReferenceOf(createProgram(() => undefined)));
});

test("the reference of the client's API is current (else: npm run docs)", () => {
  expect(readFileSync(CLIENT_FILE, 'utf8')).toBe(clientReference());
});

test("every row in the reference of the client's API has a description (else: write a doc comment)", () => {
  expect(clientReference().match(/^\|.*\| +\|$/gm)).toBeNull();
});

test('the reference of the metrics is current (else: npm run docs)', async () => {
  expect(readFileSync(METRICS_FILE, 'utf8')).toBe(await metricReference());
});

test('the schemas of the reports are those of their types (else: npm run docs)', () => {
  for (const [file, text] of reportSchemas()) expect(readFileSync(file, 'utf8')).toBe(text);
});

test('the texts of the causes are those of their entries (else: npm run docs)', () => {
  expect(readFileSync(CAUSE_TEXTS_FILE, 'utf8')).toBe(causeTexts());
});

test('the reference of the codes is current (else: npm run docs)', () => {
  expect(readFileSync(CODES_FILE, 'utf8')).toBe(codeReference());
});

test("the command line accepts each command in the README's table of ideas", async () => {
  const readme = readFileSync(new URL('../../README.md', import.meta.url), 'utf8');
  for (const line of readme.match(/(?<=\| `npx reknit )[^`]+/g)!) {
    const program = createProgram(() => undefined);
    const reached: string[] = [];
    const disarm = (command: typeof program): void => {
      command.exitOverride().action(() => void reached.push(line));
      command.commands.forEach(disarm);
    };
    disarm(program);
    await program.parseAsync(line.split(' '), { from: 'user' });
    expect(reached).toEqual([line]);
  }
});
