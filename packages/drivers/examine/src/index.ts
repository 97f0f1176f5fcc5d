export { isWildcard, reachedAt } from './addresses.js';
export { PathNotices } from './closed-paths.js';
export { CONFIG_FILE } from './declared.js';
export { type ExaminedInstance, ownOutputFrom } from './examined-instance.js';
export { Examiner } from './examiner.js';
export { inspectProgram, isJudgedByFiles } from './inspect-program.js';
export { timeOfLine } from './line-time.js';
export { LogSource } from './log-source.js';
export type { AskedProbe, OwnNetwork, SubjectView } from './subject-view.js';
