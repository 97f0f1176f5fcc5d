import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { createProgram } from '../../packages/cli/src/program.js';
import { CLIENT_FILE, clientReference } from '../../scripts/client-docs.mjs';
import { CODES_FILE, codeReference } from '../../scripts/code-docs.mjs';
import { COMMANDS_FILE, commandReferenceOf } from '../../scripts/command-docs.mjs';
import { METRICS_FILE, metricReference } from '../../scripts/metric-docs.mjs';

test('the command reference is current (else: npm run docs)', () => {
  expect(readFileSync(COMMANDS_FILE, 'utf8')).toBe(commandReferenceOf(createProgram(() => undefined)));
});

test("the reference of the client's API is current (else: npm run docs)", () => {
  expect(readFileSync(CLIENT_FILE, 'utf8')).toBe(clientReference());
});

test('the reference of the metrics is current (else: npm run docs)', async () => {
  expect(readFileSync(METRICS_FILE, 'utf8')).toBe(await metricReference());
});

test('the reference of the codes is current (else: npm run docs)', () => {
  expect(readFileSync(CODES_FILE, 'utf8')).toBe(codeReference());
});
