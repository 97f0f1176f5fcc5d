// Chooses ports for members that stop and start within a test. They lie below those that the kernel gives out by itself: a port that a
// stopped member has just left would otherwise be handed to whoever asks for any port, or to an outgoing connection.
import { isFree } from '@reknit/operations/cluster';

const FIRST = 10_000;
const COUNT = 20_000;

/** Returns consecutive ports that are free now. Another process may still take one before it is used. */
export async function freeLoopbackPorts(count: number): Promise<readonly number[]> {
  for (;;) {
    const first = FIRST + Math.floor(Math.random() * (COUNT - count));
    const ports = Array.from({ length: count }, (_, at) => first + at);
    if ((await Promise.all(ports.map((port) => isFree(port)))).every(Boolean)) return ports;
  }
}
