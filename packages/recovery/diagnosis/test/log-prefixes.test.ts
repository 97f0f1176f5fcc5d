// What is left of a log line on a page.
import { expect, test } from 'vitest';
import { messageIn, withoutTimestamp } from '../src/diagnose/causes/log/prefixes.js';

test.each([
  '[2027-01-10 01:47:54 +0000]',
  '[2027-01-10 01:47:54,123]',
  '[10-Jan-2027 01:47:54 Europe/Berlin]',
  '[10/Jan/2027:01:47:54 +0800]',
  '[Sun Jan 10 01:47:54.123456 2027]',
  '2027-01-10T01:47:54.123+08:00',
  '2027-01-10 01:47:54 -0500',
  '2027-01-10 01:47:54.123 GMT',
  '2027-01-10 01:47:54.123 CEST',
  '2027/01/10 01:47:54',
  'Jan 10 01:47:54',
])('the time stamp %s is removed whole', (stamp) => {
  expect(withoutTimestamp(`${stamp} [15762] it failed`)).toBe('[15762] it failed');
});

test.each(['INFO [12] ready', 'WARN [12] slow', 'ERROR [12] failed', 'OOM killed', '[main] failed', '2048 rows are lost'])(
  'the beginning of "%s" is not taken for a time zone',
  (message) => {
    expect(withoutTimestamp(`2027-01-10 01:47:54 ${message}`)).toBe(message);
  },
);

test.each([
  ['[2027-01-10 01:47:54 +0000] [15762] [WARNING] Worker failed', '[WARNING] Worker failed'],
  ['91:M 10 Jan 2027 01:47:54.766 # Background saving error', 'Background saving error'],
  ['2027-01-10 01:47:54.123 GMT [9233] FATAL:  no space', 'FATAL:  no space'],
  ['2027/01/10 01:47:54 [error] 29#29: *7 connect() failed, server: , upstream: "x"', '[error] connect() failed, upstream: "x"'],
  [
    '2027/01/10 01:47:54 [error] 29#29: *7 FastCGI sent in stderr: "PHP message: PHP Warning:  no key "a"" while reading upstream',
    'PHP Warning:  no key "a"',
  ],
  [
    "[Sun Jan 10 01:47:54.1 2027] [proxy_fcgi:error] [pid 7] AH01071: Got error 'PHP message: PHP Fatal error: no'",
    'PHP Fatal error: no',
  ],
])('the message of %s is shown without its prefix', (line, message) => {
  expect(messageIn(line)).toBe(message);
});
