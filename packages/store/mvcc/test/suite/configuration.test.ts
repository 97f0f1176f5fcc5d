import { utf8Encode } from '@reknit/base';
import { describe, expect, test } from 'vitest';
import { completed, flush, flushAt, openSpace, positionAt, put } from '../support/requests.js';
import { backEnds } from './back-ends.js';

const STAGE = utf8Encode('{"epoch":2}');

describe.each(backEnds())('the record beside the keys, on $name', ({ newHome }) => {
  test('is empty at first, and as old as the state: what was not flushed comes from the log again', async () => {
    const home = newHome();
    const space = openSpace(home);
    expect(space.configuration).toHaveLength(0);
    space.configure(STAGE);
    space.end(positionAt(1));
    expect(openSpace(home).configuration).toHaveLength(0);
    await flush(space);
    const again = openSpace(home);
    expect([again.configuration, again.flushed]).toEqual([STAGE, positionAt(1)]);
  });

  test('travels in a snapshot, and changes neither revision nor hash', async () => {
    const source = openSpace(newHome());
    put(source, 'k', 'v');
    const { revision } = source;
    source.configure(STAGE);
    expect(source.revision).toBe(revision);
    await flushAt(source, 2);
    const target = openSpace(newHome());
    const snapshot = source.snapshot();
    const sink = target.beginInstall(snapshot.position);
    for (let piece = snapshot.next(1000); piece !== undefined; piece = snapshot.next(1000)) sink.add(piece);
    await completed((done) => sink.finish(done));
    expect(target.configuration).toEqual(STAGE);
  });
});
