import { expect, test } from 'vitest';
import { useBench } from '../support/reknit-command.js';

export function testDemo(...protocols: readonly string[]): void {
  test.each(protocols)(
    'a killed leader is healed, nothing is lost, and the demo leaves nothing behind (%s)',
    async (protocol) => {
      const bench = useBench();
      const ended = await bench.command('demo', '--once', '--seconds', '2', '--protocol', protocol);
      expect(ended, ended.output + ended.errors).toMatchObject({ code: 0 });
      for (const phase of ['detect', 'diagnose', 'recover', 'verify', 'resolved']) expect(ended.output).toContain(phase);
      expect(ended.output).toMatch(/lost +0/);
      expect(ended.output).toMatch(/linearizable +yes/);
      expect(bench.processes()).toEqual([]);
    },
  );
}
