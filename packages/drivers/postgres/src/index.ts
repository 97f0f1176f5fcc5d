export { activityIn } from './activity.js';
export { postgresKind } from './kind.js';
export { Session as PostgresSession } from './session.js';
export { findBinaries as findPostgresBinaries } from './tools.js';
