import { disturbRollout } from '../../support/disturbed-rollout.js';
import { serveSearch } from '../worker.js';

serveSearch<'rollouts'>((_search, seed) => disturbRollout(seed).then(() => undefined, String));
