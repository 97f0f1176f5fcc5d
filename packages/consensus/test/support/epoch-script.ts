// The small language of golden transcripts of hand-overs. As script.ts; what differs:
//
//   new raft n1 n2 n3          the first epoch
//   join n4 n1                 a new member, a learner of the epoch that n1 is in
//   prepare n1 paxos n1 n2 n4 [preferred n1] [as ID]   the leader begins the pre-flight of the next epoch
//   stop n1 …                  as prepare: proposes its stop-sign
//   unprepared n1 …            as stop, as if all had answered the pre-flight
//   flush n1 / compact n1      its state is durable / and its log begins there
//   install n3                 the snapshot that was offered arrives
//   rot n3 2                   its disk has changed entry 2 since it was written
import { type ConfigurationEpoch, type Epoch, type Index, type NodeId, type ProtocolName, raft } from '../../src/index.js';
import { describeEpochs, describeStatus } from './describe-epochs.js';
import { type EpochMember, EpochSandbox } from './epoch-sandbox.js';
import { ELECTION_TIMEOUT } from './sandbox.js';

const STEPS_MAX = 10_000;

export function runEpochScript(text: string): string {
  const script = new EpochScript();
  for (const line of text.split('\n')) {
    if (line.startsWith('#') || line === '') script.lines.push(line);
    else if (line.startsWith('> ')) script.run(line);
  }
  return `${script.lines.join('\n').trimEnd()}\n`;
}

class EpochScript {
  readonly lines: string[] = [];
  #world: EpochSandbox | undefined;
  readonly #roles = new Map<NodeId, string>();

  run(line: string): void {
    this.lines.push(line);
    const [command = '', ...args] = line.slice(2).split(' ');
    if (command === 'new') this.#new(args);
    else this.#execute(this.#world!, command, args);
  }

  #new([protocol, ...names]: readonly string[]): void {
    this.#world = new EpochSandbox({
      stage: stageOf(1, [protocol!, ...names]),
      wire: 'codec',
      observe: (id, effects) => this.#print(id, describeEpochs(id, effects)),
    });
  }

  #execute(world: EpochSandbox, command: string, args: readonly string[]): void {
    const [first, second] = args as readonly [NodeId, NodeId];
    switch (command) {
      case 'campaign':
        return world.tick(first, 2 * ELECTION_TIMEOUT);
      case 'join':
        return joinStage(world, first, second);
      case 'tick':
        return world.tick(first, Number(second));
      case 'propose':
        return this.#note(first, world.propose(first, args.slice(1)));
      case 'prepare':
        return world.prepare(first, nextStage(world, first, args.slice(1)));
      case 'stop':
        return this.#note(first, world.stop(first, nextStage(world, first, args.slice(1))));
      case 'unprepared':
        return this.#note(first, world.stopUnprepared(first, nextStage(world, first, args.slice(1))));
      case 'read':
        world.read(first);
        return;
      case 'stored':
        world.store(first);
        return;
      case 'deliver':
        for (let left = Number(args[2] ?? 1); left > 0; left--) world.deliver(first, second);
        return;
      case 'drop':
        world.link(first, second).length = 0;
        return;
      case 'stabilize':
        return settleEpochs(world);
      case 'lose-link':
        return world.loseLink(first, second);
      case 'connect':
        return world.connect(first, second);
      case 'kill':
        world.crash(first);
        this.#roles.delete(first);
        for (const other of world.members.keys()) world.lost(other, first);
        return;
      case 'restart':
        world.start(first);
        for (const other of world.members.keys()) if (other !== first) world.connect(first, other);
        return;
      case 'flush':
        return world.flush(first);
      case 'compact':
        return world.compact(first);
      case 'install':
        world.install(first);
        return;
      case 'rot':
        world.member(first).log.whole.rotten.add(Number(second) as Index);
        return;
      case 'status':
        for (const { id, replica } of world.members.values())
          this.lines.push(`  ${replica === undefined ? `${id} is down` : describeStatus(id, replica.status())}`);
        return;
      default:
        throw new Error(`no command ${command}`);
    }
  }

  #print(id: NodeId, lines: readonly string[]): void {
    for (const line of lines) this.lines.push(`  ${line}`);
    const status = this.#world?.member(id).replica?.status();
    if (status === undefined) return;
    const role = `${status.role} of epoch ${status.epoch}`;
    const { kind } = status.handOver;
    const text = kind === 'retired' || kind === 'ended' ? 'between epochs' : role;
    if (this.#roles.get(id) === text) return;
    if (this.#roles.has(id)) this.lines.push(`  ${id} is now ${kind === 'retired' ? 'retired' : text}`);
    this.#roles.set(id, text);
  }

  #note(id: NodeId, outcome: { readonly accepted: boolean; readonly reason?: string } | undefined): void {
    if (outcome?.accepted === false) this.lines.push(`  ${id} refuses: ${outcome.reason}`);
  }
}

/** Settles in a fixed order: all messages by link, then all disks. */
export function settleEpochs(world: EpochSandbox): void {
  const ids = [...world.members.keys()];
  for (let steps = 0; steps < STEPS_MAX; steps++) {
    let moved = false;
    for (const from of ids) for (const to of ids) if (from !== to) moved = world.deliver(from, to) || moved;
    for (const id of ids) moved = world.store(id) || moved;
    if (!moved) return;
  }
  throw new Error(`still moving after ${STEPS_MAX} rounds`);
}

/** Adds a learner to the epoch that `like` is in, and tells all members of that epoch. */
export function joinStage(world: EpochSandbox, id: NodeId, like: NodeId): void {
  const { stage } = world.member(like).log;
  const same = [...world.members.values()].filter(({ log }) => log.stage.epoch === stage.epoch);
  const learners = [...new Set([...same.flatMap(({ log }) => log.stage.learners), id])];
  world.join(id, { ...stage, learners });
  for (const { id: other, replica } of same) if (replica !== undefined) world.learn(other, learners);
}

export function stageOf(epoch: number, [protocol, ...members]: readonly string[]): ConfigurationEpoch {
  const word = members.findIndex((name) => name === 'preferred' || name === 'as');
  const voters = word === -1 ? members : members.slice(0, word);
  return {
    epoch: epoch as Epoch,
    protocol: (protocol ?? raft.name) as ProtocolName,
    voters: voters as NodeId[],
    learners: [],
    plan: wordAfter(members, 'as') ?? `to-${epoch}`,
    preferred: wordAfter(members, 'preferred') as NodeId | undefined,
  };
}

function wordAfter(words: readonly string[], word: string): string | undefined {
  const at = words.indexOf(word);
  return at === -1 ? undefined : words[at + 1];
}

function nextStage(world: EpochSandbox, id: NodeId, args: readonly string[]): ConfigurationEpoch {
  const { replica }: EpochMember = world.member(id);
  return stageOf(replica!.epoch + 1, args);
}
