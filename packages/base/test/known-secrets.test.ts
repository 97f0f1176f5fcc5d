import { expect, test } from 'vitest';
import { createRedactor } from '../src/index.js';

test.each([
  ['http://geo/code?lang=english&key=madeupword', '/code?lang=english&key=madeupword', '/code?lang=english&key=($X)'],
  ['https://chat/services/T1/madeUp0123456789abc', 'POST /services/T1/madeUp0123456789abc', 'POST /services/T1/($X)'],
  ['https://0123456789abcdef@errors/7', 'bad key 0123456789abcdef', 'bad key ($X)'],
  ['postgres://shop:p%40ss%2Fword@db/orders', 'tried p@ss/word on orders', 'tried ($X) on orders'],
  ['redis://:opensesame@cache', 'tried opensesame', 'tried ($X)'],
  ['shop:opensesame@tcp(db)/orders', 'tried opensesame', 'tried ($X)'],
  ['Server=db;Pwd=opensesame;', 'tried opensesame', 'tried ($X)'],
  ['madeUp4aaaa,madeUp5bbbb', 'bad key madeUp5bbbb', 'bad key ($X)'],
  ['{"user":"x","pw":"madeUp6cccc"}', 'tried madeUp6cccc', 'tried ($X)'],
  ['made\\up"one', `tried 'made\\\\up"one'`, "tried '($X)'"],
  ['a b/c!ü=', 'a%20b%2Fc!%C3%BC%3D a+b/c%21%c3%bc%3d', '($X) ($X)'],
  ['postgres://postgres:postgres@db', 'postgres is down', 'postgres is down'],
])('with X=%s, "%s" becomes "%s"', (value, text, expected) => {
  expect(createRedactor([['X', value]])(text)).toBe(expected);
});
