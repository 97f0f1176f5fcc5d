import { setFlagsFromString } from 'node:v8';
import { expect, test } from 'vitest';
import { tuneHeap } from '../src/member/tune-heap.js';

test('requests that have piled up once do not make later ones old from their birth', () => {
  tuneHeap();
  setFlagsFromString('--allow-natives-syntax');
  const isYoung = new Function('object', 'return %InYoungGeneration(object)');
  const request = (id) => ({ id, answered: false });
  const piledUp = Array.from({ length: 3_000_000 }, (_, id) => request(id));
  const bornYoung = Array.from({ length: 1000 }, (_, id) => isYoung(request(id))).filter(Boolean);
  expect(isYoung(piledUp[0])).toBe(false);
  // A collection may fall between a birth and its check.
  expect(bornYoung.length).toBeGreaterThan(990);
});
