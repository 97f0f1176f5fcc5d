import { describeConformance, reknitWith } from './suite.js';

describeConformance(reknitWith('zab'));
