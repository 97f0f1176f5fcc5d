// Every entry that a file of the catalogue exports, in the order of precedence.
import * as databases from './catalogue/databases.js';
import * as deployment from './catalogue/deployment.js';
import * as execution from './catalogue/execution.js';
import * as host from './catalogue/host.js';
import * as listeners from './catalogue/listeners.js';
import * as network from './catalogue/network.js';
import * as owners from './catalogue/owners.js';
import * as resources from './catalogue/resources.js';
import * as storage from './catalogue/storage.js';
import type { CauseEntry } from './cause-entry.js';

export const ENTRIES: readonly CauseEntry[] = [
  databases,
  deployment,
  execution,
  host,
  listeners,
  network,
  owners,
  resources,
  storage,
]
  .flatMap((area): readonly unknown[] => Object.values(area))
  .filter((exported): exported is CauseEntry => Object.hasOwn(Object(exported), 'precedence'))
  .sort((a, b) => a.precedence - b.precedence);
