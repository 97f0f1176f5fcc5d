export type { ClusterSettings } from './cluster.js';
export { withChangedHosts } from './edit-hosts.js';
export type { Fleet } from './fleet.js';
export { parseReknitFile, type ReadFile, type ReknitFile, readReknitFile } from './reknit-file.js';
export type { Problem } from './yaml-reader.js';
