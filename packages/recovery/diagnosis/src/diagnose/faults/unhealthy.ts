// A declared probe, metric or log pattern says that the subject is ill, and no other class explains it. It is restarted
// because the operator asked for it by declaring so. The probe may also be that of a caller, whose failure was traced to it.
//
// Its own health endpoint is not enough. It may say "bad" because of somebody else (no leader, no database),
// and a restart would take away what still answers.

import { said, say, TEXTS } from '@reknit/base/codes';
import { FULL_VERIFICATION, saySignal } from '@reknit/model';
import { type FaultDefinition, worded } from './fault-class.js';
import { alarmingLogs, breached, failingProbes } from './shared/current-signals.js';
import { KERNEL_NOT_ASKED, PROCESS_GONE, STOPPED } from './shared/process.js';
import { OBSERVER_LATE, STARVED } from './shared/silence.js';

export const UNHEALTHY: FaultDefinition = {
  name: 'unhealthy',
  title: TEXTS['fault.unhealthy'],
  severity: 5,
  scope: 'process',
  evidence: [
    KERNEL_NOT_ASKED,
    PROCESS_GONE,
    STOPPED,
    {
      id: 'probe-fails',
      from: 'detectors',
      means: 'a declared probe has reached its failure threshold',
      weight: 3,
      ...worded((f) => {
        const [probe] = failingProbes(f);
        return probe === undefined ? undefined : said(saySignal(probe));
      }),
    },
    {
      id: 'metric-out-of-band',
      from: 'detectors',
      means: 'a declared metric has been beyond its threshold for the declared time',
      weight: 3,
      ...worded((f) => {
        const [metric] = breached(f);
        return metric === undefined ? undefined : said(saySignal(metric));
      }),
    },
    {
      id: 'log-says-so',
      from: 'detectors',
      means: 'a declared pattern has appeared in its log as often as declared',
      weight: 3,
      ...worded((f) => {
        const [log] = alarmingLogs(f);
        return log === undefined ? undefined : said(saySignal(log));
      }),
    },
    {
      id: 'caller-fails',
      from: 'neighbours',
      means: 'a caller fails, and it is the last program of the chain',
      weight: 3,
      opens: true,
      ...worded(({ complaint }) => complaint && say('finding.caller-fails', { caller: complaint.caller })),
    },
    {
      id: 'bad-by-own-word',
      from: 'health probe',
      means: 'it answers its health probe, and reports a failure',
      weight: 1,
      ...worded((f) => (f.health === 'bad' ? say('finding.probe-fails') : undefined)),
    },
    STARVED,
    OBSERVER_LATE,
    {
      id: 'dependency-unwell',
      from: 'neighbours',
      means: 'one of its dependencies is unhealthy too',
      weight: -2,
      finding: ({ neighbours }) => {
        const sick = neighbours.find(({ dependsOn }) => dependsOn);
        return sick === undefined ? undefined : `${sick.subject}, on which it depends, is unhealthy too`;
      },
    },
  ],
  experiments: ['connect', 'read-log'],
  ladder: [['restart'], ['relocate'], ['page']],
  cooldownMs: 60_000,
  verification: FULL_VERIFICATION,
  neighbours: [
    'hang',
    'blocked-loop',
    'gray',
    'overload',
    'disk-full',
    'lagging',
    'leaked-lock',
    'dependency-down',
    'flapping',
    'observer-fault',
  ],
  suppresses: [],
  waitsFor: ['crash', 'hang', 'slow-disk', 'disk-full', 'dependency-down', 'overload'],
  follows: ['dependsOn', 'sameHost'],
};
