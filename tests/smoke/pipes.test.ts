// What a command says in a pipe: all of it, and no complaint when nobody takes it any more.
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { LAUNCHER, useBenchForEach } from '../support/reknit-command.js';

const bench = useBenchForEach();

/** More than a pipe holds. */
const NODES = 3000;
const through = (reader: string): { readonly stdout: string; readonly stderr: string } => {
  const command = `"${process.execPath}" "${LAUNCHER}" ring show --nodes ${NODES} --virtual-nodes 1 --keys 3000 --json | ${reader}`;
  return spawnSync('/bin/sh', ['-c', command], { cwd: bench.directory, encoding: 'utf8' });
};

test('a long answer arrives whole', () => {
  expect(JSON.parse(through('cat').stdout).loads).toHaveLength(NODES);
});

test('a reader that has seen enough may go', () => {
  expect(through('head -n 1')).toMatchObject({ stdout: '{\n', stderr: '' });
});
