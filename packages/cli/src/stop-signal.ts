// SIGINT, SIGTERM, SIGHUP and the end of the npx or npm that started a command ask it to end in order. A second SIGINT or SIGTERM ends it
// at once, saying what lives on. Under nohup a closed terminal asks for nothing, although it kills npm.

import type { ClusterCallbacks } from '@reknit/operations/cluster';
import type { OperationError } from '@reknit/operations/common';
import { createNodeProcesses } from '@reknit/runtime/node';
import { EXIT } from './exit-codes.js';
import { findWrappers, isUnderNohup } from './invocation.js';

export type CommandEnd =
  | { readonly kind: 'signal'; readonly cause: 'SIGINT' | 'SIGTERM' | 'SIGHUP' | 'wrapper' }
  /** Another command stopped the cluster. */
  | { readonly kind: 'elsewhere' }
  | { readonly kind: 'failed'; readonly error: OperationError };

export interface StopSignal {
  readonly ended: Promise<CommandEnd>;
  /** A supervised cluster ends the command through these. */
  readonly callbacks: Pick<ClusterCallbacks, 'onStoppedElsewhere' | 'onFailed'>;
}

/** npm forwards the Ctrl-C that the terminal has already sent to the whole group. The two count as one signal. */
const SAME_SIGNAL_MS = 500;

/**
 * @param livesOn describes what keeps running if the user does not wait for the orderly stop
 * @param wrappers the pids whose end asks for a stop
 */
export function untilStopped(livesOn: () => string, wrappers: readonly number[] = findWrappers()): StopSignal {
  let end: (reason: CommandEnd) => void = () => undefined;
  const ended = new Promise<CommandEnd>((resolve) => {
    end = resolve;
  });
  let askedAt: number | undefined;
  const asked = (cause: 'SIGINT' | 'SIGTERM'): void => {
    const now = performance.now();
    askedAt ??= now;
    if (now - askedAt < SAME_SIGNAL_MS) return end({ kind: 'signal', cause });
    console.error(`\nreknit: exiting immediately; ${livesOn()}`);
    process.exit(EXIT.failed);
  };
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => asked(signal));
  onAbandoned(wrappers, (cause) => end({ kind: 'signal', cause }));
  const onFailed = (error: OperationError): void => end({ kind: 'failed', error });
  return { ended, callbacks: { onStoppedElsewhere: () => end({ kind: 'elsewhere' }), onFailed } };
}

/** A wrapper that ends this soon after a hang-up has died of it. */
const SAME_HANG_UP_MS = 10_000;

function onAbandoned(wrappers: readonly number[], tell: (cause: 'SIGHUP' | 'wrapper') => void): void {
  const ignoresHangUp = isUnderNohup();
  let hungUpAt = Number.NEGATIVE_INFINITY;
  process.on('SIGHUP', () => {
    hungUpAt = performance.now();
    if (!ignoresHangUp) tell('SIGHUP');
  });
  const wrapperEnded = (): void => {
    if (performance.now() - hungUpAt > SAME_HANG_UP_MS) tell('wrapper');
  };
  const processes = createNodeProcesses();
  // A signal that has ended the wrapper may still be on its way here.
  for (const wrapper of wrappers.flatMap((pid) => processes.identify(pid) ?? []))
    processes.watch(wrapper, () => setTimeout(wrapperEnded, SAME_SIGNAL_MS));
}
