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
import { BaseScript, type Commands } from './base-script.js';
import { describeEpochs, describeStatus } from './describe-epochs.js';
import { EpochSandbox } from './epoch-sandbox.js';

export function runEpochScript(text: string): string {
  return new EpochScript().run(text);
}

class EpochScript extends BaseScript<EpochSandbox> {
  protected create(words: readonly string[]): EpochSandbox {
    return new EpochSandbox({
      stage: stageOf(1, words),
      wire: 'codec',
      observe: (id, effects) => this.#printTurn(id, describeEpochs(id, effects)),
    });
  }

  protected override commands(world: EpochSandbox): Commands {
    const next = (id: NodeId, words: readonly string[]) => stageOf(world.member(id).replica!.epoch + 1, words);
    return {
      ...super.commands(world),
      join: (id, like) => joinStage(world, id, like),
      prepare: (id, ...words) => world.prepare(id, next(id, words)),
      stop: (id, ...words) => this.printRefusal(id, world.stop(id, next(id, words))),
      unprepared: (id, ...words) => this.printRefusal(id, world.stopUnprepared(id, next(id, words))),
      stored: (id) => world.store(id),
      flush: (id) => world.flush(id),
      compact: (id) => world.compact(id),
      rot: (id, index) => world.member(id).log.whole.rotten.add(Number(index) as Index),
    };
  }

  protected status(world: EpochSandbox, id: NodeId): string {
    return describeStatus(id, world.member(id).replica!.status());
  }

  #printTurn(id: NodeId, lines: readonly string[]): void {
    this.print(...lines);
    const status = this.world?.member(id).replica?.status();
    if (status === undefined) return;
    const role = `${status.role} of epoch ${status.epoch}`;
    const { kind } = status.handOver;
    const text = kind === 'retired' || kind === 'ended' ? 'between epochs' : role;
    if (this.roles.get(id) === text) return;
    if (this.roles.has(id)) this.print(`${id} is now ${kind === 'retired' ? 'retired' : text}`);
    this.roles.set(id, text);
  }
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
