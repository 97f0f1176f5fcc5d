import { SCENARIOS } from '../../../packages/store/store/test/shards/rules.js';
import { messageOf, serveSearch } from '../worker.js';

serveSearch<'shards'>(({ scenario }, seed) => {
  try {
    return void SCENARIOS[scenario](seed);
  } catch (error) {
    return messageOf(error);
  }
});
