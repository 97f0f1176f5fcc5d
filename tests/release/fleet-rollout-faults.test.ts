import { test } from 'vitest';
import { disturbRollout } from '../support/disturbed-rollout.js';
import { searchSize } from '../support/search-size.js';

const SEEDS = Array.from({ length: searchSize({ short: 60, long: 600 }) }, (_, at) => at + 1);

test.each(SEEDS)('a rollout keeps its promises when an agent, a host, a link or the store fails (seed %i)', disturbRollout);
