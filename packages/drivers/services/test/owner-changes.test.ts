import { expect, it } from 'vitest';
import { OwnerChanges } from '../src/owner-changes.js';

const FIRST = { image: 'sha256:1', command: ['node'], env: { TOKEN: 'old', PORT: '80' }, mounts: [] };

it('names what differs in a new container, and no value', () => {
  const changes = new OwnerChanges();
  changes.noteContainer(FIRST, 0);
  changes.noteContainer(FIRST, 1000);
  changes.noteContainer({ ...FIRST, image: 'sha256:2', env: { TOKEN: 'new', PORT: '80' } }, 2000);
  changes.noteRestart(2100);
  expect(changes.recent).toEqual([{ kind: 'container', what: ['image', 'env.TOKEN'], from: 2000 }]);
});

it('keeps a new container through any number of restarts', () => {
  const changes = new OwnerChanges();
  changes.noteContainer(FIRST, 0);
  changes.noteContainer({ ...FIRST, image: 'sha256:2' }, 1000);
  for (let at = 1; at <= 20; at++) changes.noteRestart(at * 10_000);
  expect(changes.recent).toMatchObject([{ kind: 'container' }, { kind: 'restart', from: 200_000 }]);
});
