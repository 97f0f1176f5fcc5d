// Computes a SHA-256. Given a file, it hashes the first bytes and answers once. Otherwise it answers each chunk that it is sent with
// the hash of all so far.
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';

const BYTES_PER_READ = 1024 * 1024;

const file = workerData as { readonly path: string; readonly bytes: number } | undefined;
const hash = createHash('sha256');
if (file === undefined) parentPort?.on('message', (chunk) => parentPort?.postMessage(hash.update(chunk).copy().digest()));
else {
  createReadStream(file.path, { end: file.bytes - 1, highWaterMark: BYTES_PER_READ })
    .on('data', (chunk) => hash.update(chunk))
    .on('end', () => parentPort?.postMessage(hash.digest()));
}
