// The Chinese text of every code. Only a Chinese reader's browser loads this file.
import type { MessageCode } from '@reknit/base/codes';
import { CAUSES } from './codes/causes.js';
import { CHANGES } from './codes/changes.js';
import { CLIENTS } from './codes/clients.js';
import { CONDITIONS } from './codes/conditions.js';
import { DATABASES } from './codes/databases.js';
import { DETAILS } from './codes/details.js';
import { DIFFERENCES } from './codes/differences.js';
import { ERRORS } from './codes/errors.js';
import { FACTS } from './codes/facts.js';
import { MACHINE } from './codes/machine.js';
import { OWNERS } from './codes/owners.js';
import { REFUSALS } from './codes/refusals.js';
import { REPAIRS } from './codes/repairs.js';
import { SCHEDULES } from './codes/schedules.js';
import { TIMERS } from './codes/timers.js';

export const CHINESE_CODES: Readonly<Record<MessageCode, string>> = {
  ...CONDITIONS,
  ...CLIENTS,
  ...DATABASES,
  ...CAUSES,
  ...FACTS,
  ...DIFFERENCES,
  ...REPAIRS,
  ...MACHINE,
  ...OWNERS,
  ...TIMERS,
  ...SCHEDULES,
  ...REFUSALS,
  ...CHANGES,
  ...DETAILS,
  ...ERRORS,
};
