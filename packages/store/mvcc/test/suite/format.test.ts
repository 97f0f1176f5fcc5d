import { openKeySpace } from '@reknit/mvcc';
import { describe, expect, test } from 'vitest';
import { nextFormats } from '../../../../../tests/support/next-formats.js';
import { flushAt, openSpace, positionAt, put } from '../support/requests.js';
import { backEnds } from './back-ends.js';

const next = nextFormats('state');

describe.each(backEnds())('a state in a next format, on $name', ({ newHome }) => {
  test('is written once the level allows it, and until then an older version reads all', async () => {
    const home = newHome();
    let level = next.released;
    next.learn();
    const space = openKeySpace(home, { branch: 'b', level: () => level });
    put(space, 'k', 'v');
    await flushAt(space, 1);
    next.forget();
    expect(openSpace(home).flushed).toEqual(positionAt(1));
    next.learn();
    level = next.level;
    await flushAt(space, 2);
    expect(openSpace(home).flushed).toEqual(positionAt(2));
    next.forget();
    expect(() => openSpace(home)).toThrow(/has format 4, this version of Reknit knows up to 3/);
  });
});
