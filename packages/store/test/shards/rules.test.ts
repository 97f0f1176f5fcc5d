import { it } from 'vitest';
import { describeOverProtocols } from '../support/over-protocols.js';
import { SCENARIOS } from './rules.js';

describeOverProtocols('shards', () => {
  it.each(Object.entries(SCENARIOS))('%s', (_name, scenario) => scenario(1));
});
