// Replays what sound servers log when they start, stop and recover. scripts/record-server-logs.sh records it again.
import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { type CauseFacts, ErrorHistory, errorBlocksIn, findRootCause } from '@reknit/diagnosis/causes';
import type { RootCause } from '@reknit/model';
import { describe, expect, test } from 'vitest';

const DIRECTORY = new URL('./server-logs/', import.meta.url);
const ONSET = 600_000;
const NOW = ONSET + 2000;
const REPORTS_KILL = /signal 9\b|SIGKILL|\(Killed\)/;

const LOGS = readdirSync(DIRECTORY).flatMap((file) =>
  readFileSync(new URL(file, DIRECTORY), 'utf8')
    .split(/^=== /m)
    .slice(1)
    .map((section) => section.split('\n'))
    .map(([phase, ...lines]) => ({ server: basename(file, '.txt'), phase, lines })),
);

const SITUATIONS: Readonly<Record<string, Partial<CauseFacts>>> = {
  'fails its probe': {},
  'is not ready yet': { state: 'starting', failedAtStart: true },
  'is examined for a failing caller': { caller: 'fails', probe: { outcome: 'good', detail: '' } },
};

/** Every line is new at the onset, and nothing else is known about the host. */
function causeOf(lines: readonly string[], situation: Partial<CauseFacts>): RootCause | undefined {
  const history = new ErrorHistory();
  history.add([], ONSET);
  history.add(errorBlocksIn(lines), NOW);
  return findRootCause({
    subject: 'server-1',
    at: NOW,
    since: ONSET,
    onset: ONSET,
    state: 'failing',
    failedAtStart: false,
    probe: { outcome: 'bad', detail: '' },
    errors: history.newSince(ONSET),
    ...{ disks: [], paths: [], takenPorts: [], peers: [], dependencies: [], setVariables: [], changes: [], history: [] },
    ...situation,
  });
}

/** It is true that a worker was killed, so a cause may quote that line. It must not invent a reason, such as a lack of memory. */
const onlyReportsKill = ({ name, confidence, evidence }: RootCause): boolean =>
  ['new-error', 'signalled'].includes(name) && confidence === 'likely' && REPORTS_KILL.test(evidence[0]?.text ?? '');

test('ten servers are recorded up to their recovery from a crash', () => {
  expect(LOGS.filter(({ phase, lines }) => phase === 'recovery' && lines.length > 1)).toHaveLength(10);
});

describe.each(Object.entries(SITUATIONS))('a server that %s', (_, situation) => {
  test.each(LOGS)('gets no cause from the $phase of $server', ({ phase, lines }) => {
    // The log may be read at any moment, and a later line may hide a false cause.
    const causes = lines
      .flatMap((_line, at) => causeOf(lines.slice(0, at + 1), situation) ?? [])
      .filter((cause) => phase !== 'killed worker' || !onlyReportsKill(cause));
    expect([...new Set(causes.map(({ name, evidence }) => `${name}: ${evidence[0]?.text}`))]).toEqual([]);
  });

  test('gets its cause from a real error after any of these logs', () => {
    for (const { server, phase, lines } of LOGS) {
      const cause = causeOf([...lines, 'ERROR: accept() failed: Too many open files'], situation);
      expect(cause?.name, `${phase} of ${server}`).toBe('descriptors-exhausted');
    }
  });
});
