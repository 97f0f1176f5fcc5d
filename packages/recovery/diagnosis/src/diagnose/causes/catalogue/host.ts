// Causes around the program: its host's clock and memory, the network, and the load that its clients bring.
import type { Millis } from '@reknit/base';
import { type Message, say } from '@reknit/base/codes';
import type { CauseEvidence } from '@reknit/model';
import { formatBytes } from '@reknit/model';
import {
  anyOf,
  blameProcess,
  type CauseEntry,
  describeProcess,
  describeSpan,
  isNearLimit,
  isSilent,
  system,
} from '../cause-entry.js';
import type { CauseFacts } from '../facts.js';
import { isWaiting, stalledServer } from '../waiting.js';

/** Tokens and signatures usually allow for less than this. */
const SKEW_MS_MIN: Millis = 5000;
/** A server that keeps up has fewer connections in its queue, and the probes of a hung one do not add up to a crowd. */
export const QUEUE_MIN = 8;
export const CROWD_MIN = 32;
const PRESSURE_PERCENT_MIN = 10;

export const isSkewed = (offsetMs = 0): boolean => Math.abs(offsetMs) >= SKEW_MS_MIN;
export const describeOffset = (ms: number): Message =>
  say(ms > 0 ? 'term.ahead' : 'term.behind', { span: describeSpan(Math.abs(ms)) });

export function pressureOn(resource: 'cpu' | 'memory' | 'io', { host }: CauseFacts): CauseEvidence | undefined {
  const percent = Math.round(host?.pressure[resource] ?? 0);
  return percent < PRESSURE_PERCENT_MIN ? undefined : system(say('evidence.pressure', { resource, percent }));
}

export const memoryUserIn = ({ host }: CauseFacts): CauseEvidence | undefined =>
  host?.memoryUser &&
  system(say('evidence.memory-user', { holder: describeProcess(host.memoryUser), size: formatBytes(host.memoryUser.amount) }));

export const cpuUserIn = ({ host }: CauseFacts): CauseEvidence | undefined =>
  host?.cpuUser &&
  system(say('evidence.cpu-user', { holder: describeProcess(host.cpuUser), percent: Math.round(100 * host.cpuUser.amount) }));

export const busiestClientIn = ({ clients }: CauseFacts): CauseEvidence | undefined =>
  clients?.busiest && system(say('evidence.busiest-client', clients.busiest));

export const clockSkew: CauseEntry = {
  name: 'clock-skew',
  precedence: 200,
  location: 'host',
  meaning: "A host's clock differs from those of the others, and a token, signature or certificate is rejected for its time.",
  clue: anyOf(
    /expired|not.?yet.?valid|not (?:valid yet|active)|not.?before|skew|in the future|before issued|immature/,
    /\b(?:iat|nbf|clock)\b|time.?stamp.{0,40}(?:old|invalid|outside|range|window)|(?:stale|invalid) time.?stamp/,
  ),
  fromError: (_, { clockOffsetMs = 0 }) =>
    isSkewed(clockOffsetMs)
      ? { summary: say('cause.clock-skew', { offset: describeOffset(clockOffsetMs) }), support: 'observed' }
      : undefined,
  texts: {
    'cause.clock-skew': 'the clock of its host is {offset}',
    'cause.clock-skew.host': 'the clock of host {host} is {offset}',
    'fix.clock-skew': 'check the time service of that host, with  timedatectl',
  },
};

export const memoryPressure: CauseEntry = {
  name: 'memory-pressure',
  precedence: 20,
  location: 'host',
  meaning: "Another process takes the host's memory, so the program is stalled or killed.",
  fromState(facts) {
    const { memory, memoryUser: user } = facts.host ?? {};
    const own = Math.max(0, ...facts.history.map(({ memoryBytes = 0 }) => memoryBytes));
    if (memory === undefined || user === undefined || user.amount < Math.max(2 * own, memory.limit / 4)) return undefined;
    const pressure = pressureOn('memory', facts);
    const suffers = facts.exit?.signal === 'SIGKILL' || (isSilent(facts) && pressure !== undefined);
    if (!suffers || !isNearLimit(memory)) return undefined;
    return {
      summary: say('cause.memory-pressure', { holder: describeProcess(user) }),
      support: 'observed',
      blamed: blameProcess(user),
      evidence: [memoryUserIn(facts), pressure],
    };
  },
  texts: {
    'cause.memory-pressure': 'the host is short of memory, which {holder} takes',
    'fix.memory-pressure': 'find out why that process needs so much memory, and give it a limit or another host',
  },
};

export const overloaded: CauseEntry = {
  name: 'overloaded',
  precedence: 370,
  location: 'process',
  afterChange: 'load',
  meaning: 'The program works, but more connections reach it than it accepts or answers.',
  fromState(facts) {
    const { clients, process } = facts;
    // Clients also pile up before a program that hangs, spins, or waits for another.
    if (!clients?.makesProgress || !isSilent(facts) || stalledServer(facts) !== undefined) return undefined;
    const { queued, connections, hasOverflow } = clients;
    const isFull = hasOverflow && queued > 0;
    const isCrowded = connections + queued >= CROWD_MIN && (queued > 0 || (process?.runnableShare ?? 0) > 0.9);
    // A program may listen long before it accepts, above all on busy processors. The probes of its start then wait in its queue.
    // A short queue also forms while it is starved of CPU, which a late examination may have missed.
    const isUnexamined = facts.isPartial === true && process === undefined;
    const isBackedUp = queued >= QUEUE_MIN && facts.state !== 'starting' && !isUnexamined;
    if (!isCrowded && !isFull && !isBackedUp) return undefined;
    return {
      summary: say(isFull ? 'cause.overloaded.queue' : 'cause.overloaded'),
      support: 'observed',
      evidence: [system(say('evidence.accept-queue', { queued, connections }))],
    };
  },
  texts: {
    'cause.overloaded': 'it is overloaded: more connections arrive than it answers',
    'cause.overloaded.queue': 'its accept queue is full, so the kernel drops new connections',
    'fix.overloaded': 'find out why its clients send so much, and limit them or add workers or instances',
  },
};

export const networkFault: CauseEntry = {
  name: 'network-fault',
  precedence: 340,
  location: 'dependency',
  meaning: 'Packets between the program and another service are lost or rejected.',
  fromState(facts) {
    const { peers, clients, caller } = facts;
    if (!isWaiting(facts)) return undefined;
    const { address, retransmitting: count } =
      peers.find(({ retransmitting = 0, connecting }) => retransmitting > connecting) ?? {};
    if (address !== undefined)
      return {
        summary: say('cause.network-fault', { address }),
        support: 'observed',
        blamed: { kind: 'address', name: address },
        evidence: [system(say('evidence.retransmits', { count }))],
      };
    // A few clients of any public server have a bad connection.
    if (caller === undefined || !clients?.retransmitting || clients.retransmitting < clients.connections / 4) return undefined;
    const evidence = [system(say('evidence.retransmits', { count: clients.retransmitting }))];
    return { summary: say('cause.network-fault.answers'), support: 'observed', evidence };
  },
  texts: {
    'cause.network-fault': 'the network loses its packets to {address}',
    'cause.network-fault.answers': 'the network loses the packets of its answers',
    'cause.network-fault.between': 'the network loses packets between hosts {from} and {to}, although it runs',
    'cause.network-fault.outgoing': 'the packets to {instance} do not leave host {from}',
    'cause.network-fault.rejected': 'the network rejects connections from host {from} to {to}, although it runs',
    'fix.network-fault': 'check the firewall, the routes and the MTU between the two;  ss -ti  shows the retransmissions',
    'fix.network-fault.outgoing': 'check the outgoing firewall rules and the routes of host {from}',
  },
};

/** Only the comparison of several examinations finds it. */
export const instanceDiffers: CauseEntry = {
  name: 'instance-differs',
  precedence: 460,
  location: 'deployment',
  afterChange: 'own',
  meaning:
    'No other cause fits, but the failing instance has another release, other settings or other peers than its healthy siblings.',
  texts: {
    'cause.instance-differs': 'it differs from its healthy siblings in {what}',
    'fix.instance-differs': 'check whether that difference is intended',
  },
};
