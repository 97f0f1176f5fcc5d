// Hashes the first bytes of a file, and answers with their SHA-256 in hex.
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';

const BYTES_PER_READ = 1024 * 1024;

const { path, bytes } = workerData as { readonly path: string; readonly bytes: number };
const hash = createHash('sha256');
createReadStream(path, { end: bytes - 1, highWaterMark: BYTES_PER_READ })
  .on('data', (chunk) => hash.update(chunk))
  .on('end', () => parentPort?.postMessage(hash.digest('hex')));
