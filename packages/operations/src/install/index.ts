export { withFleetDashboard } from './dashboard-tunnel.js';
export { forwardToFleet } from './forward.js';
export { type Action, type HostReport, type InstallOptions, installFleet } from './install.js';
