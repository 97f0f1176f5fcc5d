export { LIST_VARIABLE, listPathOf, overwrite, pathsFileOf, type Receipt, receiptPathOf } from './instance-list.js';
export { listenObstacle } from './listen-obstacle.js';
export { type ClosedPaths, PATHS_VARIABLE, SERIES_GAP_MS } from './paths.js';
export { RECORD_VARIABLE } from './peers.js';
export {
  componentBehind,
  differOnlyInPeers,
  frontComponentsOf,
  isBalancer,
  isFront,
  listsOf,
  withProxyProgram,
} from './proxy-component.js';
export { type PrimaryAddress, ROUTE_WAIT_MS, waitValueOf } from './route-protocol.js';
