// What the exhaustive searches of the three protocols share.
import { searchSize } from '../../../../../tests/support/search-size.js';
import type { Index, NodeId, Protocol } from '../../src/index.js';
import type { RaftState } from '../../src/raft/state.js';
import type { BaseSandbox } from './base-sandbox.js';
import { type Budgets, explore } from './explorer.js';
import { SafetyViolation } from './invariants.js';
import { Sandbox } from './sandbox.js';
import { campaign, lead, n1, n2, n3 } from './three-voters.js';

/** A smaller budget of states makes the search end one step earlier. */
export const STEPS_LESS = searchSize({ short: 1, long: 0 });
export const LIMIT = { timeout: 3_600_000 };

type Log = Pick<RaftState['log'], 'base' | 'last' | 'roundAt'>;

interface Search<M> {
  readonly protocol: Protocol<M>;
  readonly statesMax: number;
  /** The environment variable that overrides `statesMax`, and has each result printed. */
  readonly variable: string;
  /** By default each life of a replica draws other numbers, as it would from a real source. */
  readonly random?: () => number;
  /** It is asked only about messages of rounds that the receiver has not durably left. */
  isSpent(world: Sandbox<M>, from: NodeId, to: NodeId, message: M): boolean;
  check(world: Sandbox<M>): void;
}

/** A replica's state is protected, and only these searches look into it. */
export const stateOf = <State>(world: BaseSandbox, id: NodeId): State => Reflect.get(world.member(id).replica!, 'state');

export function searchOf<M extends { readonly kind: string; readonly round: number }>({
  protocol,
  variable,
  random,
  check,
  ...search
}: Search<M>) {
  const statesMax = Number(process.env[variable] ?? search.statesMax);
  function newWorld(): Sandbox<M> {
    let drawn = 0;
    const draw = random ?? (() => (drawn++ % 1024) / 1024);
    return new Sandbox({ protocol, voters: [n1, n2, n3], random: draw, limits: { messageBytesMax: 0 } });
  }
  /** Two candidates, and a third voter who has heard of neither. */
  function rivals(): Sandbox<M> {
    const world = newWorld();
    for (const id of [n1, n2]) {
      campaign(world, id);
      world.storeAll(id);
    }
    return world;
  }
  /** @param cut links that carry nothing, as `from>to` */
  function run(start: Sandbox<M>, budgets: Partial<Budgets>, campaigners: readonly NodeId[], cut: readonly string[] = []) {
    const isSpent: Search<M>['isSpent'] = (world, from, to, message) => {
      const { round } = world.member(to).hardState;
      if (cut.includes(`${from}>${to}`) || message.kind === 'pre-vote' || message.kind === 'pre-vote-answer') return true;
      if (message.kind === 'outdated') return message.round <= round;
      return message.round < round || search.isSpent(world, from, to, message);
    };
    const explored = explore({ start, budgets, campaigners, campaign, isSpent, check, statesMax });
    if (variable in process.env) console.log(explored);
    return explored;
  }
  /** n1 leads, and has proposed these one by one. */
  function led(...payloads: readonly string[]): Sandbox<M> {
    const world = lead(newWorld());
    for (const payload of payloads) world.propose(n1, [payload]);
    return world;
  }
  return { led, rivals, run };
}

/** Elects it with the promise of one other voter, and leaves all other messages in flight. */
export function elect<M>(world: Sandbox<M>, id: NodeId, voter: NodeId): void {
  campaign(world, id);
  world.storeAll(id);
  deliverNewest(world, id, voter);
  world.deliver(voter, id, world.link(voter, id).length - 1);
}

/** Leader completeness: whoever leads holds all that was decided in rounds before its own. */
export function checkComplete<M>({ invariants }: Sandbox<M>, id: NodeId, { log, round }: { log: Log; round: number }): void {
  for (const { index, round: value } of invariants.decided.values())
    if (invariants.decidedIn.get(index)! < round && log.base.index < index && log.roundAt(index) !== value)
      throw new SafetyViolation(`${id} leads round ${round} without ${index}@${value}`);
}

export function checkLogMatching(logs: readonly Log[]): void {
  for (const left of logs) {
    for (const right of logs) {
      let agreed = false;
      for (let index = Math.min(left.last, right.last); index > 0; index--) {
        const same = left.roundAt(index as Index) === right.roundAt(index as Index);
        if (agreed && !same) throw new SafetyViolation(`two logs agree above ${index} and differ there`);
        agreed ||= same;
      }
    }
  }
}

export function clearLinks<Message>(world: Sandbox<Message>): void {
  for (const link of world.links.values()) link.length = 0;
}

/** The newest message between them arrives, and what it brings is stored. */
export function deliverNewest<Message>(world: Sandbox<Message>, from: NodeId, to: NodeId): void {
  world.deliver(from, to, world.link(from, to).length - 1);
  world.storeAll(to);
}
