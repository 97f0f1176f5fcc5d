import { test } from 'vitest';
import { expectMutantsFound } from '../scenarios/mutants.js';

test('the searches find all other mutants, and nothing in the unchanged sources', () => expectMutantsFound('--rest'), 7_200_000);
