export { type InitPlan, machineFolder, sharedYamlPath } from './plan-init.js';
export {
  hostPort,
  INIT_DEFAULTS,
  type InitSettings,
  type Machine,
  parseFleetName,
  parseMachines,
  plainPath,
} from './settings.js';
