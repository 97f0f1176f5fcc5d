// How a member process reacts to signals, and how it stops in order.
import type { GrpcServer } from '@reknit/grpc';
import type { Logger } from '@reknit/runtime';
import type { StoreMember } from '@reknit/store';

/** Calls that are under way get this long to end. */
const GRACE_MS = 1000;

type StopSignal = 'SIGTERM' | 'SIGINT';

/** Runs `serve` with a promise of the first SIGTERM or SIGINT. Further ones are ignored, so that they do not cut the stop short. */
export function withStopSignal<T>(log: Logger, serve: (signalled: Promise<StopSignal>) => Promise<T>): Promise<T> {
  // etcd ignores SIGUSR1, which log rotation often sends. Node would open its debugger on a TCP port.
  process.on('SIGUSR1', () => undefined);
  const first = new Promise<StopSignal>((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => resolve(signal));
  });
  return serve(
    first.then((signal) => {
      log.log('info', 'ending', { signal });
      return signal;
    }),
  );
}

export async function stopMember(member: StoreMember, server: GrpcServer): Promise<void> {
  member.close();
  await server.close(GRACE_MS);
}
