// A unit or a container has exited with code 0, and nobody had asked its owner for that. The program's own stop command does this,
// such as `nginx -s stop`. It is no crash, but a declared service is gone, and nothing says that it is meant to stay so.

import { TEXTS } from '@reknit/base/codes';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { ANNOUNCED, EXITED_CLEANLY } from './shared/process.js';

export const CLEAN_EXIT: FaultDefinition = {
  name: 'clean-exit',
  title: TEXTS['fault.clean-exit'],
  severity: 29,
  scope: 'process',
  evidence: [EXITED_CLEANLY, ANNOUNCED],
  experiments: [],
  ladder: [['restart'], ['page']],
  cooldownMs: 0,
  verification: FULL_VERIFICATION,
  neighbours: ['crash'],
  suppresses: [],
  waitsFor: [],
  follows: ['dependsOn', 'sameHost'],
};
