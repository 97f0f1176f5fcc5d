// A worker thread that computes bcrypt hashes, one at a time.
import { parentPort } from 'node:worker_threads';
import { compareSync, hashSync } from 'bcryptjs';

export type PasswordTask = { readonly password: string } & ({ readonly cost: number } | { readonly hash: string });

function matches(password: string, hash: string): boolean {
  try {
    return compareSync(password, hash);
  } catch {
    // An administrator can store any text as a hash, and the error would quote it.
    return false;
  }
}

parentPort?.on('message', (task: PasswordTask) =>
  parentPort?.postMessage('hash' in task ? matches(task.password, task.hash) : hashSync(task.password, task.cost)),
);
