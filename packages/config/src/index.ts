// What a program needs to use a configuration. It loads neither valibot nor yaml: `@reknit/config/read` reads the file.
export { closestWord } from './closest-word.js';
export { type Front, frontNamesOf, frontsOf } from './fronts.js';
export { storageFlagsOf } from './member-flags.js';
export {
  BACKUP_DEFAULTS,
  discovers,
  formatNeededBy,
  HEARTBEAT_EVERY_MS,
  isHeaderValue,
  isHeartbeat,
  isHttpUrl,
  isIgnored,
  isInS3,
  isLoopback,
  isWildcard,
  LOG_DEFAULTS,
  objectionToHeader,
  PAGE_FORMATS,
  PAGE_KINDS,
  type PageFormatName,
  type PageKind,
  tunnelPortOf,
} from './rules.js';
export type { BackupSettings, DatabaseBackupSettings } from './schema/backup.js';
export type { ClusterSettings } from './schema/cluster.js';
export type { DeclaredCommand } from './schema/commands.js';
export type { ComponentFields } from './schema/component.js';
export type { Limits, OutputLog } from './schema/execution.js';
export type { Fleet } from './schema/fleet.js';
export type { FieldProblem } from './schema/kinds.js';
export type { ChannelSpec, EmailSpec, HeaderSources, HeartbeatSpec, PageSpec, ValueSource, WebhookSpec } from './schema/pages.js';
export { whyOptionIsReserved } from './schema/pgbackrest.js';
export type { ReloadSignal, StopSignal } from './schema/signals.js';
export type { StoreSettings } from './schema/store.js';
export type { CertificateFiles } from './schema/tls.js';
export { parseBytes } from './schema/units.js';
export type { Watch, WatchSettings } from './schema/watch.js';
export { slowDigest } from './slow-digest.js';
export { type Environment, placeOf, storedIn, textFrom } from './stored-values.js';
export { fillIn, proxyNameOf, subjectsOf, VARIABLES, variablesIn } from './variables.js';
export type { Problem } from './yaml/reader.js';
