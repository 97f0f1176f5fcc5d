import { it } from 'vitest';
import { SCENARIOS } from '../../shards/rules.js';
import { describeOverProtocols } from '../../support/over-protocols.js';

describeOverProtocols('shards', () => {
  it.each(Object.entries(SCENARIOS))('%s', (_name, scenario) => scenario(1));
});
