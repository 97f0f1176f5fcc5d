// The small language of golden transcripts. A line that begins with '>' is a command; what follows it is what the
// replicas did. Commands (the clock of each member is its own):
//
//   new n1 n2 n3 [learner n4] [inFlightMax=1 …]   voters, learners, limits
//   campaign n1            its election time-out passes
//   tick n1 50             its clock moves on
//   propose n1 x y         a batch; `stop n1` proposes a stop-sign
//   read n2                with the next token
//   stored n1              its oldest store effect becomes durable
//   deliver n1 n2 [count]  the oldest messages between them; `drop n1 n2` loses them all
//   stabilize [without n1] all messages are delivered and everything is stored until nothing moves, n1's disk apart
//   lose-link n1 n2 / connect n1 n2
//   crash n1 / lost n2 n1  its process ends / n2 alone learns that its link to n1 broke
//   suspect n2 n1 / trust n2 n1   n2's failure detector finds n1 silent / hears it again
//   kill n1 / restart n1   kill: crash, and all others learn of it
//   compact n1 3           its log begins after 3 / install n4 / fail-install n4
//   transfer n1 n2
//   join n4 / learners n1 n4 n5   a member that starts as a learner / a decided entry told n1 that these are the learners
//   status
import type { NodeId, Protocol, ReplicaLimits } from '../../src/index.js';
import { BaseScript, type Commands } from './base-script.js';
import { describeEffects, describeReplica } from './describe.js';
import { Sandbox } from './sandbox.js';

export function runScript<Message>(protocol: Protocol<Message>, text: string): string {
  return new Script(protocol).run(text);
}

class Script<Message> extends BaseScript<Sandbox<Message>> {
  readonly #protocol: Protocol<Message>;

  constructor(protocol: Protocol<Message>) {
    super();
    this.#protocol = protocol;
  }

  protected create(args: readonly string[]): Sandbox<Message> {
    const limits = Object.fromEntries(
      args
        .filter((arg) => arg.includes('='))
        .map((arg) => arg.split('='))
        .map(([name, value]) => [name, Number(value)]),
    );
    const names = args.filter((arg) => !arg.includes('='));
    const cut = names.includes('learner') ? names.indexOf('learner') : names.length;
    return new Sandbox({
      protocol: this.#protocol,
      voters: names.slice(0, cut),
      learners: names.slice(cut + 1),
      limits: limits as Partial<ReplicaLimits>,
      wire: 'codec',
      observe: (id, effects) => this.#printTurn(id, describeEffects(id, effects)),
    });
  }

  protected override commands(sandbox: Sandbox<Message>): Commands {
    return {
      ...super.commands(sandbox),
      stop: (id) => this.printRefusal(id, sandbox.propose(id, [''], 'stop-sign')),
      stored: (id) => sandbox.store(id) || this.print(`${id} has nothing under way`),
      crash: (id) => {
        this.roles.delete(id);
        sandbox.crash(id);
      },
      lost: (id, peer) => sandbox.lost(id, peer),
      suspect: (id, peer) => sandbox.step(id, { kind: 'peer-suspected', peer }),
      trust: (id, peer) => sandbox.step(id, { kind: 'peer-trusted', peer }),
      compact: (id, index) => sandbox.compact(id, Number(index)),
      'fail-install': (id) => sandbox.failInstall(id),
      transfer: (id, to) => sandbox.step(id, { kind: 'transfer', to }),
      join: (id) => sandbox.join(id),
      learners: (id, ...learners) => sandbox.learn(id, learners),
    };
  }

  protected status(sandbox: Sandbox<Message>, id: NodeId): string {
    const status = sandbox.member(id).replica!.status();
    const peers = status.progress.map((peer) => `${peer.id}:${peer.state}/${peer.match}/${peer.inFlight}`);
    return [id, describeReplica(status), ...peers].join(' ');
  }

  #printTurn(id: NodeId, lines: readonly string[]): void {
    this.print(...lines);
    const role = this.world?.member(id).replica?.status().role;
    if (role !== undefined && this.roles.get(id) !== role) {
      if (this.roles.has(id) || (role !== 'follower' && role !== 'learner')) this.print(`${id} is now ${role}`);
      this.roles.set(id, role);
    }
  }
}
