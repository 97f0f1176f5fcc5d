import type { CallOutcome, Transport } from '@reknit/client';

/** Sends one request without a retry, and cancels it at its timeout. */
export function callOnce(transport: Transport, request: Parameters<Transport['call']>[0]): Promise<CallOutcome | 'expired'> {
  return new Promise((resolve) => {
    const pending = transport.call(request, (outcome) => {
      timer.cancel();
      resolve(outcome);
    });
    const timer = transport.after(request.timeoutMs, () => {
      pending.cancel('expired');
      resolve('expired');
    });
  });
}
