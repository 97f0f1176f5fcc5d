// The English text of every code. A released code keeps its meaning and the names of its values; its text may change.
// The text `{reason}` only classifies what another part of Reknit, or another program, has said.
import { CAUSE_TEXTS } from '../generated/cause-texts.js';
import { CAUSES } from './texts/causes.js';
import { CHANGES } from './texts/changes.js';
import { CLIENTS } from './texts/clients.js';
import { CONDITIONS } from './texts/conditions.js';
import { DATABASES } from './texts/databases.js';
import { DETAILS } from './texts/details.js';
import { DIFFERENCES } from './texts/differences.js';
import { ERRORS } from './texts/errors.js';
import { FACTS } from './texts/facts.js';
import { MACHINE } from './texts/machine.js';
import { OWNERS } from './texts/owners.js';
import { REFUSALS } from './texts/refusals.js';
import { REPAIRS } from './texts/repairs.js';
import { SCHEDULES } from './texts/schedules.js';
import { TIMERS } from './texts/timers.js';

export type Texts = typeof CONDITIONS &
  typeof CLIENTS &
  typeof DATABASES &
  typeof CAUSES &
  typeof CAUSE_TEXTS &
  typeof FACTS &
  typeof DIFFERENCES &
  typeof REPAIRS &
  typeof MACHINE &
  typeof OWNERS &
  typeof TIMERS &
  typeof SCHEDULES &
  typeof REFUSALS &
  typeof CHANGES &
  typeof DETAILS &
  typeof ERRORS;
export type MessageCode = keyof Texts;

export const TEXTS: Texts = {
  ...CONDITIONS,
  ...CLIENTS,
  ...DATABASES,
  ...CAUSES,
  ...CAUSE_TEXTS,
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
