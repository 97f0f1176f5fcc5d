import { parseReknitFile } from '@reknit/host/components';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { readAgentConfig, writeAgentConfig } from '../src/cluster/layout/agent-config.js';
import { LAYOUT_DEFAULTS, planLayout } from '../src/cluster/layout/layout.js';
import { changesPlacementFlags, type PlacementFlags, placementFlagsOf } from '../src/cluster/layout/placement-flags.js';

const FLEET = 'fleet: { hosts: { a: "127.0.0.1:1", b: "127.0.0.2:1", c: "127.0.0.3:1", d: "127.0.0.4:1" }, secret: s }';

function flagsOf(cluster: string, rest = ''): PlacementFlags {
  const read = parseReknitFile(`cluster: ${cluster}\n${rest}`, '/nowhere');
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  return placementFlagsOf(read.file.cluster!);
}

test('each member gets its own flags, which a start without a file keeps and a file without them removes', () => {
  const directory = scratchDirectory();
  const written = (placementFlags: PlacementFlags | undefined): unknown => {
    writeAgentConfig(directory, planLayout(LAYOUT_DEFAULTS, 'cluster'), { placementFlags });
    return readAgentConfig(directory)?.nodes.map(({ args }) => args.filter((arg) => /^--(weight|failure)/.test(arg)).join(' '));
  };
  const declared = flagsOf('{ placement: { n1: { weight: 2, failureDomain: a }, n3: { failureDomain: b } } }');
  const expected = ['--weight=2 --failure-domain=a', '', '--failure-domain=b'];
  expect([written(declared), written(undefined)]).toEqual([expected, expected]);
  const changes = (flags: PlacementFlags | undefined): boolean => changesPlacementFlags(readAgentConfig(directory), flags);
  expect([declared, undefined, flagsOf('{}')].map(changes)).toEqual([false, false, true]);
  expect(written(flagsOf('{}'))).toEqual(['', '', '']);
});

test.each([
  ['{ nodes: 3, placement: { n4: { weight: 2 } } }', '', /n4.*is not among the names/],
  ['{ placement: { n1: { weight: 2 } } }', FLEET, /n1.*is not among the names/],
  ['{ placement: { n1: { weight: 0 } } }', '', /1 to 100/],
  ['{ placement: { n1: { failureDomain: Zone A } } }', '', /lower-case/],
  ['{ placement: { n1: { zone: a } } }', '', /failureDomain/],
  [
    '{ nodes: 3, keyspaces: { k: }, placement: { n1: { failureDomain: a }, n2: { failureDomain: a } } }',
    '',
    /has 2 failure domains/,
  ],
  ['{ keyspaces: { k: }, placement: { a: { failureDomain: x }, b: { failureDomain: x } } }', FLEET, /has 2 failure domains/],
])('cluster: %s is refused', (cluster, rest, problem) => {
  expect(() => flagsOf(cluster, rest)).toThrow(problem);
});
