// How an operation reports while it runs. It prints nothing itself.
import { type Channel, channel } from 'node:diagnostics_channel';

/** A `waiting` step is replaced by the next one. */
export type OnStep = (kind: 'begun' | 'done' | 'note' | 'waiting', text: string) => void;

/** Carries a sentence about a file that is usable but doubtful. Any operation that reads the file may find it. */
export const warnings: Channel = channel('reknit:warnings');
