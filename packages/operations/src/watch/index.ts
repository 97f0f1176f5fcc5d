export { WATCH_UNIT_PATH } from '../cluster/deployment/running-watch.js';
export { type ChannelFlags, parseChannels } from './channel-flags.js';
export { declarationText } from './declaration.js';
export { isBroken, type Look, type LookedService, lookAtMachine } from './look.js';
export { claimWatch, requireWatchDirectory, watchedByFile, watchingAlready } from './watch-directory.js';
export {
  layoutOfWatch,
  saveWatchSettings,
  settingsOfWatch,
  type WatchEdit,
  type WatchSettings,
  withEdit,
} from './watch-settings.js';
export { enableWatchUnit, removeWatchUnit, requireUnitAccess } from './watch-unit.js';
