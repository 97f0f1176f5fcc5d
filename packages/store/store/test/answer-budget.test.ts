import { describe, expect, it, vi } from 'vitest';
import { AnswerBudget } from '../src/answer-budget.js';
import { GrowingAnswer } from '../src/api/growing-answer.js';
import type { Served } from '../src/api/serving.js';
import { ALL, bytes, clusterWithClient } from './support/etcd-calls.js';
import { requestOf } from './support/messages.js';

const MB = 1024 * 1024;

/** Many clients ask at once for answers that grow by a megabyte a slice. */
class Rush {
  /** What all jobs hold together, now and at most. */
  held = 0;
  heldMost = 0;
  readonly finished: string[] = [];
  readonly refused: string[] = [];
  readonly #room: AnswerBudget;
  /** Those that are given slices, by turns. */
  readonly #working: { readonly name: string; readonly answer: GrowingAnswer }[] = [];

  constructor(room: AnswerBudget) {
    this.#room = room;
  }

  ask(name: string, megabytes: number): GrowingAnswer {
    const begin = () => this.#job(megabytes);
    const answer = new GrowingAnswer(this.#room, begin, (again) => void this.#working.push({ name, answer: again }));
    this.#working.push({ name, answer });
    return answer;
  }

  /** One slice for whose turn it is. False: nobody works. */
  step(): boolean {
    const next = this.#working.shift();
    if (next === undefined) return false;
    const served = next.answer.step();
    if (served === undefined) this.#working.push(next);
    else if (served !== 'later') (served.ok ? this.finished : this.refused).push(next.name);
    return true;
  }

  #job(megabytes: number) {
    let bytes = 0;
    const grow = (by: number): void => {
      bytes += by;
      this.held += by;
      this.heldMost = Math.max(this.heldMost, this.held);
    };
    return {
      get bytes() {
        return bytes;
      },
      step: (): Served | undefined => {
        grow(MB);
        if (bytes < megabytes * MB) return undefined;
        grow(-bytes);
        return { ok: true, response: new Uint8Array(0) };
      },
      cancel: () => grow(-bytes),
    };
  }
}

describe('answers that grow while they are made', () => {
  it('hold together what there is room for, and all of them are finished', () => {
    const rush = new Rush(new AnswerBudget(64 * MB, 8 * MB));
    for (let at = 0; at < 400; at++) rush.ask(`${at}`, 15);
    while (rush.step());
    expect(new Set(rush.finished).size).toBe(400);
    expect(rush.heldMost).toBeLessThanOrEqual((64 + 15 + 1) * MB);
  });

  it('pass by the others when they are small', () => {
    const rush = new Rush(new AnswerBudget(16 * MB, 8 * MB));
    for (let at = 0; at < 10; at++) rush.ask('large', 100);
    rush.ask('small', 1);
    for (let at = 0; at < 11; at++) rush.step();
    expect(rush.finished).toEqual(['small']);
  });

  it('are refused with etcd’s text once too many wait', () => {
    const room = new AnswerBudget(8 * MB, 8 * MB, 1);
    const rush = new Rush(room);
    for (const name of ['under way', 'waits', 'refused']) rush.ask(name, 3);
    while (rush.step());
    expect([rush.finished, rush.refused]).toEqual([['under way', 'waits'], ['refused']]);
  });

  it('leave their room to the next when their client gives up', () => {
    const rush = new Rush(new AnswerBudget(8 * MB, 8 * MB));
    const first = rush.ask('first', 1000);
    rush.ask('second', 3);
    for (let at = 0; at < 10; at++) rush.step();
    expect(rush.finished).toEqual([]);
    first.cancel();
    for (let at = 0; at < 10; at++) rush.step();
    expect(rush.finished).toEqual(['second']);
  });

  it('leave their place in the line, too', () => {
    const rush = new Rush(new AnswerBudget(8 * MB, 8 * MB, 1));
    rush.ask('under way', 5);
    const gone = rush.ask('gone', 3);
    for (let at = 0; at < 2; at++) rush.step();
    gone.cancel();
    rush.ask('asks again', 3);
    while (rush.step());
    expect([rush.finished, rush.refused]).toEqual([['under way', 'asks again'], []]);
  });

  it('are those of a member’s large ranges', () => {
    const { cluster, calls: kv } = clusterWithClient(1);
    for (let at = 0; at < 8; at++) kv.put({ key: bytes(`${at}`), value: new Uint8Array(150_000) });
    const claim = vi.spyOn(AnswerBudget.prototype, 'claim').mockReturnValue('never');
    const request = requestOf('KV/Range', { key: ALL, rangeEnd: ALL });
    const answer = cluster.settle(cluster.leader().call('/etcdserverpb.KV/Range', request));
    claim.mockRestore();
    expect(answer.failure).toEqual({ code: 8, message: 'etcdserver: too many requests' });
  });
});
