// Speaks HTTP with the Docker daemon of this machine. Paths carry no version, so the daemon uses its own.
import http from 'node:http';
import { parseJson } from '@reknit/base';
import { daemonCheck } from './docker-daemon.js';
import { OwnerError } from './owner.js';
import type { Environment } from './systemctl.js';

export const DEFAULT_HOST = 'unix:///var/run/docker.sock';
const ANSWER_MS = 15_000;
const ANSWER_BYTES_MAX = 64 * 1024 * 1024;

export interface DockerAnswer {
  readonly status: number;
  readonly bytes: Buffer;
}

export interface StreamHandlers {
  onOpen?(): void;
  onBytes(bytes: Buffer): void;
  /** The stream has ended, failed or was refused. It is not called after the caller has closed it. */
  onEnd(): void;
}

export const complaintIn = ({ status, bytes }: DockerAnswer): string =>
  (parseJson(bytes.toString()) as { message?: string } | undefined)?.message ?? `status ${status}`;

const LOOPBACK_HOST = /^tcp:\/\/(127\.0\.0\.1|localhost):(\d+)\/?$/;

/** Whether `DockerApi` can use this value of DOCKER_HOST. */
export const isLocalHost = (host: string): boolean => host === '' || host.startsWith('unix://') || LOOPBACK_HOST.test(host);

export class DockerApi {
  readonly #host: string;
  readonly #answerMs: number;
  readonly #requireDaemon: () => Promise<void>;
  /** It bounds the connections when hundreds of containers are inspected at once. */
  readonly #agent: http.Agent = new http.Agent({ maxSockets: 8 });

  constructor(env: Environment, answerMs: number = ANSWER_MS) {
    this.#answerMs = answerMs;
    this.#host = env.DOCKER_HOST || DEFAULT_HOST;
    this.#requireDaemon = daemonCheck(env, this.#host);
  }

  /** @param timeoutMs 0 waits for ever */
  ask(method: string, path: string, timeoutMs: number = this.#answerMs): Promise<DockerAnswer> {
    return this.#send(method, path, timeoutMs, undefined);
  }

  post(path: string, body: object): Promise<DockerAnswer> {
    return this.#send('POST', path, this.#answerMs, JSON.stringify(body));
  }

  async #send(method: string, path: string, timeoutMs: number, body: string | undefined): Promise<DockerAnswer> {
    await this.#requireDaemon();
    return new Promise((resolve, reject) => {
      const fail = (error: NodeJS.ErrnoException): void => reject(this.#explain(error));
      const request = http.request({
        method,
        path,
        agent: method === 'GET' && this.#agent,
        timeout: timeoutMs,
        ...(body !== undefined && { headers: { 'content-type': 'application/json' } }),
        ...this.#address(),
      });
      request.on('timeout', () => request.destroy(new Error('it timed out')));
      request.on('error', fail);
      request.on('response', (response) => {
        const pieces: Buffer[] = [];
        let size = 0;
        response.on('data', (piece: Buffer) => {
          size += piece.length;
          if (size > ANSWER_BYTES_MAX) request.destroy(new Error('its answer is too long'));
          else pieces.push(piece);
        });
        response.on('error', fail).on('end', () => resolve({ status: response.statusCode!, bytes: Buffer.concat(pieces) }));
      });
      request.end(body);
    });
  }

  /** Returns undefined if Docker does not know the object, or answers without a body. */
  async json<Value>(method: string, path: string, timeoutMs?: number): Promise<Value | undefined> {
    const answer = await this.ask(method, path, timeoutMs);
    if (answer.status === 404) return undefined;
    if (answer.status >= 400) throw new OwnerError('unreachable', `Docker has refused a request (${complaintIn(answer)})`);
    return parseJson(answer.bytes.toString()) as Value | undefined;
  }

  /** Reads an answer that does not end, until the returned function is called. */
  stream(path: string, handlers: StreamHandlers): () => void {
    let isClosed = false;
    let request: http.ClientRequest | undefined;
    const close = (): void => {
      isClosed = true;
      request?.destroy();
    };
    const end = (): void => {
      if (isClosed) return;
      close();
      handlers.onEnd();
    };
    const open = (): void => {
      if (isClosed) return;
      request = http.get({ path, agent: false, ...this.#address() }, (response) => {
        response.on('error', end).on('close', end);
        if (response.statusCode !== 200) return end();
        handlers.onOpen?.();
        response.on('data', (bytes: Buffer) => isClosed || handlers.onBytes(bytes));
      });
      request.on('error', end);
    };
    this.#requireDaemon().then(open).catch(end);
    return close;
  }

  /** The pids and the ports of another machine's containers would mean nothing here. */
  #address(): http.RequestOptions {
    if (this.#host.startsWith('unix://')) return { socketPath: this.#host.slice('unix://'.length) };
    const [, host, port] = LOOPBACK_HOST.exec(this.#host) ?? [];
    if (host !== undefined) return { host, port: Number(port) };
    throw new OwnerError('unreachable', 'DOCKER_HOST names no socket of this machine; unset it, or set it to unix://PATH');
  }

  #explain(error: NodeJS.ErrnoException): OwnerError {
    const place = this.#host.replace('unix://', '');
    if (error.code === 'EACCES' || error.code === 'EPERM')
      return new OwnerError('denied', `this user may not use Docker's socket ${place}`);
    if (error.code === 'ENOENT' && this.#host === DEFAULT_HOST)
      return new OwnerError('absent', `Docker has no socket at ${place}`);
    if (error.code === 'ECONNREFUSED') return new OwnerError('stopped', `Docker is not running at ${place}`);
    return new OwnerError('unreachable', `Docker does not answer at ${place} (${error.code ?? error.message})`);
  }
}
