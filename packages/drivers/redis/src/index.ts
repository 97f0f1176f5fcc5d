export { Connection as RedisConnection, RedisError } from './connection.js';
export { activityOf } from './inspection.js';
export { redisKind } from './kind.js';
export { lacksPassword, runsAsRoot } from './objections.js';
export { type Info, isLoading, isPrimary, isStreaming, parseInfo } from './observation.js';
export { slowestIn } from './slow-log.js';
