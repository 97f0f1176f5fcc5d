import { expect, test } from 'vitest';
import { loadClient, unloadedClients } from '../src/client-libraries.js';

test.each([
  ['is missing', () => Promise.reject(new Error('Cannot find module\nimported from elsewhere')), 'Cannot find module'],
  ['is empty', () => Promise.resolve(undefined), 'its file is empty or incomplete'],
])('a client whose file %s is reported until it loads', async (_, load, reason) => {
  await expect(loadClient('Shop', load)).rejects.toThrow(`Reknit cannot load its client for Shop: ${reason}`);
  expect(unloadedClients()).toEqual([{ database: 'Shop', reason }]);
  expect(await loadClient('Shop', async () => Map)).toBe(Map);
  expect(unloadedClients()).toEqual([]);
});
