// Changes the hosts of a running fleet in the text of a reknit.yaml, and keeps everything else, including the comments.
import { type Document, isAlias, isMap, isScalar, isSeq, type YAMLMap, YAMLSeq } from 'yaml';
import { parseEditable } from './editable.js';

/** The text must be well-formed. The result lets nodes without data join the cluster that runs. */
export function withChangedHosts(text: string, hosts: Readonly<Record<string, string>>): string {
  const document = parseEditable(text);
  document.setIn(['fleet', 'hosts'], document.createNode(hosts));
  document.setIn(['cluster', 'state'], 'existing');
  return document.toString({ lineWidth: 0 });
}

interface AddedHost {
  readonly name: string;
  readonly address: string;
  /** The new host joins every list that has this one, and gets its ports and its placement. */
  readonly beside?: string | undefined;
}

/** The text must be a valid file of a fleet. What has the host already stays as it is. */
export function withHost(text: string, { name, address, beside }: AddedHost): string {
  const file = new HostLists(text);
  const lacksIt = (names: readonly string[]): boolean => beside !== undefined && names.includes(beside) && !names.includes(name);
  for (const { hosts, ports } of file.portLists()) if (lacksIt(hosts)) ports.add(ports.get(hosts.indexOf(beside!)));
  for (const list of file.lists()) if (lacksIt(file.namesIn(list))) file.open(list).add(file.document.createNode(name));
  const [hosts, placement] = [file.map('fleet', 'hosts')!, file.map('cluster', 'placement')];
  if (lacksIt(keysOf(placement))) placement!.set(name, file.document.toJS().cluster.placement[beside!]);
  if (!keysOf(hosts).includes(name)) hosts.set(name, address);
  return file.toString();
}

/** The text must be a valid file of a fleet. The result is not valid if something runs on no other host. */
export function withoutHost(text: string, name: string): string {
  const file = new HostLists(text);
  for (const { hosts, ports } of file.portLists()) if (hosts.includes(name)) ports.delete(hosts.indexOf(name));
  for (const list of file.lists()) {
    const names = file.namesIn(list);
    if (list.key === 'neverPromote' && names.join() === name) list.owner.delete(list.key);
    else if (names.includes(name)) file.open(list).delete(names.indexOf(name));
  }
  for (const owner of file.components().flatMap((each) => file.mapsAt(each, 'replication')))
    if (file.namesIn({ owner, key: 'adopt' }).includes(name)) owner.delete('adopt');
  for (const map of [file.map('fleet', 'hosts'), file.map('cluster', 'placement')])
    if (map !== undefined) map.items = map.items.filter(({ key }) => textOf(key) !== name);
  return file.toString();
}

/** A field with one name or a list of names. */
interface List {
  readonly owner: YAMLMap;
  readonly key: string;
}

const textOf = (node: unknown): string => (isScalar(node) ? (node.source ?? String(node.value)) : String(node));
const keysOf = (map: YAMLMap | undefined): readonly string[] => map?.items.map(({ key }) => textOf(key)) ?? [];

/** Finds the places that name hosts. An alias leads to its anchor, so what they share is changed once. */
class HostLists {
  readonly document: Document;

  constructor(text: string) {
    this.document = parseEditable(text);
  }

  map(...path: readonly string[]): YAMLMap | undefined {
    return path.reduce<YAMLMap | undefined>((map, key) => map && this.mapsAt(map, key)[0], this.document.contents as YAMLMap);
  }

  mapsAt(owner: YAMLMap, key: string): readonly YAMLMap[] {
    return this.#itemsOf({ owner, key }).filter((each) => isMap(each));
  }

  components(): readonly YAMLMap[] {
    const all = this.map('components');
    return keysOf(all).flatMap((name) => this.mapsAt(all!, name));
  }

  lists(): readonly List[] {
    return this.components().flatMap((component) => [
      ...[component, ...this.mapsAt(component, 'upstreams')].map((owner) => ({ owner, key: 'hosts' })),
      ...this.mapsAt(component, 'replication').map((owner) => ({ owner, key: 'neverPromote' })),
    ]);
  }

  /** Lists the databases that have a port for each host. */
  portLists(): readonly { readonly hosts: readonly string[]; readonly ports: YAMLSeq }[] {
    return this.components().flatMap((owner) => {
      const isDatabase = ['postgres', 'redis'].includes(this.namesIn({ owner, key: 'driver' }).join());
      const ports = this.#resolved(owner.get('ports', true));
      const hosts = owner.has('hosts') ? this.namesIn({ owner, key: 'hosts' }) : keysOf(this.map('fleet', 'hosts'));
      return isDatabase && isSeq(ports) && ports.items.length > 1 ? [{ hosts, ports }] : [];
    });
  }

  namesIn(list: List): readonly string[] {
    return this.#itemsOf(list).map(textOf);
  }

  /** A single name becomes a list. */
  open({ owner, key }: List): YAMLSeq {
    const node = owner.get(key, true);
    const found = this.#resolved(node);
    if (isSeq(found)) return found;
    const list = Object.assign(new YAMLSeq(), { flow: true, items: [node] });
    owner.set(key, list);
    return list;
  }

  /** After a change of hosts, a member without data must join the cluster instead of founding one. */
  toString(): string {
    if (this.map('cluster')?.get('nodes') === 'per-host') this.map('cluster')!.set('state', 'existing');
    return this.document.toString({ lineWidth: 0 });
  }

  #itemsOf({ owner, key }: List): readonly unknown[] {
    const node = this.#resolved(owner.get(key, true));
    return isSeq(node) ? node.items.map((each) => this.#resolved(each)) : node === undefined ? [] : [node];
  }

  #resolved(node: unknown): unknown {
    return isAlias(node) ? node.resolve(this.document) : node;
  }
}
