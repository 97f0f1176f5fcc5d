// Earlier names of this package's exports. They stay so that existing programs keep compiling.
import type { WalGroupLog } from './types.js';

/** @deprecated Use `WalGroupLog`. */
export type GroupLog = WalGroupLog;
