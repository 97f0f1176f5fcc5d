import { test } from 'vitest';
import { expectMutantsFound } from '../scenarios/mutants.js';

test('the searches find one mutant of each part', () => expectMutantsFound('--sample', '--workers', '1'));
