import { expect, test } from 'vitest';
import { isGeneratedBy } from '../src/unit-declaration.js';

const UNIT = `[Service]
EnvironmentFile=-/run/db/position
EnvironmentFile=/run/secrets/db
EnvironmentFile=/etc/default/db
ExecStartPre=/usr/bin/test -f /etc/default/db
ExecStartPre=/bin/sh -c "VAR=$(recover) \\
 && echo POSITION=$VAR > /run/db/position"
`;

test.each([
  ['/run/db/position', true],
  ['/run/secrets/db', false],
  ['/etc/default/db', false],
])('the env file %s counts as written by its unit: %s', (file, expected) => {
  expect(isGeneratedBy(UNIT, file)).toBe(expected);
});
