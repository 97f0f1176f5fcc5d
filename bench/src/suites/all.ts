// This table lists the suites, each with its peers, its rounds and its function.
import type { SystemName } from '../cluster/systems.js';
import type { Options } from '../options.js';
import { type Body, type Kind, type OutageKind, SCALE_PARTS, SHARDS_PARTS, type ThroughputKind } from '../report/results.js';
import { FAULTS } from '../watch/faults.js';
import { OUTAGES } from '../watch/outages/faults.js';
import { measureOutages, PUBLISHED_OUTAGES } from '../watch/outages/trials.js';
import { measureMonitors, PUBLISHED } from '../watch/trials.js';
import { measureAgent } from './agent/agent.js';
import { measureComponents } from './component.js';
import { measureDiagnosis } from './diagnosis.js';
import { measureDrills } from './drill.js';
import { measureFailovers } from './failover.js';
import { measureIdle } from './idle.js';
import { measureKills } from './kill.js';
import { measureLocks } from './lock.js';
import type { Common } from './rounds.js';
import { measureScale } from './scale/scale.js';
import { measureShards } from './shards/shards.js';
import { measureSnapshots } from './snapshot.js';
import { measureStarts } from './start.js';
import { measureThroughput } from './throughput.js';
import { measureWatches } from './watch.js';

export interface Suite<K extends Kind> {
  /** The systems that are measured beside Reknit by default. */
  readonly peers: readonly SystemName[];
  readonly rounds: number;
  readonly quickRounds: number;
  readonly measure: (common: Common, options: Options) => Promise<Body<K>>;
}

const SIZES = [200_000, 1_000_000, 10_000_000];
const QUICK_SIZES = [200_000];
const MEGABYTES = 2000;
const QUICK_MEGABYTES = 200;

const outages = (kind: OutageKind): Suite<'kill'> & Suite<'hang'> => ({
  peers: ['reknit-tuned', 'etcd', 'etcd-tuned'],
  rounds: 30,
  quickRounds: 10,
  measure: (common, { loads, perSecond }) => measureKills({ ...common, kind, loads, perSecond }),
});

export const SUITES: { readonly [K in Kind]: Suite<K> } = {
  put: {
    peers: ['etcd'],
    rounds: 5,
    quickRounds: 3,
    measure: (common, options) => throughput('put', common, options),
  },
  range: {
    peers: ['etcd'],
    rounds: 5,
    quickRounds: 3,
    measure: (common, options) => throughput('range', common, options),
  },
  kill: outages('kill'),
  hang: outages('hang'),
  start: {
    peers: ['etcd'],
    rounds: 10,
    quickRounds: 5,
    measure: async (common) => ({ samples: await measureStarts(common) }),
  },
  component: {
    peers: [],
    rounds: 20,
    quickRounds: 10,
    measure: async (common) => ({ samples: await measureComponents(common) }),
  },
  idle: {
    peers: ['etcd'],
    rounds: 3,
    quickRounds: 1,
    measure: async (common) => ({ samples: await measureIdle(common) }),
  },
  agent: {
    peers: [],
    rounds: 3,
    quickRounds: 1,
    measure: async (common) => ({ samples: await measureAgent(common) }),
  },
  watch: {
    peers: ['etcd'],
    rounds: 5,
    quickRounds: 3,
    measure: async (common) => ({ samples: await measureWatches(common) }),
  },
  lock: {
    peers: ['etcd'],
    rounds: 3,
    quickRounds: 1,
    measure: async (common) => ({ samples: await measureLocks(common) }),
  },
  scale: {
    peers: ['etcd'],
    rounds: 1,
    quickRounds: 1,
    measure: async (common, { keys, parts, quick }) => ({
      samples: await measureScale({
        ...common,
        parts: parts && SCALE_PARTS.filter((part) => parts.includes(part)),
        sizes: keys ?? (quick ? QUICK_SIZES : SIZES),
      }),
    }),
  },
  snapshot: {
    peers: ['etcd'],
    rounds: 1,
    quickRounds: 1,
    measure: async (common, options) => {
      const megabytes = options.megabytes ?? (options.quick ? QUICK_MEGABYTES : MEGABYTES);
      return { megabytes, samples: await measureSnapshots({ ...common, megabytes }) };
    },
  },
  shards: {
    peers: ['etcd'],
    rounds: 3,
    quickRounds: 1,
    measure: async (common, { keys: sizes, parts, baseline, quick, megabytes = 1000, copyRate }) => {
      const keys = sizes?.[0] ?? (quick ? 30_000 : 100_000);
      const wanted = SHARDS_PARTS.filter((part) => parts?.includes(part) ?? true);
      return { keys, samples: await measureShards({ ...common, parts: wanted, keys, megabytes, copyRate, baseline }) };
    },
  },
  failover: {
    peers: [],
    rounds: 5,
    quickRounds: 1,
    measure: measureFailovers,
  },
  drill: {
    peers: [],
    rounds: 5,
    quickRounds: 1,
    measure: async (common) => ({ samples: await measureDrills(common) }),
  },
  diagnosis: {
    peers: [],
    rounds: 1,
    quickRounds: 1,
    measure: async (common, { docs }) => ({ samples: measureDiagnosis(common, docs) }),
  },
  monitors: {
    peers: [],
    rounds: 1,
    quickRounds: 1,
    measure: () => measureMonitors(FAULTS, PUBLISHED),
  },
  outages: {
    peers: [],
    rounds: 1,
    quickRounds: 1,
    measure: () => measureOutages(OUTAGES, PUBLISHED_OUTAGES),
  },
};

const IN_FLIGHT = { put: [1, 100, 1000], range: [100, 1000] } as const;

async function throughput(kind: ThroughputKind, common: Common, options: Options): Promise<Body<'put'>> {
  const { requests, inFlight = IN_FLIGHT[kind] } = options;
  return { samples: await measureThroughput({ ...common, kind, inFlight, requests, withTransports: kind === 'put' }) };
}
