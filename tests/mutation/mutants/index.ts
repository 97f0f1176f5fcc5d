import type { Mutant } from '../mutant.js';
import { FAILOVER_MUTANTS } from './failover.js';
import { HARM_MUTANTS } from './harm.js';
import { KEY_SPACE_MUTANTS } from './key-space.js';
import { LEASE_MUTANTS } from './leases.js';
import { LOG_MUTANTS } from './log.js';
import { MOVE_MUTANTS } from './moves.js';
import { PAXOS_MUTANTS } from './paxos.js';
import { RAFT_MUTANTS } from './raft.js';
import { RECONFIGURATION_MUTANTS } from './reconfiguration.js';
import { ROLLOUT_MUTANTS } from './rollouts.js';
import { SHARD_MUTANTS } from './shards.js';
import { SLEEP_MUTANTS } from './sleep.js';
import { STORE_MUTANTS } from './store.js';
import { ZAB_MUTANTS } from './zab.js';

export const MUTANTS: readonly Mutant[] = [
  ...RAFT_MUTANTS,
  ...PAXOS_MUTANTS,
  ...ZAB_MUTANTS,
  ...RECONFIGURATION_MUTANTS,
  ...LOG_MUTANTS,
  ...KEY_SPACE_MUTANTS,
  ...STORE_MUTANTS,
  ...SHARD_MUTANTS,
  ...SLEEP_MUTANTS,
  ...LEASE_MUTANTS,
  ...FAILOVER_MUTANTS,
  ...MOVE_MUTANTS,
  ...ROLLOUT_MUTANTS,
  ...HARM_MUTANTS,
];
