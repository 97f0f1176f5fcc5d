// What the collectors of a driver need to find a root cause.
export { PARSING, variablesIn } from './catalogue/deployment.js';
export { wasKilled } from './catalogue/execution.js';
export { certificateExpired, isSlowerThanUsual } from './catalogue/network.js';
export { isFull, staleLockFile } from './catalogue/storage.js';
export { CURRENT_MS, describeSpan, isNearLimit, says } from './cause-entry.js';
export type * from './facts.js';
export { CAUSES, findRootCause, presentable, presentableLine } from './find-root-cause.js';
export { type ErrorBlock, errorBlocksIn, finalErrorsIn, looksLikeCrash, mayHoldErrors } from './log/error-blocks.js';
export { ErrorHistory } from './log/error-history.js';
export { addressesIn, canonicalAddress, hostNameIn, hostOf, pathsIn, portOf, portsIn } from './log/mentions.js';
export { Rhythms } from './log/rhythms.js';
export { type NoticeFacts, noticesOf } from './notices.js';
export { Trend } from './trend.js';
