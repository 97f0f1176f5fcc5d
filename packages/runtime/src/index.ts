export { addressOfUrl, usesTls, withoutTls } from './address.js';
export { type Clock, sleep, type Timer, untilMultiple } from './clock.js';
export { Dialer } from './dialer.js';
export { type Disk, DiskError, type DiskErrorCode, type DiskFile } from './disk.js';
export type { Logger, LogLevel } from './logger.js';
export { createMemoryDisk } from './memory-disk.js';
export {
  type CloseReason,
  type Listener,
  MAX_FRAME_BYTES,
  type Network,
  type Session,
  type SessionHandlers,
  UNAUTHENTICATED_FRAME_BYTES_MAX,
} from './network.js';
export { Pacer } from './pacer.js';
export type { ProcessExit, Processes, ProcessIdentity, ProcessState, SpawnOptions } from './processes.js';
export { MARKER_DESCRIPTOR } from './processes.js';
export type { Random } from './random.js';
export { readText } from './read-text.js';
export { type ReplaceOptions, replaceFile } from './replace-file.js';
export type { Runtime } from './runtime.js';
