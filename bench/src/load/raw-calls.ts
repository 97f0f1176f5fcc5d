// This job sends given requests on one connection. It serves for set-up, and for the heavy requests beside which pings are
// measured.
import { Connection } from '../http2/connection.js';
import { requestHeaders } from '../http2/request-headers.js';

export interface RawCallsJob {
  readonly port: number;
  readonly method: string;
  /** Each message is protobuf in base64, and is sent once. */
  readonly messages: readonly string[];
  /** The number of calls in flight. */
  readonly inFlight: number;
}

export interface RawCallsResult {
  readonly refused: number;
  readonly replyBytes: number;
  readonly seconds: number;
}

export function runRawCalls(job: RawCallsJob): Promise<RawCallsResult> {
  return new Promise((resolve, reject) => {
    let next = 0;
    let refused = 0;
    let replyBytes = 0;
    let startedAt: number | undefined;
    const connection = new Connection(job.port, requestHeaders(`127.0.0.1:${job.port}`, job.method), {
      reply: (_sentAt, bytes) => {
        replyBytes += bytes;
        if (bytes === 0) refused++;
      },
      turn: (now) => {
        startedAt ??= now;
        for (; connection.calls.inFlight < job.inFlight && next < job.messages.length; next++) {
          const message = Buffer.from(job.messages[next]!, 'base64');
          if (!connection.calls.mayCall(message.length)) return;
          connection.calls.call(message, now);
        }
        if (connection.calls.inFlight > 0) return;
        connection.close();
        resolve({ refused, replyBytes, seconds: (now - startedAt) / 1000 });
      },
      closed: (cause) => reject(new Error(`the connection of ${job.method} ended: ${cause}`)),
    });
  });
}
