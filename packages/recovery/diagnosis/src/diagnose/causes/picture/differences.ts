// Says what differs between a failing service and its healthy time. It does not know the verdict, and blames nothing.
import type { Millis } from '@reknit/base';
import { type Message, type MessageCode, say } from '@reknit/base/codes';
import { describeProcess, describeSpan, isSilent, says } from '../cause-entry.js';
import type { CauseFacts, ThreadWaits } from '../facts.js';
import { hostOf, portOf } from '../log/mentions.js';
import { type Job, type Look, type Misdirection, OTHER_CALLERS, type PictureFacts } from './look.js';
import {
  clientsIn,
  growthOf,
  hasGrown,
  recentValuesOf,
  type SetChange,
  setChangeOf,
  usualAmountOf,
  valueChangeOf,
  valuesOf,
} from './usual.js';

export interface Difference extends Message {
  /** A healthy service shows the like now and then, and no error points to it. */
  readonly isWeak?: boolean;
  readonly quote?: readonly string[];
}

type Comparer = (picture: PictureFacts, facts: CauseFacts) => readonly (Difference | undefined | false)[];

/** The most telling comes first: where a call goes wrong, then what was changed, then what has grown. */
const ORDER: readonly MessageCode[] = [
  'differs.misdirected',
  'differs.address-taken',
  'differs.name',
  'differs.name.hosts-file',
  'differs.name.listed',
  'differs.name.unlisted',
  'differs.listeners',
  'differs.calls-itself',
  'differs.caller',
  'differs.caller.no-past',
  'differs.mount',
  'differs.addresses',
  'differs.resolvers',
  'differs.user',
  'differs.program',
  'differs.descriptor-limit',
  'differs.variables.gone',
  'differs.unanswered',
  'differs.peer',
  'differs.listeners.gone',
  'differs.processes.fewer',
  'differs.threads.stuck',
  'differs.variables.changed',
  'differs.command',
  'differs.variables.added',
  'differs.files',
  'differs.processes.more',
  'differs.calls.more',
  'differs.memory',
  'differs.descriptors',
  'differs.threads',
  'differs.cpu',
  'differs.program.replaced',
  'differs.output',
  'differs.calls.none',
  'differs.outside',
  'differs.outside.named',
  'differs.boot',
];

/** A code of a newer agent comes last. */
export const rankOfDifference = ({ code }: { readonly code?: string | undefined }): number =>
  ORDER.includes(code as MessageCode) ? ORDER.indexOf(code as MessageCode) : ORDER.length;

const LISTED_MAX = 3;
/** A process may take this long to open its sockets and to start its workers. */
const START_MS: Millis = 10_000;
/** Fewer connections or processes than this come and go all the time. */
const CROWD_MIN = 8;
const RUNS_MIN = 5;
const MEMORY_BYTES_MIN: number = 256 * 2 ** 20;
/** The kernel picks a port from here on for a listener that asks for any. */
const RANDOM_PORT_MIN = 32_768;
const PASSING_PROCESS = /^(?:(?:ba|da)?sh|sleep|)$/;
const OF_NETWORK = /connect|resol|lookup|addrinfo|name or service|certificate|\btls\b|ssl|time(?:d )?out|unreachable|refused/i;

const listed = (items: readonly string[]): readonly string[] =>
  items.length > LISTED_MAX ? [...items.slice(0, LISTED_MAX), '…'] : items;
const isMentioned = (text: string, { errors }: CauseFacts): boolean =>
  errors.some(({ lines }) => lines.some((line) => line.includes(text)));
const hasNetworkError = ({ errors }: CauseFacts): boolean => errors.some((error) => says(error, OF_NETWORK));
const hasStarted = ({ at, state, startedAt = 0 }: CauseFacts): boolean => state !== 'starting' || at - startedAt >= START_MS;
const weakIf = (isWeak: boolean, message: Message): Difference => (isWeak ? { ...message, isWeak } : message);
const keysOf = (record: object | undefined): readonly string[] | undefined => record && Object.keys(record);
const countIn = (counts: Look['calls'], key: string): number | undefined =>
  counts && (Object.hasOwn(counts, key) ? counts[key] : 0);

function describeMisdirection({ asked, server, listeners, taker }: Misdirection): Message {
  return taker === undefined
    ? say('differs.misdirected', { asked, server, listeners: listed(listeners) })
    : say('differs.address-taken', { asked, server, taker: describeProcess(taker) });
}

/** The other port that Reknit gives a program at a deploy is no change. */
export function movedListenersIn(picture: PictureFacts): SetChange {
  const { port } = picture.now;
  return setChangeOf(picture, (look) =>
    look.listeners?.map((each) => (port !== undefined && portOf(each) === look.port ? each.replace(/\d+$/, `${port}`) : each)),
  );
}

const listeners: Comparer = (picture, facts) => {
  const { gone, added } = movedListenersIn(picture);
  if (gone.length === 0) return [];
  if (added.length === 0) return [hasStarted(facts) && say('differs.listeners.gone', { usual: listed(gone) })];
  const isRandom = gone.every((one) => portOf(one) >= RANDOM_PORT_MIN && added.every((other) => portOf(one) !== portOf(other)));
  const keepsOthers = (picture.now.listeners?.length ?? 0) > added.length;
  return [weakIf(isRandom && keepsOthers, say('differs.listeners', { now: listed(added), usual: listed(gone) }))];
};

const leadApart = (one: readonly string[], other: readonly string[]): boolean =>
  one.length + other.length > 0 && !one.some((each) => other.includes(each));

/** Returns the declared names that lead to other addresses than they ever did. A name that rotates among many is left out. */
export function movedNamesIn(
  picture: PictureFacts,
): readonly { name: string; now: readonly string[]; usual: readonly string[] }[] {
  return Object.entries(picture.now.names ?? {}).flatMap(([name, now]) => {
    const past = valuesOf(picture, ({ names = {} }) => (Object.hasOwn(names, name) ? names[name] : undefined));
    const moves = past.filter((each, at) => at > 0 && leadApart(each, past[at - 1]!)).length;
    const usual = past.at(-1);
    return usual === undefined || moves > 1 || !leadApart(now, usual) ? [] : { name, now, usual };
  });
}

const names: Comparer = (picture, facts) => {
  const resolvers = setChangeOf(picture, (look) => look.resolvers);
  const [now = [], usual = []] = [picture.now.resolvers, recentValuesOf(picture, (look) => look.resolvers).at(-1)];
  const orNone = (some: readonly string[]): readonly string[] | Message => (some.length > 0 ? listed(some) : say('term.none'));
  return [
    ...movedNamesIn(picture).map(({ name, now, usual }) => {
      if (usual.length === 0) return say('differs.name.listed', { name, now: listed(now) });
      if (now.length === 0) return say('differs.name.unlisted', { name, usual: listed(usual) });
      const code = picture.inHostsFile?.includes(name) ? 'differs.name.hosts-file' : 'differs.name';
      const isWeak = code === 'differs.name' && !hasNetworkError(facts) && !isMentioned(name, facts);
      return weakIf(isWeak, say(code, { name, now: listed(now), usual: listed(usual) }));
    }),
    resolvers.gone.length > 0 &&
      weakIf(!hasNetworkError(facts), say('differs.resolvers', { now: orNone(now), usual: orNone(usual) })),
  ];
};

const calls: Comparer = (picture, facts) => {
  const { gone, added } = setChangeOf(picture, (look) => keysOf(look.calls));
  const isAddress = (peer: string): boolean => /:\d+$/.test(peer);
  const wasEverCalled = (peer: string): boolean => picture.healthy.some((look) => countIn(look.calls, peer));
  const stranger = added.find((one) => isAddress(one) && !wasEverCalled(one) && gone.some((old) => portOf(old) === portOf(one)));
  const replaced = gone.filter((old) => stranger !== undefined && portOf(old) === portOf(stranger));
  const lost = gone.filter(
    (peer) => !replaced.includes(peer) && recentValuesOf(picture, (look) => countIn(look.calls, peer)).every(Boolean),
  );
  const unanswered = facts.peers.find(
    ({ connecting, connections, retransmitting = 0 }) => connecting * retransmitting > 0 && connections === 0,
  );
  const { selfCalls } = picture;
  return [
    selfCalls !== undefined &&
      !picture.healthy.some((look) => countIn(look.calls, facts.subject.replace(/-\d+$/, ''))) &&
      weakIf(picture.healthy.length === 0, say('differs.calls-itself', selfCalls)),
    stranger !== undefined &&
      weakIf(
        !hasNetworkError(facts) && portOf(stranger) === 443,
        say('differs.peer', { now: stranger, usual: listed(replaced) }),
      ),
    unanswered && say('differs.unanswered', { address: unanswered.address, count: unanswered.connecting }),
    lost.length > 0 && hasStarted(facts) && weakIf(true, say('differs.calls.none', { peers: listed(lost) })),
    ...(keysOf(picture.now.calls) ?? []).map((peer) => {
      const growth = growthOf(picture, (look) => countIn(look.calls, peer), CROWD_MIN);
      return growth && say('differs.calls.more', { peer, ...growth });
    }),
  ];
};

export function describeJob({ runs = 1, ageMs = 0, origin, ...process }: Job): Message | string {
  const job =
    runs > 1 ? say('term.runs', { count: runs, name: process.name, age: describeSpan(ageMs) }) : describeProcess(process);
  return origin === undefined ? job : say('term.started-by', { job, origin });
}

const callers: Comparer = (picture, facts) => {
  const local = (picture.callers ?? []).map((caller) => {
    const { component, count: now, runs = 1 } = caller;
    const usual = usualAmountOf(
      picture,
      (look) => look.callers && countIn(look.callers, OTHER_CALLERS)! + (component ? countIn(look.callers, component)! : 0),
    );
    // The runs of a job that pile up may each hold just one connection, beside a pool that has always been there.
    const isPile = runs >= RUNS_MIN && (usual === undefined || now - usual >= RUNS_MIN);
    if (usual === undefined) return isPile && say('differs.caller.no-past', { caller: describeJob(caller), now });
    return (isPile || hasGrown({ now, usual }, CROWD_MIN)) && say('differs.caller', { caller: describeJob(caller), now, usual });
  });
  const isTold = (key: string): boolean =>
    key === OTHER_CALLERS || (picture.callers ?? []).some((each) => each.component === key);
  // Clients pile up in front of a program that waits for a server.
  const isEffect = (facts.waiting?.servers.length ?? 0) > 0;
  const others = (keysOf(picture.now.callers) ?? []).filter((key) => !isTold(key));
  return [
    ...local,
    ...others.map((caller) => {
      const growth = growthOf(picture, (look) => countIn(look.callers, caller), CROWD_MIN);
      return growth && weakIf(isEffect, say('differs.caller', { caller, ...growth }));
    }),
  ];
};

const threadsIn = (waits: ThreadWaits | undefined): number | undefined =>
  waits && Object.values(waits).reduce((sum, count) => sum + count, 0);

const processes: Comparer = (picture, facts) => {
  const { now } = picture;
  const known = recentValuesOf(picture, (look) => keysOf(look.processes));
  const kinds = [...new Set([...(known.at(-1) ?? []), ...(keysOf(now.processes) ?? [])])];
  // A database has a process for each client, and loses those when its clients fail.
  const clientsGone = Math.max(0, (recentValuesOf(picture, clientsIn).at(-1) ?? 0) - (clientsIn(now) ?? 0));
  const counts = kinds.map((name) => {
    const part = (look: Look): number | undefined => countIn(look.processes, name);
    const [count, recent] = [part(now), recentValuesOf(picture, part)];
    const [growth, usual] = [growthOf(picture, part, CROWD_MIN), Math.min(...recent.slice(-2))];
    if (growth !== undefined) return say('differs.processes.more', { name, ...growth });
    const isFewer = count !== undefined && recent.length > 0 && usual > 0 && 2 * count <= usual && usual - count > clientsGone;
    return (
      isFewer && !PASSING_PROCESS.test(name) && hasStarted(facts) && say('differs.processes.fewer', { name, now: count, usual })
    );
  });
  const stuck = growthOf(picture, ({ waits }) => waits && (waits.disk ?? 0), 2);
  const threads = growthOf(picture, ({ waits }) => threadsIn(waits), 50);
  return [...counts, stuck && say('differs.threads.stuck', stuck), threads && say('differs.threads', threads)];
};

/** The kernel adds this to the path of a file that was replaced or removed. */
const DELETED = / \(deleted\)$/;
const withoutVersion = (path: string): string => path.slice(path.lastIndexOf('/') + 1).replace(/[\d.]+/g, '');

const identity: Comparer = (picture) => {
  const { gone, added } = setChangeOf(picture, (look) => look.programs?.map((path) => path.replace(DELETED, '')));
  const successor = added.find((path) => gone.some((old) => withoutVersion(old) === withoutVersion(path)));
  const replaced = setChangeOf(picture, (look) => look.programs).added.find((path) => DELETED.test(path));
  const user = valueChangeOf(picture, (look) => look.uid);
  const limit = valueChangeOf(picture, (look) => look.descriptorLimit);
  const mounts = setChangeOf(picture, (look) => look.mounts).gone;
  return [
    successor !== undefined &&
      say('differs.program', { now: successor, usual: gone.find((old) => withoutVersion(old) === withoutVersion(successor)) }),
    replaced !== undefined && say('differs.program.replaced', { path: replaced.replace(DELETED, '') }),
    user && say('differs.user', user),
    limit !== undefined && limit.now < limit.usual && say('differs.descriptor-limit', limit),
    mounts.length > 0 && say('differs.mount', { mounts: listed(mounts) }),
    valueChangeOf(picture, (look) => look.boot) && say('differs.boot'),
  ];
};

const settings: Comparer = (picture, facts) => {
  const { gone, added } = setChangeOf(picture, (look) => keysOf(look.settings));
  const changed = (keysOf(picture.now.settings) ?? []).filter((key) => valueChangeOf(picture, (look) => look.settings?.[key]));
  // A variable that an error names comes first, because a new image may change dozens.
  const variables = (code: 'gone' | 'changed' | 'added', keys: readonly string[]): Message | false => {
    const all = keys.flatMap((key) => (key.startsWith('$') ? key.slice(1) : []));
    const sorted = all.toSorted((a, b) => Number(isMentioned(b, facts)) - Number(isMentioned(a, facts)));
    return all.length > 0 && say(`differs.variables.${code}`, { names: listed(sorted) });
  };
  // The changes tell an edit with its time, unless it was made while no agent ran.
  const edited = facts.timeline?.changes.flatMap(({ what }) => what) ?? [];
  const files = changed.filter((key) => key.startsWith('/') && !edited.includes(key));
  const addresses = setChangeOf(picture, (look) => look.addresses);
  return [
    variables('gone', gone),
    variables('changed', changed),
    variables('added', added),
    changed.includes('command') && say('differs.command'),
    files.length > 0 && say('differs.files', { files: listed(files) }),
    addresses.gone.length > 0 &&
      addresses.added.length > 0 &&
      say('differs.addresses', { now: listed(addresses.added), usual: listed(addresses.gone) }),
  ];
};

const megabytes = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MB`;

const amounts: Comparer = (picture) => {
  const memory = growthOf(picture, (look) => look.memoryBytes, MEMORY_BYTES_MIN);
  const descriptors = growthOf(picture, (look) => look.descriptors, 100);
  const cpu = growthOf(picture, (look) => look.cpuPercent, 60);
  return [
    memory && say('differs.memory', { now: megabytes(memory.now), usual: megabytes(memory.usual) }),
    descriptors && say('differs.descriptors', descriptors),
    cpu && weakIf(true, say('differs.cpu', cpu)),
  ];
};

/** A program that hangs as a whole writes nothing, which is no news. */
const output: Comparer = ({ missedLine }, facts) => {
  if (missedLine === undefined || facts.state !== 'failing' || facts.isDatabase || facts.isLogUnread) return [];
  const told = say('differs.output', { age: describeSpan(facts.at - missedLine.lastAt) });
  return [{ ...weakIf(isSilent(facts), told), quote: [missedLine.line] }];
};

/** What a program makes of an answer that it did not expect. Anybody may have sent it, so this only decides what is worth telling. */
const OF_ANSWER =
  /json|pars(?:e|ing)|decod|unmarshal|unexpected (?:token|char|end)|invalid character|<(?:!doctype|html)|\bxml|cannot read propert|KeyError|NoneType|undefined (?:index|array key|method)|status|response|fetch|certificate|\btls\b|ssl/i;

/** Reknit cannot examine these servers, so whoever reads the error must at least know that they exist. */
const outside: Comparer = ({ outside: { seen = [], named = [] } = {} }, facts) => {
  const errors = facts.errors.filter(({ source, severity }) => source === 'log' && severity !== 'remark');
  const isKnown = [...seen, ...named].some((address) => isMentioned(hostOf(address), facts) && !address.startsWith('127.'));
  if (errors.length === 0 || isKnown || facts.isProxy) return [];
  const isWeak = !errors.some((error) => says(error, OF_ANSWER));
  return [
    seen.length > 0 && weakIf(isWeak, say('differs.outside', { peers: listed(seen) })),
    named.length > 0 && weakIf(isWeak, say('differs.outside.named', { peers: listed(named) })),
  ];
};

const misdirections: Comparer = (picture) => picture.misdirections?.map(describeMisdirection) ?? [];

const COMPARERS: readonly Comparer[] = [
  misdirections,
  listeners,
  names,
  calls,
  callers,
  processes,
  identity,
  settings,
  amounts,
  output,
  outside,
];

/** Returns one of each kind, the most telling first. They are not redacted yet. */
export function differencesIn(facts: CauseFacts): readonly Difference[] {
  const { picture } = facts;
  if (picture === undefined) return [];
  return COMPARERS.flatMap((compare) => compare(picture, facts))
    .filter((each) => each !== undefined && each !== false)
    .sort((a, b) => Number(a.isWeak ?? false) - Number(b.isWeak ?? false) || rankOfDifference(a) - rankOfDifference(b))
    .filter((each, at, all) => all.findIndex(({ code }) => code === each.code) === at);
}
