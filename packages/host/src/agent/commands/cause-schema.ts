// The lists in which commands return the results of an examination.

import { HISTORY_SAMPLE, SUBJECT_NOTICE } from '../../generated/causes.js';
import { list, texts } from './fields.js';

export const NOTICES = list(SUBJECT_NOTICE, 'what deserves a look although the probes pass');

export const UNAVAILABLE = texts('the facts that could not be collected');

export const SAMPLES = list(HISTORY_SAMPLE, 'the minutes before the failure, oldest first');
