export { Connection as RedisConnection } from './connection.js';
export { redisKind } from './kind.js';
export { lacksPassword, runsAsRoot } from './objections.js';
