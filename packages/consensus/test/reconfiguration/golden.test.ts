import { runEpochScript } from '../support/epoch-script.js';
import { describeTranscripts } from '../support/golden.js';

describeTranscripts('reconfiguration', runEpochScript);
