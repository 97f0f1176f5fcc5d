import { searchSize } from '../../../../../../tests/support/search-size.js';
import { paxos } from '../../../src/index.js';
import { describeRandomRuns } from '../../support/random-suite.js';

describeRandomRuns(paxos, searchSize({ short: 30, long: 150 }));
