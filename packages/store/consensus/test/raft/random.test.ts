import { searchSize } from '../../../../../tests/support/search-size.js';
import { raft } from '../../src/index.js';
import { describeRandomRuns } from '../support/random-suite.js';

describeRandomRuns(raft, searchSize({ short: 30, long: 150 }));
