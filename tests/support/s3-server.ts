// A real S3 server on loopback: `rclone serve s3`, of version 1.65 or later, over a folder.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { TestCertificate } from './certificates.js';
import { freePorts } from './ports.js';

export interface S3Server {
  readonly endpoint: string;
  start(): Promise<void>;
  kill(): Promise<void>;
}

export const S3_CREDENTIALS = { AWS_ACCESS_KEY_ID: 'tester', AWS_SECRET_ACCESS_KEY: 'a/secret+of/the/tests' };

export const S3_ENV_FILE = Object.entries(S3_CREDENTIALS).reduce((text, pair) => `${text}${pair.join('=')}\n`, '');

/** It has one bucket, `backups`. */
export async function startS3(directory: string, tls?: TestCertificate, flags: readonly string[] = []): Promise<S3Server> {
  mkdirSync(join(directory, 'backups'), { recursive: true });
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const words = ['serve', 's3', directory, '--addr', address, '--auth-key', Object.values(S3_CREDENTIALS).join(), '--config', ''];
  if (tls !== undefined) words.push('--cert', tls.certFile, '--key', tls.keyFile);
  let kill = async (): Promise<void> => undefined;
  const start = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const child = spawn('rclone', [...words, ...flags], {
        env: { PATH: process.env.PATH, HOME: directory },
        stdio: ['ignore', 'ignore', 'pipe'],
      });
      const fail = (cause: unknown): void =>
        reject(new Error(`rclone serve s3 did not start; .ci/run shows how to install it: ${cause}`));
      let said = '';
      child.stderr.on('data', (chunk) => (said += chunk).includes(address) && resolve());
      const gone = once(child, 'close').then(() => fail(said), fail);
      kill = () => {
        child.kill('SIGKILL');
        return gone;
      };
    });
  await start();
  return {
    endpoint: tls === undefined ? `http://${address}` : `https://${address.replace('127.0.0.1', 'localhost')}`,
    start,
    kill: () => kill(),
  };
}
