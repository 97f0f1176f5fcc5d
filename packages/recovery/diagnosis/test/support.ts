// The facts of a program that fails its probe, and of which nothing else is known.
import { type CauseFacts, errorBlocksIn, type LoggedError } from '../src/diagnose/causes/index.js';

export const NOW = 600_000;

export const FAILING: CauseFacts = {
  ...{ subject: 'web-1', at: NOW, state: 'failing', since: NOW - 60_000, wellUntil: NOW - 3000, failedAtStart: false },
  ...{ errors: [], disks: [], paths: [], takenPorts: [], peers: [], dependencies: [], setVariables: [], changes: [] },
  history: [],
  probe: { outcome: 'bad', detail: '500' },
};

export const logged = (line: string, lastAt: number = NOW): LoggedError[] =>
  errorBlocksIn([line]).map((block) => ({ ...block, source: 'log', count: 1, countBefore: 0, firstAt: lastAt, lastAt }));
