// Sends GETs to one member over a keep-alive connection. At four requests a second, a new connection each time would cost
// both sides more than the answer does. A broken connection does not show whether anybody still listens, and the
// diagnosis needs to know that, so the request is then repeated over a new connection.
//
// This file parses the answers itself, because the streams of `node:http` cost three times as much and would be most of
// an idle agent's work. Any answer that is not as simple as a member's is left to `httpGet`.
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { assert, type Millis } from '@reknit/base';
import { answerTimeout } from '@reknit/linux';
import type { ClusterTls } from './cluster-tls.js';
import { type HttpOutcome, httpGet, type RequestHeaders, tlsOptionsOf } from './http-get.js';
import { parseSimpleResponse, type SimpleResponse } from './simple-response.js';

/** The result of a request over one particular connection. */
type Answer = HttpOutcome | { readonly kind: 'broken' } | { readonly kind: 'not-plain' };

export class KeepAliveGetter {
  readonly #url: URL;
  readonly #question: string;
  readonly #tls: ClusterTls | undefined;
  #kept: Connection | undefined;

  constructor(url: string, tls?: ClusterTls) {
    this.#tls = tls;
    this.#url = new URL(url);
    this.#question = `GET ${this.#url.pathname}${this.#url.search} HTTP/1.1\r\nHost: ${this.#url.host}\r\n`;
  }

  /** A request that overlaps another gets a connection of its own, because the monitor and a verification probe independently. */
  async get(timeoutMs: Millis, headers: RequestHeaders = {}): Promise<HttpOutcome> {
    if (this.#kept?.isBusy === true) return httpGet(this.#url.href, timeoutMs, this.#tls, headers);
    const deadline = performance.now() + timeoutMs;
    const kept = this.#kept?.isOpen === true ? this.#kept : undefined;
    this.#kept = kept ?? new Connection(this.#url, this.#tls);
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    const answer = await this.#kept.ask(`${this.#question}${lines.join('')}\r\n`, timeoutMs);
    // With TLS a certificate may have been refused, which `httpGet` can tell.
    const isSecure = this.#url.protocol === 'https:';
    if (answer.kind === 'broken' && kept === undefined && !isSecure) return { kind: 'silent' };
    const isForbidden = isSecure && answer.kind === 'answered' && answer.status === 403;
    if (answer.kind !== 'broken' && answer.kind !== 'not-plain' && !isForbidden) return answer;
    return httpGet(this.#url.href, Math.max(1, deadline - performance.now()), this.#tls, headers);
  }
}

class Connection {
  readonly #socket: Socket;
  #connected = false;
  #received: Buffer = Buffer.alloc(0);
  #settle: ((answer: Answer) => void) | undefined;

  constructor({ protocol, hostname, port }: URL, tls: ClusterTls | undefined) {
    // An IPv6 address stands in brackets.
    const host = hostname.replace(/^\[|\]$/g, '');
    const name = isIP(host) === 0 ? { servername: host } : {};
    this.#socket =
      protocol === 'https:'
        ? connectTls({ host, port: Number(port || 443), ...name, ...tlsOptionsOf(tls) }).setNoDelay()
        : connect({ host, port: Number(port || 80), noDelay: true });
    this.#socket.on('connect', () => {
      this.#connected = true;
    });
    this.#socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    this.#socket.on('error', (error) => this.#end(this.#connected ? { kind: 'broken' } : failedToConnect(error)));
    this.#socket.on('close', () => this.#end({ kind: 'broken' }));
  }

  get isOpen(): boolean {
    return this.#socket.writable;
  }

  get isBusy(): boolean {
    return this.#settle !== undefined;
  }

  ask(question: string, timeoutMs: Millis): Promise<Answer> {
    assert(!this.isBusy, 'one question at a time');
    return new Promise((resolve) => {
      const timer = answerTimeout(timeoutMs, () => this.#end({ kind: this.#connected ? 'silent' : 'no-answer' }));
      this.#settle = (answer) => {
        this.#settle = undefined;
        timer.cancel();
        // An idle connection must not keep the process alive.
        this.#socket.unref();
        resolve(answer);
      };
      this.#socket.ref();
      this.#socket.write(question);
    });
  }

  #receive(chunk: Buffer): void {
    this.#received = this.#received.length === 0 ? chunk : Buffer.concat([this.#received, chunk]);
    const answer: SimpleResponse = parseSimpleResponse(this.#received);
    if (answer.kind === 'incomplete') return;
    this.#received = Buffer.alloc(0);
    if (answer.kind !== 'answered' || this.#settle === undefined) this.#end(answer);
    else this.#settle(answer);
  }

  #end(answer: Answer): void {
    this.#settle?.(answer);
    this.#socket.destroy();
  }
}

const failedToConnect = (error: Error): HttpOutcome =>
  'code' in error && error.code === 'ECONNREFUSED' ? { kind: 'refused' } : { kind: 'no-answer' };
