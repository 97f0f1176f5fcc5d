// Gives the agent its dashboard. The server calls the operations, which lie above the agent, so only an entry point can join them.
import type { LoadDashboard } from '@reknit/host/agent';
import { packed } from './packed.js';
import { ownVersion } from './version.js';

export const loadDashboard: LoadDashboard = async (sources) =>
  (await packed('dashboard', () => import('@reknit/operations/dashboard'))).createDashboardServer(sources, ownVersion());
