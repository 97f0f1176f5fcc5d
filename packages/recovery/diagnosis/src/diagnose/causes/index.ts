// What the collectors of a driver need to find a root cause.

export type { OutgoingConnection } from '@reknit/model';
export { type RecentChange, SUSPECTED_MS } from '@reknit/model';
export { hasLongQueue, provenStall } from '../../detect/listeners/accept-queue.js';
export { ListenerHistory, waitingAt } from '../../detect/listeners/listener-history.js';
export type { Answers, Connection, ListenerLook } from '../../detect/listeners/listener-look.js';
export { factsOfOthers } from '../chain/gather-facts.js';
export {
  type Inquiries,
  LEADS_MAX,
  type Lead,
  type Place,
  type Question,
  type Testimony,
  testimonyOf,
} from '../chain/testimony.js';
export { traceFailure } from '../chain/trace.js';
export { withoutQuotedText } from '../chain/withhold.js';
export { AccessLineReader, type LoggedRequest } from '../outcomes/access-lines.js';
export { lookAtRequests, type RequestsLook } from '../outcomes/one-look.js';
export { type DatedRequest, isSuccess, REQUESTS_PER_READING_MAX, RequestHistory } from '../outcomes/request-history.js';
export {
  type ServerKind,
  type Silence,
  type UnreadInput,
  type WaitingCall,
  type WorkerWaits,
  whyStalled,
} from '../outcomes/stalls.js';
export { type ProgramRole, WorkHistory } from '../outcomes/work-history.js';
export { kindOfLine, type WorkLine } from '../outcomes/work-lines.js';
export { baseFactsOf, presentableFact } from './base-facts.js';
export { databaseConnections } from './catalogue/databases.js';
export { nameOfError, PARSING, variablesIn } from './catalogue/deployment.js';
export { wasKilled } from './catalogue/execution.js';
export { CROWD_MIN, QUEUE_MIN } from './catalogue/host.js';
export { certificateExpired, isSlowerThanUsual, stillHolds, tlsFailure } from './catalogue/network.js';
export { isFull, lacksInodes, staleLockFile } from './catalogue/storage.js';
export { CURRENT_MS, describeSpan, isNearLimit, isSilent, says } from './cause-entry.js';
export { DiskHistory, type DiskUnit } from './disk-history.js';
export type * from './facts.js';
export { CAUSES, findRootCause, presentable, presentableLine, withEarlierFacts } from './find-root-cause.js';
export { readableBody } from './log/bodies.js';
export { type ErrorBlock, errorBlocksIn, finalErrorsIn, looksLikeCrash, mayHoldErrors } from './log/error-blocks.js';
export { ErrorHistory } from './log/error-history.js';
export { addressesIn, canonicalAddress, hostNameIn, hostOf, pathsIn, portOf, portsIn, socketsIn } from './log/mentions.js';
export { NewLines } from './log/new-lines.js';
export { isOwnDoing } from './log/relevance.js';
export { Rhythms } from './log/rhythms.js';
export { type NoticeFacts, noticesOf, noticesOfPaths, type ProxyFacts } from './notices.js';
export { onMachine, outlookOf } from './outlook.js';
export {
  type Caller,
  type Counts,
  type Job,
  type Look,
  type Misdirection,
  OTHER_CALLERS,
  type PictureFacts,
  type UsualOutput,
} from './picture/look.js';
export { Picture } from './picture/picture.js';
export { clientsIn, nameAt, usualAmountOf } from './picture/usual.js';
export { ruledOutIn } from './ruled-out.js';
export { BLOCKED_MS_MIN, blockersAmong, isBlocked, isInTransaction } from './sessions.js';
export { Trend } from './trend.js';
export { isWaiting } from './waiting.js';
