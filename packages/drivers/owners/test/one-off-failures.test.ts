// What has failed and is no service of its own.
import { expect, test } from 'vitest';
import { newContainers } from '../src/find-containers.js';
import { newUnits } from '../src/find-units.js';
import type { ListedService, Owner } from '../src/owner.js';

const failed = (name: string): ListedService => ({ name, phase: 'down', hasFailed: true });

function ownerOf(declaration: object = {}): Owner {
  const read = async (name: string): Promise<object> => {
    const detail = name.endsWith('.socket') ? 'service-start-limit-hit' : 'exit-code';
    return { name, phase: 'down', restarts: 0, since: Date.now(), end: { reason: 'failure', detail } };
  };
  return { read, declaration: async () => ({ instances: [], ports: [], ...declaration }) } as unknown as Owner;
}

test.each<[string, object, boolean]>([
  ['optimistic_maxwell', { isAttached: true }, false],
  ['optimistic_maxwell', {}, true],
  ['optimistic_maxwell', { isAttached: true, isRestartedByOwner: true }, true],
  ['optimistic_maxwell', { isAttached: true, ports: [{ port: 80, published: { host: '', port: 80 } }] }, true],
  ['backup', { isAttached: true }, true],
])('the failed container %s with %j is listed: %s', async (name, declaration, isListed) => {
  expect(await newContainers(ownerOf(declaration), [failed(name)], [failed(name)])).toEqual(isListed ? [name] : []);
});

test.each([
  [['run-r7f2cb3acd4db44d7a48a09a9ea25cab2', 'run-u12', 'run-p80-i81.scope', 'run-reports'], ['run-reports']],
  [['docker', 'docker.socket'], ['docker']],
  [['docker.socket'], ['docker.socket']],
])('of the failed units %j these are listed: %j', async (names, listed) => {
  expect(await newUnits(ownerOf(), names.map(failed), () => undefined)).toEqual(listed);
});
