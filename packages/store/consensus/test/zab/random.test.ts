import { searchSize } from '../../../../../tests/support/search-size.js';
import { zab } from '../../src/index.js';
import { describeRandomRuns } from '../support/random-suite.js';

describeRandomRuns(zab, searchSize({ short: 30, long: 150 }));
