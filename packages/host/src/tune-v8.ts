// Settings of V8 for the long-lived processes. They are set from within, so that they hold however a process is started.
import { setFlagsFromString } from 'node:v8';

/** V8's defaults favour throughput, but a member needs short pauses for its heartbeats. Call this before much is allocated. */
export function tuneHeap(): void {
  // On busy processors the event loop would wait tens of milliseconds for helper threads, where it needs a few on its own.
  setFlagsFromString('--no-parallel-scavenge');
  // Answers under construction count as growth. With the default, every nine megabytes of them caused a full collection.
  setFlagsFromString('--heap-growing-percent=300');
}

/**
 * Code that runs once for each batch or heartbeat would stay unoptimised for minutes, at twice the cost. Call this after the start,
 * whose code runs only once.
 */
export function optimiseSooner(): void {
  const countsInvocations = Number.parseInt(process.versions.node, 10) > 20;
  setFlagsFromString(countsInvocations ? '--invocation-count-for-turbofan=400' : '--interrupt-budget=4000');
}
