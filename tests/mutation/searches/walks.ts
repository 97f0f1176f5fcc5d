import { protocols } from '@reknit/consensus';
import { walk } from '../../../packages/store/consensus/test/support/walk.js';
import { messageOf, serveSearch } from '../worker.js';

serveSearch<'walks'>((search, seed) => {
  try {
    walk(protocols[search.protocol], seed);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
});
