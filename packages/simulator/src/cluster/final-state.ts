// At the end of a run all members must hold the same state, and it must match the model of the decided requests.
import { toBinaryString } from '@reknit/base';
import { createRangeRequest } from '@reknit/etcd-api';
import type { KeySpace } from '@reknit/mvcc';
import type { KeySpaceModel } from '../model/key-space-model.js';
import type { SimulatedMember } from './simulated-member.js';
import type { Violation } from './violation.js';

const KEYSPACES = ['_system', 'default'] as const;

/** Tells whether all members have the same leader, and each has applied all that it knows to be decided. */
export const haveConverged = (members: readonly SimulatedMember[]): boolean =>
  members.every(({ member }) => {
    const group = member?.group('default');
    return group?.hasLeader === true && group.status.commit === group.space.applied.index;
  });

export function haveAppliedTheSame(members: readonly SimulatedMember[]): boolean {
  const indexes = members.map(({ member }) => KEYSPACES.map((name) => member?.group(name)?.space.applied.index).join());
  return new Set(indexes).size === 1;
}

/** The members must have applied the same entries. */
export const compareHashes = (members: readonly SimulatedMember[]): readonly Violation[] =>
  KEYSPACES.flatMap((keyspace) => {
    const hashes = members.map(({ member }) => hashOf(member!.group(keyspace)!.space));
    return new Set(hashes).size > 1 ? [{ rule: 'equal states', detail: `${keyspace}: ${hashes.join(', ')}` }] : [];
  });

/** The members must have applied the same entries. */
export function compareStates(members: readonly SimulatedMember[], model: KeySpaceModel): readonly Violation[] {
  const violations = [...compareHashes(members)];
  for (const { name, member } of members) {
    const difference = compareWithModel(member!.group('default')!.space, model);
    if (difference !== undefined) violations.push({ rule: 'meaning', detail: `${name}: ${difference}` });
  }
  return violations;
}

export function describeMember({ name, member, lost }: SimulatedMember): string {
  if (member === undefined) return `${name} is ${lost ? 'out' : 'down'}`;
  const groups = [...member.groups].map(({ name: keyspace, status, space }) => {
    const progress = status.progress.map(({ id, match, state, inFlight }) => `${id.slice(0, 4)} ${state} ${match} (${inFlight})`);
    return `${keyspace} ${status.role} of round ${status.round}, commit ${status.commit}, applied ${space.applied.index} [${progress.join(', ')}]`;
  });
  return `${name}: ${groups.join(' | ')}`;
}

export function hashOf(space: KeySpace): string {
  const job = space.hashJob(0);
  for (;;) {
    const result = job.step();
    if (result !== undefined) return JSON.stringify(result);
  }
}

const EVERYTHING = createRangeRequest({ key: new Uint8Array(1), rangeEnd: new Uint8Array(1) });

/** Returns the first difference between a member's state and the model of the decided requests. */
export function compareWithModel(space: KeySpace, model: KeySpaceModel): string | undefined {
  if (space.revision !== model.history.last) return `revision ${space.revision} instead of ${model.history.last}`;
  const range = space.range(EVERYTHING);
  if (!range.ok) return range.error;
  const leases = [...space.leases].map(({ id }) => id);
  if (leases.length !== model.leases.size || !leases.every((id) => model.leases.has(id)))
    return `leases ${leases.join()} instead of ${[...model.leases.keys()].join()}`;
  if (range.value.kvs.length !== model.keys.size) return `${range.value.kvs.length} keys instead of ${model.keys.size}`;
  for (const { key: bytes, value, createRevision, modRevision, version, lease } of range.value.kvs) {
    const key = toBinaryString(bytes);
    const expected = model.keys.get(key);
    const held = { value: toBinaryString(value), createRevision, modRevision, version, lease };
    if (textOf(held) !== textOf(expected)) return `${key} is ${textOf(held)} instead of ${textOf(expected)}`;
  }
  return undefined;
}

const textOf = (version: object | undefined): string =>
  version === undefined ? 'absent' : Object.values(version).join(', ').slice(0, 200);
