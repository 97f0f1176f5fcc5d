// Places orders at any process that serves, and remembers those that were acknowledged.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

const WRITERS = 2;
const READERS = 100;

export async function until(condition) {
  while (!(await condition())) await sleep(50);
}

async function ask(url, options) {
  try {
    const response = await fetch(url, options);
    return { status: response.status, body: await response.text() };
  } catch {
    return { status: 503 };
  }
}

export class Load {
  acknowledged = [];
  unanswered = 0;
  #wrong = [];
  #urls;
  #next = 0;
  #writers = [];
  #running = false;

  /** @param urls returns the processes that serve now */
  constructor(urls) {
    this.#urls = urls;
  }

  start() {
    this.#running = true;
    this.#writers = Array.from({ length: WRITERS }, () => this.#write());
  }

  async stop() {
    this.#running = false;
    await Promise.all(this.#writers);
  }

  /** Waits for more orders, and then reads every acknowledged one. */
  async check() {
    const wanted = this.acknowledged.length + 20;
    await until(() => this.acknowledged.length >= wanted);
    for (const unread = [...this.acknowledged]; unread.length > 0;)
      await Promise.all(unread.splice(0, READERS).map((id) => until(() => this.#read(id))));
    assert.deepEqual(this.#wrong, [], 'acknowledged orders are missing');
  }

  async #write() {
    for (; this.#running; await sleep(100)) {
      const id = this.#next++;
      const { status } = await ask(this.#urlOf(id), { method: 'PUT', body: `order ${id}` });
      if (status === 200) {
        this.acknowledged.push(id);
        await this.#read(id);
      } else this.unanswered++;
    }
  }

  /** Returns whether a process has answered. */
  async #read(id) {
    const { status, body } = await ask(this.#urlOf(id));
    if (status !== 503 && body !== `order ${id}`) this.#wrong.push(id);
    return status !== 503;
  }

  #urlOf(id) {
    const urls = this.#urls();
    return `${urls[Math.floor(Math.random() * urls.length)]}/orders/${id}`;
  }
}
