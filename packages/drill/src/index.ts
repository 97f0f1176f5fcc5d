export { claim, prepareDirectory } from './demo/demo-directory.js';
export { ShardsDemo, type ShardsSummary } from './demo/shards-demo.js';
export { type Summary, summarize } from './demo/verdict.js';
export { RestoredCluster, type RestoredRound, type Watcher } from './drill/all-disks-lost/restored-cluster.js';
export { DrillCluster } from './drill/drill-cluster.js';
export { planRounds, type Round } from './drill/plan.js';
export { type Report, type RoundResult, type TimeName, tally } from './drill/tally.js';
export { IncidentWatch } from './load/incident-watch.js';
export { type Killed, kill, leaderName, processOf } from './load/kill.js';
