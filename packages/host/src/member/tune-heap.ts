// V8's defaults suit a program that computes. A member needs short pauses for its heartbeats, and its requests come in bursts.

import { setFlagsFromString } from 'node:v8';
import { PRIVATE_STORE_VARIABLE } from '@reknit/runtime/save-memory';
import { memoryShare } from './memory-share.js';

/** Call this before much is allocated. */
export function tuneHeap(): void {
  // On busy processors the event loop would wait tens of milliseconds for helper threads, where it needs a few on its own.
  setFlagsFromString('--no-parallel-scavenge');
  if (process.env[PRIVATE_STORE_VARIABLE] !== undefined) return;
  // Answers under construction count as growth. With the default, every nine megabytes of them caused a full collection.
  // Node.js fits the heap's limit to a container's, but garbage also holds buffers outside the heap, so it must go sooner there.
  setFlagsFromString(`--heap-growing-percent=${Math.round(300 * memoryShare())}`);
  // One collection during a burst finds nearly all its requests alive. V8 would then allocate every later one among the old objects.
  setFlagsFromString('--no-allocation-site-pretenuring');
}
