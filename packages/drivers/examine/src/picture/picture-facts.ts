// Takes the picture of a failing service again, and looks more closely at what a healthy time is spared: the processes of its
// clients, the calls that miss their server, and the servers outside.
import {
  type Caller,
  type CauseFacts,
  clientsIn,
  type Look,
  nameAt,
  type PictureFacts,
  portOf,
  usualAmountOf,
} from '@reknit/diagnosis/causes';
import { readMounts } from '@reknit/linux';
import { isFront } from '@reknit/proxy';
import { listenerAt } from '../addresses.js';
import { componentOf } from '../calls/service-map.js';
import { readConnections, readUnixClients, readUnixSockets } from '../calls/socket-tables.js';
import { type Descriptor, otherProcess, ownSockets, readSockets, searchDescriptors, type TcpSocket } from '../descriptors.js';
import type { Habits } from '../habits.js';
import { hostsFileEntriesOf } from '../host-names.js';
import type { LogWatch } from '../log-watch.js';
import { jobsAmong } from './jobs.js';
import { type CallScope, failedCallsIn, findMisdirections } from './misdirections.js';
import { machineLook } from './process-look.js';
import { settingsLook, webServersNamedBy } from './settings-look.js';
import { acceptedBy, socketLook } from './socket-look.js';

/** The processes of its clients are searched for only if it has this many more connections than usual. */
const MORE_CLIENTS_MIN = 5;
const ENDS_MAX = 256;
const CALLERS_MAX = 3;

export interface PictureScope extends Omit<CallScope, 'tables'> {
  readonly habits: Habits;
  readonly logs: LogWatch;
  readonly sockets: readonly TcpSocket[];
  readonly processes: Omit<Look, 'at'>;
  readonly pids: readonly number[];
  readonly descriptors: readonly Descriptor[];
  /** Its settings and scripts, unless they were not read in time. */
  readonly files: ReadonlyMap<string, string> | undefined;
  /** Where the supervised instances of all hosts listen. */
  readonly fleetAddresses: readonly string[];
}

type Scope = PictureScope & CallScope;

/** Returns undefined unless it fails, or fails a caller. */
export const onsetOf = ({ state, onset, at, exit, isJob }: CauseFacts): number | undefined =>
  state === 'well' || (isJob && exit?.code === 0) ? undefined : (onset ?? at);

/** Hands over what it has after each step, so that a slow lookup costs only its own part. */
export async function collectPicture(
  facts: CauseFacts,
  given: PictureScope,
  onProgress: (picture: PictureFacts) => void,
): Promise<void> {
  const onset = onsetOf(facts);
  if (onset === undefined) return;
  const { view, habits, descriptors, map, files } = given;
  const tables = { tcp: given.sockets, unix: readUnixSockets(view.owned?.network?.pid ?? 'self') };
  const scope = { ...given, tables };
  const healthy = habits.picture.healthyBefore(onset).map(({ connections: _, ...look }) => look);
  const { memoryBytes, descriptors: open, cpuPercent } = facts.history.at(-1) ?? {};
  const first: Look = {
    ...{ at: facts.at, memoryBytes, descriptors: open, cpuPercent },
    ...scope.processes,
    ...machineLook(view, readMounts()),
    ...socketLook(view, descriptors, tables, map),
  };
  let picture: PictureFacts = {
    healthy,
    now: first,
    selfCalls: selfCallsIn(scope),
    missedLine: given.logs.rhythms.stalled(facts.at),
  };
  const add = (more: Partial<PictureFacts>): void => onProgress((picture = { ...picture, ...more }));
  add({});
  const addSettings = async (): Promise<void> => {
    const now = { ...first, ...(files && (await settingsLook(view, files))) };
    add({ now, inHostsFile: Object.keys(now.names ?? {}).filter((name) => hostsFileEntriesOf(name).length > 0) });
    add({ outside: await outsideServersOf(now, facts, scope) });
  };
  await Promise.all([
    addSettings(),
    findMisdirections(failedCallsIn(facts, habits.configured), scope).then((misdirections) => add({ misdirections })),
    localCallersOf(picture, scope).then((callers) => add({ callers })),
  ]);
}

function selfCallsIn({ tables, descriptors }: Scope): PictureFacts['selfCalls'] {
  const { outgoing, listening } = ownSockets(tables.tcp, descriptors);
  const isOwn = (address: string): boolean => listening.some((each) => each === listenerAt(address, tables.tcp));
  const address = [...new Set(outgoing.map(({ remote }) => remote))].slice(0, ENDS_MAX).find(isOwn);
  return address === undefined ? undefined : { address, count: outgoing.filter(({ remote }) => remote === address).length };
}

async function localCallersOf(picture: PictureFacts, scope: Scope): Promise<readonly Caller[]> {
  const { view, tables, descriptors, pids, map } = scope;
  if ((clientsIn(picture.now) ?? 0) < (usualAmountOf(picture, clientsIn) ?? 0) + MORE_CLIENTS_MIN) return [];
  const { listeners = [] } = picture.now;
  const { network } = view.owned ?? {};
  const served = new Set([
    ...acceptedBy(tables, descriptors).map(({ local }) => local),
    ...(network?.published.map(({ port }) => `127.0.0.1:${port}`) ?? []),
  ]);
  const sockets = network === undefined ? tables.tcp : [...tables.tcp, ...(await readSockets())];
  const overUnix = listeners.some((each) => each.startsWith('/')) ? await readUnixClients() : [];
  const ends = new Set(
    [
      ...sockets.flatMap(({ state, remote, target }) => (state === 'established' && served.has(remote) ? target : [])),
      ...[...overUnix].flatMap(([target, path]) => (listeners.includes(path) ? target : [])),
    ].slice(0, ENDS_MAX),
  );
  // A child inherits the sockets of its parent, so each counts once.
  const found = ends.size === 0 ? [] : await searchDescriptors((target) => ends.delete(target), ends.size);
  // These only pass connections on.
  const passers = [
    process.pid,
    ...pids,
    ...map.services.flatMap((each) => (isFront(each.view.managed.component) ? each.view.pids() : [])),
  ];
  const holders = found
    .map(({ pid }) => pid)
    .filter((pid) => !passers.includes(pid) && otherProcess(pid).name !== 'docker-proxy');
  return jobsAmong(holders)
    .slice(0, CALLERS_MAX)
    .map((job) => {
      const service = map.services.find((each) => each.view.pids().includes(job.pid));
      return { ...job, component: service && componentOf(service) };
    });
}

async function outsideServersOf(
  now: Look,
  { errors }: CauseFacts,
  { view, habits, tables, map, files = new Map(), fleetAddresses }: Scope,
): Promise<NonNullable<PictureFacts['outside']>> {
  if (errors.length === 0) return { seen: [], named: [] };
  // All that the table of a container holds is its doing, even a connection that is over.
  const pid = view.owned?.network?.pid;
  const closed =
    pid === undefined ? [] : (await readConnections(pid)).flatMap(({ isIncoming, remote }) => (isIncoming ? [] : remote));
  const isOutside = (address: string): boolean => {
    if (map.serviceAt(address, view) !== undefined) return false;
    if (!address.startsWith('127.')) return !fleetAddresses.includes(address);
    return listenerAt(address, tables.tcp) !== undefined && !now.listeners?.some((each) => portOf(each) === portOf(address));
  };
  const byName = (address: string): string => {
    const name = nameAt(address, now);
    return name === undefined ? address : `${name}:${portOf(address)}`;
  };
  const named = webServersNamedBy(view, files).filter(isOutside);
  const isWeb = (address: string): boolean => named.includes(address) || [80, 443].includes(portOf(address));
  const seen = [...new Set([...habits.peers, ...closed].filter(isOutside).map(byName))];
  return {
    seen: seen.sort((a, b) => Number(isWeb(b)) - Number(isWeb(a))),
    named: named.filter((address) => !seen.includes(address)),
  };
}
