import { Fifo } from '@reknit/base';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';

it('behaves like an array that is shifted', async () => {
  const actions = fc.array(fc.constantFrom('push', 'push', 'push', 'shift', 'shift', 'replace', 'drain'), { size: 'medium' });
  await fc.assert(
    fc.property(actions, (steps) => {
      const [fifo, model] = [new Fifo<number>(), [] as number[]];
      for (const [at, step] of steps.entries()) {
        if (step === 'push') for (const queue of [fifo, model]) queue.push(at);
        if (step === 'shift') expect(fifo.shift()).toBe(model.shift());
        if (step === 'drain') expect(fifo.drain()).toEqual(model.splice(0));
        if (step === 'replace' && model.length > 0) {
          fifo.replaceFirst(at);
          model[0] = at;
        }
        expect([fifo.length, fifo.first]).toEqual([model.length, model[0]]);
      }
    }),
  );
});
