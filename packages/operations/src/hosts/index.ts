export { changeHosts, type HostChangeOptions, type HostsChanged } from './change-hosts.js';
export { changeHostsOverSsh } from './over-ssh.js';
export type { HostRequest } from './request.js';
