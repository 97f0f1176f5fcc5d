// The process exits in the same way at every start since its command or configuration was changed, or says itself that it
// cannot run with them. Starting it again is futile on every machine, so the change has to be undone.
//
// A change alone is no evidence. It counts only if every exit in the series came after it and was the process's own:
// being killed says nothing about its configuration.

import { TEXTS } from '@reknit/base/codes';
import type { Facts } from '@reknit/model';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { exitOnFullDisk, saying, storeAlarm } from './shared/current-signals.js';
import { WRONG_FLAGS } from './shared/member-refusals.js';
import { lastWordsAbout } from './shared/member-reports.js';
import { ANNOUNCED, lastEnd, PROCESS_LIVES } from './shared/process.js';
import { repeatedExits } from './shared/repeated-exits.js';

/** Two equal exits may be chance, but a third one is not. */
const ENDS_MIN = 3;

const endsSinceChange = (f: Facts): number =>
  repeatedExits(f).filter(({ at }) => f.changedAt !== undefined && at >= f.changedAt).length;

export const CONFIG_ERROR: FaultDefinition = {
  name: 'config-error',
  title: TEXTS['fault.config-error'],
  severity: 42,
  scope: 'group',
  evidence: [
    PROCESS_LIVES,
    {
      id: 'nothing-changed',
      from: 'changes',
      means: 'no change of its command or configuration is known, and it reports no error in them',
      weight: 'rules-out',
      finding: (f) =>
        f.changedAt === undefined && storeAlarm(f, 'config') === undefined && saying(f, WRONG_FLAGS) === undefined
          ? 'nothing is known to have changed'
          : undefined,
    },
    {
      id: 'refuses-configuration',
      from: 'store alarms',
      means: 'it reports that it cannot run with this configuration',
      weight: 7,
      finding: (f) => {
        const alarm = storeAlarm(f, 'config');
        return alarm === undefined ? undefined : `it says: ${alarm.detail}`;
      },
    },
    lastWordsAbout(4, 'it exited with a message that its flags are wrong', WRONG_FLAGS),
    {
      id: 'ends-since-change',
      from: 'past ends',
      means: `it has exited ${ENDS_MIN} times in the same way since its configuration changed`,
      weight: 8,
      finding: (f) =>
        endsSinceChange(f) >= ENDS_MIN && exitOnFullDisk(f) === undefined
          ? `it exited ${endsSinceChange(f)} times (${lastEnd(f)}) since its configuration changed`
          : undefined,
    },
    {
      id: 'ended-so-before',
      from: 'past ends',
      means: 'it exited in the same way before the change',
      weight: -6,
      finding: (f) =>
        f.changedAt !== undefined && repeatedExits(f).length > endsSinceChange(f)
          ? 'it exited in the same way before its configuration changed'
          : undefined,
    },
    {
      id: 'ended-by-signal',
      from: 'exit status',
      means: 'it was killed by a signal, so it did not exit by itself',
      weight: -6,
      finding: (f) => (f.exit?.signal === undefined ? undefined : lastEnd(f)),
    },
    {
      id: 'others-too',
      from: 'neighbours',
      means: 'other instances cannot start either',
      weight: 1,
      finding: ({ neighbours }) => {
        const alike = neighbours.filter(
          ({ sameGroup, verdict }) => sameGroup === true && (verdict === 'config-error' || verdict === 'crash-loop'),
        );
        return alike.length === 0 ? undefined : `${alike.map(({ subject }) => subject).join(', ')} cannot start either`;
      },
    },
    ANNOUNCED,
  ],
  experiments: ['read-exit-journal', 'read-log'],
  ladder: [['roll-back'], ['page']],
  cooldownMs: 300_000,
  verification: FULL_VERIFICATION,
  neighbours: ['crash-loop', 'dependency-down', 'correlated'],
  suppresses: ['crash', 'crash-loop'],
  waitsFor: [],
  follows: [],
};
