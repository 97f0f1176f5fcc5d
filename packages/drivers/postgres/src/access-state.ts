// What decides Reknit's own lines in pg_hba.conf. It is kept in a file, because a start must not depend on the store or on DNS.
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { type Millis, ownValue, readJson } from '@reknit/base';
import type { Call } from '@reknit/model';
import * as v from 'valibot';
import type { Layout } from './layout.js';
import { until } from './session.js';
import type { Site } from './site.js';

export interface AccessState {
  /** Only Reknit's own roles may connect. */
  readonly isClosed: boolean;
  /** The instance is from version 0.2, whose agents logged in as `postgres`, and has yet to be converted. Once it is false, it stays so. */
  readonly isLegacy: boolean;
  /** The agent's own role cannot log in, so the agent logs in as `postgres` through the socket. */
  readonly lacksAgentRole: boolean;
  /** Sessions of the agent's role act as `postgres`, so that `reknit exec` may use it. */
  readonly actsAsSuperuser?: boolean | undefined;
  /** The addresses of the hosts that are declared by name. */
  readonly resolved: Readonly<Record<string, readonly string[]>>;
}

const STATE = v.object({
  isClosed: v.boolean(),
  isLegacy: v.boolean(),
  lacksAgentRole: v.boolean(),
  actsAsSuperuser: v.optional(v.boolean()),
  resolved: v.record(v.string(), v.array(v.string())),
});
/** Version 0.2 kept no such file. */
const LEGACY: AccessState = { isClosed: false, isLegacy: true, lacksAgentRole: true, resolved: {} };

const LOOKUP_MS: Millis = 1000;

const stateFile = (layout: Layout): string => layout.inOwn('access.json');

export const readAccessState = (layout: Layout): AccessState =>
  readJson(STATE, () => layout.readText(stateFile(layout))) ?? LEGACY;

export function changeAccessState(layout: Layout, change: Partial<AccessState>): void {
  const state = readAccessState(layout);
  const next = { ...state, ...change };
  if (!isDeepStrictEqual(next, state)) layout.write(stateFile(layout), `${JSON.stringify(next)}\n`);
}

/** It comes before each start. An instance that has never run has nothing to convert. */
export async function prepareAccessState(site: Site, call: Call): Promise<void> {
  const { layout } = site;
  if (layout.read(layout.inOwn('pg_hba.conf')) === undefined)
    changeAccessState(layout, { isLegacy: false, lacksAgentRole: false });
  await resolveHosts(site, 'unknown', call);
}

/** A name in pg_hba.conf would cost every client a reverse lookup. One that cannot be resolved now keeps its last addresses. */
export async function resolveHosts({ layout, instance }: Site, which: 'all' | 'unknown', { signal }: Call): Promise<void> {
  const resolved = { ...readAccessState(layout).resolved };
  const names = instance.peers.map(({ address }) => address).filter((address) => isIP(address) === 0);
  const pending = new Set(names.filter((name) => which === 'all' || !Object.hasOwn(resolved, name)));
  for (const name of pending)
    void lookup(name, { all: true })
      .then((found) => (resolved[name] = found.map(({ address }) => address).toSorted()))
      .catch(() => undefined)
      .then(() => pending.delete(name));
  await until(() => pending.size === 0, { signal, withinMs: LOOKUP_MS });
  changeAccessState(layout, { resolved });
}

/** Returns the addresses from which the hosts connect. A connection to any loopback address comes from 127.0.0.1. */
export function hostAddresses({ layout, instance }: Site): readonly string[] {
  const { resolved } = readAccessState(layout);
  const all = instance.peers.flatMap(({ address }) => ownValue(resolved, address) ?? address).filter((each) => isIP(each) !== 0);
  return [...new Set(all.flatMap((address) => (address.startsWith('127.') ? ['127.0.0.1', address] : [address])))];
}
