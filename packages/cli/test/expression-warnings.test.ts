import { parseReknitFile } from '@reknit/host/components';
import { expect, test } from 'vitest';
import { expressionWarnings } from '../../operations/src/cluster/checks/expression-warnings.js';

test('expressions that cannot promise linear time are told, those that can are not', () => {
  const read = parseReknitFile(
    `components:
  web:
    driver: process
    command: node server.js
    detect:
      - { log: "(a+)+$" }
      - { log: "FATAL(?! error)" }
      - { http: "http://127.0.0.1:1/", body: "(ok) \\\\1" }
    verify:
      - { http: "http://127.0.0.1:1/", body: "a{20}" }
`,
    '/srv',
  );
  const warnings = read.ok ? expressionWarnings(read.file.components) : [];
  expect(warnings.map((warning) => /expression (.*) has/.exec(warning)?.[1])).toEqual(['FATAL(?! error)', '(ok) \\1', 'a{20}']);
});
