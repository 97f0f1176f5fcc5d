import { walkThroughStalls } from '../../../packages/recovery/engine/test/support/stalls.js';
import { serveSearch } from '../worker.js';

serveSearch<'stalls'>((_search, seed) => walkThroughStalls(seed));
