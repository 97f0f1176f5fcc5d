import { directoryOf, findProcesses } from '@reknit/drill/rig';
import { expect, test } from 'vitest';
import { useBench, type Workbench } from '../support/reknit-command.js';

/** The services of the second act do not name the directory on their command line, but work in it. */
export const leftBy = (bench: Workbench): readonly number[] => [
  ...bench.processes(),
  ...findProcesses((pid) => directoryOf(pid).startsWith(`${bench.directory}/`)),
];

export function testDemo(acts: 1 | 2, ...protocols: readonly string[]): void {
  test.each(protocols)(
    'a killed leader is healed, nothing is lost, and the demo leaves nothing behind (%s)',
    async (protocol) => {
      const bench = useBench();
      const ended = await bench.command('demo', '--once', '--acts', `${acts}`, '--seconds', '2', '--protocol', protocol);
      expect(ended, ended.output + ended.errors).toMatchObject({ code: 0 });
      for (const phase of ['detect', 'diagnose', 'recover', 'verify', 'resolved']) expect(ended.output).toContain(phase);
      expect(ended.output).toMatch(/verify +n\d +resolved: it answers, takes a write/);
      expect(ended.output).not.toMatch(/\bboot |\bnodes\b|answered well|metrics within|MTTM/);
      expect(ended.output).toMatch(/lost +0/);
      expect(ended.output).toMatch(/linearizable +yes/);
      if (acts === 1) expect(ended.output).not.toContain('db-1');
      else
        expect(ended.output).toMatch(
          /gets "502.*so the demo approves.*gets "3 orders".*descriptors-exhausted +confirmed.*restarted +db-1 *\n/s,
        );
      expect(leftBy(bench)).toEqual([]);
    },
  );
}
