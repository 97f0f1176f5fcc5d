// The seeded faults and the healing that all random runs share. The order of the draws is fixed: some seeds are kept as tests.
import type { NodeId, ReplicaLimits } from '../../src/index.js';
import type { BaseSandbox } from './base-sandbox.js';

export const TICK_MS = 20;

export const drawLimits = (random: () => number): Partial<ReplicaLimits> => ({
  messageBytesMax: 1 + Math.floor(random() * 60),
  inFlightMax: 1 + Math.floor(random() * 4),
  undecidedBytesMax: 2000,
});

export abstract class FaultRun<World extends BaseSandbox> {
  protected readonly random: () => number;
  protected readonly world: World;
  readonly #cut = new Set<string>();
  readonly #chaos: Readonly<Record<'loss' | 'repeat' | 'reorder' | 'crash' | 'cut', number>>;
  #crashes = 0;
  #installs = 0;
  #proposed = 0;

  constructor(random: () => number, world: World) {
    this.random = random;
    this.world = world;
    const some = (most: number): number => (random() < 0.3 ? 0 : random() * most);
    this.#chaos = { loss: some(0.1), repeat: some(0.1), reorder: some(0.5), crash: some(0.004), cut: some(0.01) };
  }

  protected abstract crash(id: NodeId): void;
  /** @param chance from 0.9 up to 1 */
  protected abstract actRarely(chance: number): void;

  protected get ids(): readonly NodeId[] {
    return [...this.world.members.keys()];
  }

  protected act(): void {
    const chance = this.random();
    const { crash, cut } = this.#chaos;
    if (chance < crash) return this.#crashOne();
    if (chance < crash + cut) return this.#cutOrMend();
    if (chance < 0.6) return this.#deliverOne();
    if (chance < 0.8) return void this.world.store(this.pick(this.ids));
    if (chance < 0.9) return this.#tickOne();
    this.actRarely(chance);
  }

  protected counts() {
    const reads = [...this.world.reads.values()].filter(({ index }) => typeof index === 'number').length;
    return { crashes: this.#crashes, installs: this.#installs, decided: this.world.invariants.decided.size, reads };
  }

  protected installOne(): void {
    const id = this.pick(this.ids);
    if (this.world.member(id).install === undefined) return;
    if (this.random() < 0.2) return this.world.failInstall(id);
    if (this.world.install(id)) this.#installs++;
  }

  protected endFaults(): void {
    const { world, ids } = this;
    this.#cut.clear();
    for (const id of ids) if (world.member(id).replica === undefined) world.startConnected(id, ids);
    for (const left of ids) for (const right of ids) if (left < right) world.connect(left, right);
  }

  protected propose(): void {
    const leaders = this.world.leaders();
    if (leaders.length === 0) return;
    const batch = Array.from({ length: 1 + Math.floor(this.random() * 3) }, () => `p${++this.#proposed}`);
    this.world.propose(this.pick(leaders).id, batch);
  }

  protected ask(): void {
    const id = this.pick(this.ids);
    if (this.world.member(id).replica !== undefined) this.world.read(id);
  }

  protected restartOne(): void {
    const down = this.ids.filter((id) => this.world.member(id).replica === undefined);
    if (down.length > 0) this.world.startConnected(this.pick(down), this.ids);
  }

  protected transfer(): void {
    const leaders = this.world.leaders();
    if (leaders.length > 0) this.world.step(this.pick(leaders).id, { kind: 'transfer', to: this.pick(this.ids) });
  }

  protected calmRound(): void {
    const world = this.world;
    for (const from of this.ids) for (const to of this.ids) while (world.link(from, to).length > 0) world.deliver(from, to);
    for (const id of this.ids) {
      world.storeAll(id);
      if (world.member(id).install !== undefined) world.install(id);
    }
  }

  protected readEverywhere(ids: readonly NodeId[]): void {
    const tokens = ids.map((id) => this.world.read(id));
    for (let round = 0; round < 20; round++) this.calmRound();
    for (const token of tokens) {
      if (typeof this.world.reads.get(token)!.index !== 'number') throw new Error(`read ${token} failed in a healthy group`);
    }
  }

  protected pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.random() * items.length)]!;
  }

  #crashOne(): void {
    const id = this.pick(this.ids);
    this.crash(id);
    this.#crashes++;
    for (const other of this.ids) if (this.random() < 0.8) this.world.lost(other, id);
  }

  #cutOrMend(): void {
    const left = this.pick(this.ids);
    const right = this.pick(this.ids);
    if (left === right) return;
    const key = `${left}>${right}`;
    if (this.#cut.delete(key)) return this.world.connect(left, right);
    this.#cut.add(key);
    if (this.random() < 0.5) this.world.loseLink(left, right);
  }

  #deliverOne(): void {
    const world = this.world;
    const from = this.pick(this.ids);
    const to = this.pick(this.ids);
    const link = world.link(from, to);
    if (link.length === 0) return;
    if (this.#cut.has(`${from}>${to}`) || this.random() < this.#chaos.loss) return void link.shift();
    const at = this.random() < this.#chaos.reorder ? Math.floor(this.random() * link.length) : 0;
    world.deliver(from, to, at, this.random() < this.#chaos.repeat ? 'repeat' : 'move');
  }

  #tickOne(): void {
    const id = this.pick(this.ids);
    this.world.tick(id, this.random() < 0.02 ? 1500 : TICK_MS * (1 + Math.floor(this.random() * 5)));
  }
}
