// Reads the agents' records in `_system`, where each living agent has a key. Any client may write there, so a record may hold
// anything.
import { FIRST_RELEASED_LEVEL, utf8Decode, utf8Encode } from '@reknit/base';
import { createRangeRequest } from '@reknit/etcd-api';
import { UNREADABLE_AGENTS, type UpgradeParticipant } from '../configuration/upgrade.js';
import type { Group } from '../group/group.js';
import { unlessDamaged } from '../group/state-damage.js';

const FROM = utf8Encode('reknit/agents/');
/** This is the end of the prefix range, because `0` follows `/`. */
const TO = utf8Encode('reknit/agents0');
const FLEET_KEY = utf8Encode('reknit/fleet');
/** This is far more than there are hosts, and a thousand records are read in less than a millisecond. */
const AGENTS_MAX = 1000;

export function agentsIn({ name, space, damage }: Group): readonly UpgradeParticipant[] {
  const outcome = unlessDamaged(
    () => space.range(createRangeRequest({ key: FROM, rangeEnd: TO, limit: AGENTS_MAX })),
    (cause) => damage.note(`keyspace ${name}: ${cause}`),
  );
  if (outcome === undefined) return [UNREADABLE_AGENTS];
  return outcome.ok ? outcome.value.kvs.map(({ key, value }) => agentOf(utf8Decode(key.subarray(FROM.length)), value)) : [];
}

/** Whether an agent of a fleet has ever been here. If that cannot be read, it may have. */
export function hasFleet({ name, space, damage }: Group): boolean {
  const outcome = unlessDamaged(
    () => space.range(createRangeRequest({ key: FLEET_KEY })),
    (cause) => damage.note(`keyspace ${name}: ${cause}`),
  );
  return outcome?.ok !== true || outcome.value.kvs.length > 0;
}

function agentOf(id: string, bytes: Uint8Array): UpgradeParticipant {
  const { observer, level, host } = parse(bytes);
  return {
    kind: 'agent',
    name: typeof observer === 'string' ? observer : id,
    level: typeof level === 'number' ? level : FIRST_RELEASED_LEVEL,
    host: typeof host === 'string' ? host : undefined,
  };
}

function parse(bytes: Uint8Array): { readonly observer?: unknown; readonly level?: unknown; readonly host?: unknown } {
  try {
    return Object(JSON.parse(utf8Decode(bytes)));
  } catch {
    return {};
  }
}
