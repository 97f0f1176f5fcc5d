import { expect, test, vi } from 'vitest';
import { drain } from '../src/commands/hosts.js';

const events = vi.hoisted((): string[] => []);
vi.mock('@reknit/operations/cluster', () => ({ findCluster: () => ({ dataDir: '/data' }) }));
// These two would have vitest transform most of the product.
vi.mock('@reknit/operations/common', () => ({}));
vi.mock('../src/user-name.js', () => ({ userName: () => 'operator' }));
vi.mock('@reknit/operations/moves', () => ({
  drainHost: async (_name, { dryRun }) => {
    if (!dryRun) events.push('moved');
    return { ok: true, host: 'c', steps: [] };
  },
  outlookOfStop: async () => [{ text: 'db would take no writes' }],
}));
vi.mock('../src/output/terminal.js', () => {
  const terminal = () => ({ line: (text) => events.push(text.trim()) });
  return { createTerminal: terminal, terminalFor: terminal };
});

test('a drain warns before it moves anything', async () => {
  await drain(undefined, {});
  expect(events).toEqual(['warning: without host c, db would take no writes', 'moved', expect.stringMatching(/c is drained/)]);
});
