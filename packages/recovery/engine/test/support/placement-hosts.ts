// The placement side of several agents, without engines: what each is told to run is a set, so that a test can change what a host
// declares at any moment.

import type { Place } from '@reknit/fleet';
import { type Incident, Journal, type KeptFiles, type StoreClient } from '@reknit/model';
import type { Runtime } from '@reknit/runtime';
import { ControllerElection } from '../../../fleet/src/controller/election.js';
import { Dispatcher } from '../../../fleet/src/placement/dispatcher.js';
import { HostPlacement } from '../../../fleet/src/placement/host-placement.js';
import { decodePlace, type Movable, placeKey } from '../../../fleet/src/placement/place.js';
import type { DataLoss } from '../../../model/src/actions.js';
import { agentStore } from './agent-store.js';
import { type Agent, World } from './world.js';

export interface PlacementHost {
  readonly places: HostPlacement;
  readonly running: Set<string>;
  /** Supervised here, though not movable. */
  readonly pinned: Set<string>;
  readonly told: string[];
  /** The subjects that its fencing watchdog holds. */
  fenced: readonly string[];
  /** As the engine does it: what is removed is stopped first. */
  declare(movables: readonly Movable[]): void;
  lose(): void;
}

export const movable = (subject: string, more: Partial<Movable> = {}): Movable => ({
  subject,
  hosts: ['a', 'b', 'c'],
  moves: 'by itself',
  whenCutOff: 'stop',
  ...more,
});

export class PlacementHosts {
  readonly world: World = new World({ recordsElsewhere: true });
  readonly pages: { readonly incident: Incident; readonly text: string; readonly next: string }[] = [];
  /** What a move from a lost host would lose. */
  loss: DataLoss | undefined;
  /** What every instance keeps on each host. */
  readonly filesOn: Map<string, KeptFiles> = new Map();
  readonly #hosts: Map<string, PlacementHost> = new Map();

  on(host: string): PlacementHost {
    return this.#hosts.get(host)!;
  }

  hostsOf(subject: string): readonly string[] {
    return [...this.#hosts].filter(([, { running }]) => running.has(subject)).map(([host]) => host);
  }

  placeOf(subject: string): Place | undefined {
    return decodePlace(this.world.store.get(`_system/${placeKey(subject)}`)?.value ?? '');
  }

  /** The first one that starts becomes the controller. @param through stands between the agent and the store */
  start(host: string, movables: readonly Movable[], through = (store: StoreClient): StoreClient => store): PlacementHost {
    const { world } = this;
    const agent = { alive: true, name: host };
    const clock = world.clock.whileAlive(agent);
    const store = through(agentStore(world, agent as Agent));
    const [running, pinned, told] = [new Set<string>(), new Set<string>(), [] as string[]];
    const tell = (_subject: string | undefined, text: string): void => void told.push(text);
    const common = { clock, store, observer: host, agentId: host, callTimeoutMs: 900, stamp: clock.wall };
    const random = { next: () => 0.5, bytes: (length: number) => new Uint8Array(length) };
    const journal = Journal.open({ clock, random, disk: world.disk } as Partial<Runtime> as Runtime, `/agent-${host}`);
    const own = (): KeptFiles | undefined => this.filesOn.get(host);
    const files = { of: own, claim: own, abandon: own };
    const places = new HostPlacement(
      { ...common, host, movables, journal, files, ownRestraints: () => [] },
      {
        onHere: (subject) => void running.add(subject),
        onAway: (subject) => void running.delete(subject),
        onHold: (subjects) => {
          self.fenced = subjects;
        },
        roomFor: () => Promise.resolve(undefined),
        supervises: (subject) => pinned.has(subject),
        tell,
      },
    );
    const election = new ControllerElection(
      { ...common, host, subjects: [] },
      { onOutdated: () => undefined, onElected: (epoch) => dispatcher.term.begin(epoch), onDeposed: () => dispatcher.term.end() },
    );
    const dispatcher: Dispatcher = new Dispatcher({
      ...common,
      election,
      tell,
      policyOf: () => undefined,
      answers: () => Promise.resolve(false),
      lossWithout: async () => this.loss,
      objectionTo: () => undefined,
      onWritten: (_incident, text) => void told.push(text),
    });
    // The pager reads the needs twice a second, and pages each once.
    const paged = new Set<string>();
    const review = (): void => {
      for (const { incident, reason, next } of dispatcher.needs().filter((each) => !paged.has(each.incident.id))) {
        paged.add(incident.id);
        this.pages.push({ incident, text: reason.text, next: next! });
      }
      if (agent.alive) this.world.clock.after(500, review);
    };
    review();
    const self: PlacementHost = {
      places,
      running,
      pinned,
      told,
      fenced: [],
      declare: (next) => {
        for (const subject of running) if (!next.some((each) => each.subject === subject)) running.delete(subject);
        places.declare(next);
      },
      lose: () => {
        agent.alive = false;
        running.clear();
      },
    };
    this.#hosts.set(host, self);
    places.begin();
    election.begin();
    return self;
  }
}

/** By host: what it declares. */
export async function placementHosts(files: Readonly<Record<string, readonly Movable[]>>): Promise<PlacementHosts> {
  const all = new PlacementHosts();
  for (const [host, movables] of Object.entries(files)) all.start(host, movables);
  await all.world.clock.advance(3000);
  return all;
}
