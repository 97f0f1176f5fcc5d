// One client's connection to a sentinel. It needs no password, because it learns no more than the routes tell everybody.
import type { Socket } from 'node:net';
import { discover, infoOf, type Topology, VERSION } from './discovery.js';
import { matches } from './pattern.js';
import { decode, encode, type Protocol, type Reply } from './resp.js';

/** Sentinel has about 40 channels. */
const SUBSCRIPTIONS_MAX = 64;
/** A client that does not read its answers is disconnected. */
const UNSENT_BYTES_MAX = 64 * 1024;
const OK: Reply = { status: 'OK' };

export class Session {
  readonly #socket: Socket;
  readonly #topology: () => Topology;
  readonly #channels: Set<string> = new Set();
  readonly #patterns: Set<string> = new Set();
  #protocol: Protocol = 2;
  #received = '';

  constructor(socket: Socket, topology: () => Topology) {
    this.#socket = socket;
    this.#topology = topology;
    socket.on('error', () => undefined).once('end', () => socket.destroySoon());
    socket.on('data', (bytes) => this.#receive(bytes.toString('latin1'))).resume();
  }

  publish(channel: string, message: string): void {
    if (this.#channels.has(channel)) this.#send({ push: ['message', channel, message] });
    for (const pattern of this.#patterns)
      if (matches(pattern, channel)) this.#send({ push: ['pmessage', pattern, channel, message] });
  }

  close(): void {
    this.#socket.destroy();
  }

  get #subscriptions(): number {
    return this.#channels.size + this.#patterns.size;
  }

  #receive(text: string): void {
    this.#received += text;
    while (this.#socket.writable) {
      const request = decode(this.#received);
      if (request === 'incomplete') return;
      if (request === 'invalid') return this.#end({ error: 'ERR Protocol error: the request is malformed or too long' });
      this.#received = this.#received.slice(request.length);
      const [name, ...words] = request.words;
      if (name !== undefined) this.#run(name.toLowerCase(), words);
    }
  }

  #run(name: string, words: readonly string[]): void {
    const subscribed = name.startsWith('p') ? this.#patterns : this.#channels;
    if (name === 'quit') this.#end(OK);
    else if (/^p?subscribe$/.test(name)) this.#subscribe(name, subscribed, words);
    else if (/^p?unsubscribe$/.test(name)) this.#unsubscribe(name, subscribed, words.length > 0 ? words : [...subscribed]);
    else this.#send(this.#answer(name, words));
  }

  #answer(name: string, words: readonly string[]): Reply {
    const [first] = words;
    switch (name) {
      case 'sentinel':
        return discover(words, this.#topology());
      case 'ping':
        return this.#protocol === 2 && this.#subscriptions > 0 ? ['pong', first ?? ''] : (first ?? { status: 'PONG' });
      case 'hello':
        return this.#greet(Number(first ?? this.#protocol));
      case 'auth':
        return OK;
      case 'client':
        return /^set(name|info)$/i.test(first ?? '') ? OK : { error: `ERR unknown subcommand '${first ?? ''}'` };
      case 'info':
        return infoOf(this.#topology());
      case 'role':
        return ['sentinel', [this.#topology().name]];
      default:
        return {
          error: `ERR unknown command '${name}': this is a sentinel; ask it SENTINEL GET-MASTER-ADDR-BY-NAME ${this.#topology().name}`,
        };
    }
  }

  #greet(proto: number): Reply {
    if (proto !== 2 && proto !== 3) return { error: 'NOPROTO expected the protocol 2 or 3' };
    this.#protocol = proto;
    return {
      fields: { server: 'redis', version: VERSION, proto, id: this.#socket.remotePort ?? 0, mode: 'sentinel', modules: [] },
    };
  }

  #subscribe(command: string, subscribed: Set<string>, names: readonly string[]): void {
    if (names.length === 0 || this.#subscriptions + names.length > SUBSCRIPTIONS_MAX)
      return this.#send({ error: `ERR expected 1 to ${SUBSCRIPTIONS_MAX} subscriptions` });
    for (const name of names) {
      subscribed.add(name);
      this.#send({ push: [command, name, this.#subscriptions] });
    }
  }

  #unsubscribe(command: string, subscribed: Set<string>, names: readonly string[]): void {
    if (names.length === 0) this.#send({ push: [command, { missing: 'text' }, this.#subscriptions] });
    for (const name of names) {
      subscribed.delete(name);
      this.#send({ push: [command, name, this.#subscriptions] });
    }
  }

  #send(reply: Reply): void {
    if (this.#socket.writableLength > UNSENT_BYTES_MAX) this.close();
    else this.#socket.write(encode(reply, this.#protocol), 'latin1');
  }

  #end(reply: Reply): void {
    this.#send(reply);
    this.#socket.pause().destroySoon();
  }
}
