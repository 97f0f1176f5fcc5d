export { answerTimeout } from './answer-timeout.js';
export { createLogReader } from './expressions/expression-host.js';
export { isLinear } from './expressions/is-linear.js';
export {
  copyTree,
  deviceOf,
  MB,
  measureTrees,
  removeTree,
  renameDurably,
  sizeText,
  spaceAt,
  syncDirectory,
} from './files/disk.js';
export {
  type Cancellation,
  formerUserOf,
  handOver,
  isInterrupted,
  needsHandOver,
  type OwnedFiles,
  type Owner,
  ownerFor,
} from './files/hand-over.js';
export { LOCAL, REMOTE, within } from './files/lanes.js';
export { isBelow, isKernelPath, type Mount, measure, mountOf, onMountOf, reach, readMounts } from './files/mounts.js';
export { isInGroup } from './files/permissions.js';
export { rooted, UnsafePath, withPinned, withPinnedSync } from './files/pinned-path.js';
export { isOutputPipe, makePipe, openPipe } from './files/pipes.js';
export { readEnd } from './files/read-end.js';
export { keep, PROCESS, readStateFile, recordWith } from './files/state-file.js';
export { goneWithin } from './gone-within.js';
export { type Endpoint, isSameEndpoint, textOfEndpoint } from './network/endpoint.js';
export {
  describeTakenPort,
  type Holder,
  holderOf,
  holderOfSockets,
  holdsSocket,
  lacksListener,
  listenersOn,
  listeningSockets,
} from './network/listeners.js';
export { listeningPorts, socketsHeldBy } from './network/listening-ports.js';
export { networkOfProcess } from './network/netlink.js';
export { type SocketEntry, type SocketFamily, SocketTables } from './network/socket-tables.js';
export { WHITE_SPACE_HINT } from './password-hint.js';
export { askGrpc } from './probes/ask-grpc.js';
export { askHttp } from './probes/ask-http.js';
export { askTcp, endpointOf } from './probes/ask-tcp.js';
export { askCertificate, type Certificate, certificateIn, probedCertificate, type TlsAddress } from './probes/certificates.js';
export { serverAt } from './probes/greetings.js';
export { Heartbeat, heartbeatProbe, probedPort, toleratedSilence, withoutProbe } from './probes/heartbeat.js';
export { type HttpAnswer, type HttpQuestion, httpAsk } from './probes/http-request.js';
export { createLogTail } from './probes/log-tail.js';
export { REFUSED, SPEAKS_MYSQL, timedOut } from './probes/no-answer.js';
export { addressOf } from './probes/probe-address.js';
export { recordingProbes } from './probes/probe-records.js';
export { measuringRoom } from './probes/room.js';
export { scrape } from './probes/scrape.js';
export { type TlsOptions, tlsOptions } from './probes/tls.js';
export { type Account, resolveAccount } from './processes/accounts.js';
export {
  type CgroupVersion,
  controllersOf,
  enableController,
  findController,
  hadOomKill,
  hasMemoryLimit,
  notEnforced,
  writeLimit,
} from './processes/cgroup-limits.js';
export {
  type Controller,
  cgroupOf,
  type EnteredCgroup,
  enterCgroup,
  homeCgroup,
  pidsIn,
  removeAbandonedCgroups,
  removeCgroup,
} from './processes/cgroups.js';
export { findPidByLaunch, LAUNCH_VARIABLE } from './processes/find-launched.js';
export { lookAt, readEffort } from './processes/proc-inspect.js';
export {
  childrenOf,
  entryOf,
  environmentOf,
  hasKillPending,
  hasOwnNamespace,
  isHidden,
  isLiving,
  listDirectory,
  listPids,
  machineBoot,
  meansOtherFile,
  type ProcessEntry,
  readLink,
  readProcFile,
  readSlowProcFile,
  readText,
  userOf,
} from './processes/proc-table.js';
export {
  createProcessGroups,
  type Group,
  KILL_GRACE_MS,
  type MarkedProcess,
  type ProcessGroups,
  variableOf,
} from './processes/process-group.js';
export { type Usage, usageByPid, usageOfProcess } from './processes/usage.js';
