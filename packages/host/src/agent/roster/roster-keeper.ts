// Keeps this agent's copy of the roster, and derives its configuration from a newer one. A restart of the agent would do that too, but
// costs a switchover of each primary.

import { existsSync, readFileSync } from 'node:fs';
import { messageOf, readJson, toHex } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { Runtime } from '@reknit/runtime';
import { replaceNodeFile } from '@reknit/runtime/node';
import * as v from 'valibot';
import type { AgentConfig } from '../agent-config.js';
import { AgentError } from '../agent-error.js';
import { digestOfSource, updateConfigFile } from '../desired/config-file.js';
import {
  addressIn,
  initialCluster,
  type LayoutNode,
  layoutPath,
  placesOf,
  possibleClientUrls,
  sparesAmong,
} from './member-places.js';
import { isNewer, isSameHost, type Roster, type RosterHost, type RosterStamp, remainingHosts, removalOf } from './roster.js';

export interface RosterChange {
  readonly change: 'add' | 'remove';
  readonly host: RosterHost;
  readonly by: string;
  readonly replaceAfterMs?: number | undefined;
}

/** It bounds the message. A host that was removed before so many others is no longer told. */
const REMOVED_MAX = 1000;

/** The hosts are those that the agent uses, so an edit of the file counts from the next start on. */
export function rosterIn({ gossip, roster }: AgentConfig): Roster {
  const { version = 0, id = '', removed = [], replaceAfterMs } = roster ?? {};
  const hosts = Object.entries(gossip?.names ?? {}).map(([address, name]) => ({ name, address }));
  return { version, id, hosts, removed, replaceAfterMs };
}

const selfIn = ({ gossip }: AgentConfig): RosterHost => ({ name: gossip?.host ?? '', address: gossip?.listen ?? '' });

/** Returns undefined unless this host has learnt of its removal. */
export const ownRemoval = (config: AgentConfig): Roster['removed'][number] | undefined =>
  removalOf(config.roster, selfIn(config));

export class RosterKeeper {
  readonly #config: AgentConfig;
  readonly #path: string;
  readonly #runtime: Pick<Runtime, 'log' | 'random'>;
  #listener: () => void = () => undefined;
  #unsavedId: string | undefined;

  /** @param config it is changed in place, so that each part of the agent that reads it later finds the present hosts */
  constructor(config: AgentConfig, path: string, runtime: Pick<Runtime, 'log' | 'random'>) {
    this.#config = config;
    this.#path = path;
    this.#runtime = runtime;
  }

  get current(): Roster {
    return rosterIn(this.#config);
  }

  /** What to send to a host that has this stamp. A host that the roster does not list has a list of its own, and sends nothing. */
  newerThan(stamp: RosterStamp): Roster | undefined {
    return this.#config.roster?.isUnlisted !== true && isNewer(this.current, stamp) ? this.current : undefined;
  }

  /** Gossip starts first, so the listener is called at once if there is a roster. */
  follow(listener: () => void): void {
    this.#listener = listener;
    if (this.#config.roster !== undefined) listener();
  }

  /** A repeated change does nothing. @throws */
  change({ change, host, by, replaceAfterMs }: RosterChange): Roster {
    const { version, removed } = this.current;
    const hosts = remainingHosts(this.current);
    const isOther = (each: RosterHost): boolean => !isSameHost(each, host);
    if (change === 'add' ? !hosts.every(isOther) : !removed.every(isOther)) return this.current;
    const rival = hosts.filter(isOther).find(({ name, address }) => name === host.name || address === host.address);
    if (rival !== undefined)
      throw new AgentError('refused', say('command.host-exists', { host: rival.name, address: rival.address }));
    if (!isOther(selfIn(this.#config))) throw new AgentError('refused', say('command.removes-itself'));
    const lists =
      change === 'add'
        ? { hosts: [...hosts, host], removed: removed.filter(isOther) }
        : { hosts: hosts.filter(isOther), removed: [...removed, { ...host, by }].slice(-REMOVED_MAX) };
    this.#take({ version: version + 1, id: toHex(this.#runtime.random.bytes(8)), ...lists, replaceAfterMs });
    return this.current;
  }

  /** A roster that cannot be saved is offered again each second. A removed host stops even on a full disk. */
  hear(roster: Roster): void {
    if (!isNewer(roster, this.current) || ownRemoval(this.#config) !== undefined) return;
    const removesThisHost = removalOf(roster, selfIn(this.#config)) !== undefined;
    // A host that was removed under 0.6.0 may come back with its own list under the new stamp, which would shut out the true roster.
    if (!removesThisHost && remainingHosts(roster).length < roster.hosts.length) return;
    try {
      this.#take(roster);
    } catch (error) {
      if (this.#unsavedId !== roster.id)
        this.#runtime.log.log('error', `the hosts of the fleet cannot be saved: ${messageOf(error)}`);
      this.#unsavedId = roster.id;
      if (removesThisHost) this.#use({ roster });
    }
  }

  /** A host that the roster does not list was removed, or was added by its file. It keeps its own list. */
  #take(next: Roster): void {
    const config = this.#config;
    const { hosts, ...roster } = next;
    const isListed = hosts.some((each) => isSameHost(each, selfIn(config)));
    const outlived = config.source && digestOfSource(config.source.path);
    const fields = isListed
      ? { ...gossipWith(config, next), ...saveMembers(config, next), roster: { ...roster, outlived } }
      : { roster: { ...roster, isUnlisted: true } };
    updateConfigFile(this.#path, fields);
    this.#runtime.log.log('info', `the hosts of the fleet are now ${hosts.map(({ name }) => name).join(', ')}`);
    this.#use(fields);
  }

  #use(fields: Partial<AgentConfig>): void {
    Object.assign(this.#config, fields);
    this.#listener();
  }
}

function gossipWith({ gossip }: AgentConfig, { hosts }: Roster): Partial<AgentConfig> {
  const names = Object.fromEntries(hosts.map(({ name, address }) => [address, name]));
  return { gossip: { ...gossip!, names, seeds: Object.keys(names).filter((address) => address !== gossip!.listen) } };
}

const LAYOUT = v.looseObject({ portStep: v.optional(v.number()), nodes: v.custom<readonly LayoutNode[]>(Array.isArray) });

/** Updates cluster.json, and returns the fields that name members. A running member learns of the others from the store. */
function saveMembers(config: AgentConfig, { hosts, replaceAfterMs }: Roster): Partial<AgentConfig> {
  const path = layoutPath(config.dataDir);
  if (config.nodes.length === 0 || !existsSync(path)) return {};
  const layout = readJson(LAYOUT, () => readFileSync(path, 'utf8'));
  if (layout === undefined) throw new Error(`${path} is damaged or unreadable; restore the file`);
  const seats = hosts.map(({ name, address }) => ({ host: name, address: addressIn(address) }));
  const isPerHost = layout.portStep === 0;
  const all = isPerHost ? seats.map((home) => ({ ...layout.nodes[0]!, name: home.host, home })) : layout.nodes;
  if (isPerHost) replaceNodeFile(path, `${JSON.stringify({ ...layout, nodes: all }, null, 2)}\n`, { mode: 0o644 });
  const spares = sparesAmong(seats, all);
  const home = seats.find(({ host }) => host === config.gossip?.host)!;
  const nodes = config.nodes.map(({ hosts: _, moveAfterMs = replaceAfterMs, ...spec }) => {
    const node = all.find(({ name }) => name === spec.name)!;
    const args = [
      ...spec.args.filter((arg) => !/^--initial-cluster(-state)?=/.test(arg)),
      `--initial-cluster=${initialCluster(all, { ...node, home }, spares)}`,
      '--initial-cluster-state=existing',
    ];
    return { ...spec, args, ...placesOf(node, spares, moveAfterMs) };
  });
  return { nodes, clientEndpoints: possibleClientUrls(all, spares) };
}
