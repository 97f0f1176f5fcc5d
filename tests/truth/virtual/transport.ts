// Connects the production client to a simulated server. Messages take no time; the server decides what is lost, refused or late.
import type { CallOutcome, ConnectionEvent, OpenStream, StreamHandlers, StreamRequest, Transport } from '@reknit/client';
import type { Clock } from '@reknit/runtime';
import type { Exchange, Receiver, Request } from './solo-member.js';

export type Dial = (request: Request & { readonly endpoint: string }, receiver: Receiver) => Exchange;

export function transportOver(dial: Dial, clock: Clock): Transport {
  const listeners = new Set<(event: ConnectionEvent) => void>();
  return {
    call: (request, done) => {
      let isOpen = true;
      const settle = (outcome: CallOutcome): void =>
        clock.soon(() => {
          if (!isOpen) return;
          isOpen = false;
          exchange.cancel();
          done(outcome);
        });
      const exchange = dial(request, { onMessage: (message) => settle({ kind: 'response', message }), onEnd: settle });
      exchange.send(request.message);
      exchange.finish();
      return {
        cancel: () => {
          isOpen = false;
          exchange.cancel();
          return 'sent';
        },
      };
    },
    stream: (request, handlers) =>
      openStream(dial, clock, request, {
        onMessage: (message) => handlers.onMessage(message),
        onEnd: (end) => {
          if (end.kind === 'lost') for (const tell of [...listeners]) tell({ type: 'disconnected', endpoint: request.endpoint });
          handlers.onEnd(end);
        },
      }),
    now: () => clock.now(),
    // As in Node.js, a timer takes at least 1 ms. A rounding error as the delay would repeat a retry at one instant for ever.
    after: (delayMs, callback) => clock.after(Math.max(1, delayMs), callback),
    onConnectionEvent: (listener) => {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    close: () => undefined,
  };
}

/** The data are small, so a pause holds nothing back. */
function openStream(dial: Dial, clock: Clock, request: StreamRequest, handlers: StreamHandlers): OpenStream {
  let isOpen = true;
  const exchange = dial(request, {
    onMessage: (message) => clock.soon(() => isOpen && handlers.onMessage(message)),
    onEnd: (end) =>
      clock.soon(() => {
        if (!isOpen) return;
        isOpen = false;
        handlers.onEnd(end);
      }),
  });
  if (request.onlyMessage !== undefined) {
    exchange.send(request.onlyMessage);
    exchange.finish();
  }
  return {
    send: (message) => exchange.send(message),
    pause: () => undefined,
    resume: () => undefined,
    cancel: () => {
      isOpen = false;
      exchange.cancel();
    },
  };
}
