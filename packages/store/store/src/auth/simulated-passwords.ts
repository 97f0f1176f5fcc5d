// A password hasher for the simulated runtime. It takes as much virtual time as bcrypt takes real time, and it protects nothing.
import { sha256 } from '@noble/hashes/sha2.js';
import { type Millis, toHex, utf8Encode } from '@reknit/base';
import type { Clock } from '@reknit/runtime';
import type { PasswordHasher } from './adapters.js';

const TAKES: Millis = 60;

const hashOf = (password: string): string => `simulated:${toHex(sha256(utf8Encode(password)))}`;

export const simulatedPasswords = (clock: Clock): PasswordHasher => ({
  concurrency: 1,
  hash: (password, done) => void clock.after(TAKES, () => done(hashOf(password))),
  verify: (password, hash, done) => void clock.after(TAKES, () => done(hashOf(password) === hash)),
});
