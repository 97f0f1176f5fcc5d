// Computes a SHA-256. Given a file, it hashes the first bytes and answers once. Otherwise it answers each chunk that it is sent with
// the hash of all so far.
import { createHash } from 'node:crypto';
import { closeSync, openSync, readSync } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';

const BYTES_PER_READ = 256 * 1024;

interface FileStart {
  readonly path: string;
  readonly bytes: number;
}

const file = workerData as FileStart | undefined;
const hash = createHash('sha256');
if (file === undefined) parentPort?.on('message', (chunk) => parentPort?.postMessage(hash.update(chunk).copy().digest()));
else parentPort?.postMessage(hashFile(file));

/** One small buffer stays in the processor's cache. A file that has become shorter gets a wrong hash. */
function hashFile({ path, bytes }: FileStart): Uint8Array {
  const descriptor = openSync(path, 'r');
  const buffer = new Uint8Array(BYTES_PER_READ);
  try {
    for (let at = 0, read = 1; at < bytes && read > 0; at += read) {
      read = readSync(descriptor, buffer, 0, Math.min(buffer.length, bytes - at), at);
      hash.update(buffer.subarray(0, read));
    }
    return hash.digest();
  } finally {
    closeSync(descriptor);
  }
}
