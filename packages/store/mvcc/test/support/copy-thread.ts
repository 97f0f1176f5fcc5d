// A copy thread whose program runs in this thread, at the other end of a real message channel.
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads';
import { serveCopies } from '@reknit/mvcc/copy-thread';
import { CopyThread } from '@reknit/mvcc/lmdb';

export interface TestThread {
  readonly copyThread: CopyThread;
  /** The port of each thread that was started. */
  readonly started: MessagePort[];
  /** The kinds of the calls that have reached the program. */
  readonly calls: string[];
}

export function testThread(): TestThread {
  const started: MessagePort[] = [];
  const calls: string[] = [];
  const copyThread = new CopyThread(() => {
    const { port1, port2 } = new MessageChannel();
    port2.on('message', ({ call }) => call !== undefined && calls.push(call.kind));
    serveCopies(port2);
    port2.unref();
    started.push(port1);
    return port1 as unknown as Worker;
  });
  return { copyThread, started, calls };
}
