// The channels and heartbeats of a running agent, which `reknit apply` changes.

import { isHeartbeat, type PageSpec } from '@reknit/config';
import type { PageChannel } from '@reknit/health';
import type { Runtime, Timer } from '@reknit/runtime';
import { callHeartbeat, channelOf, nameOf } from '../pages.js';
import { startHeartbeat } from './heartbeat.js';
import { findPageProblems } from './values.js';

/** The defaults use the real network. */
interface Outlets {
  readonly channelOf?: typeof channelOf | undefined;
  readonly callHeartbeat?: typeof callHeartbeat | undefined;
}

export class AgentChannels {
  /** The engine reads this list for each page, so it is changed in place. */
  readonly list: PageChannel[] = [];
  readonly #runtime: Pick<Runtime, 'clock' | 'log'>;
  readonly #open: typeof channelOf;
  readonly #beat: typeof callHeartbeat;
  /** The running heartbeats by the JSON of their declaration. */
  readonly #heartbeats: Map<string, Timer> = new Map();
  #specs: readonly PageSpec[] = [];
  #isStarted = false;

  constructor(runtime: Pick<Runtime, 'clock' | 'log'>, specs: readonly PageSpec[], outlets: Outlets = {}) {
    this.#open = outlets.channelOf ?? channelOf;
    this.#beat = outlets.callHeartbeat ?? callHeartbeat;
    this.#runtime = runtime;
    this.declare(specs);
  }

  declare(specs: readonly PageSpec[]): void {
    this.#specs = specs;
    this.list.splice(0, this.list.length, ...specs.flatMap((spec) => (isHeartbeat(spec) ? [] : this.#open(spec))));
    this.#updateHeartbeats();
  }

  /** Starts the heartbeats. Call it last, so that an agent that fails at every start does not report that it runs. */
  start(): void {
    this.#isStarted = true;
    this.#updateHeartbeats();
    void findPageProblems(this.#specs, process.env).then((problems) => {
      for (const problem of problems) this.#runtime.log.log('warn', problem);
    });
  }

  stop(): void {
    this.#isStarted = false;
    this.#updateHeartbeats();
  }

  #updateHeartbeats(): void {
    const specs = this.#isStarted ? this.#specs.filter(isHeartbeat) : [];
    const wanted = new Map(specs.map((spec) => [JSON.stringify(spec), spec]));
    for (const [key, heartbeat] of this.#heartbeats) {
      if (wanted.delete(key)) continue;
      heartbeat.cancel();
      this.#heartbeats.delete(key);
    }
    for (const [key, spec] of wanted) {
      const call = (): Promise<void> => this.#beat(spec);
      this.#heartbeats.set(key, startHeartbeat({ runtime: this.#runtime, name: nameOf(spec), everyMs: spec.everyMs, call }));
    }
  }
}
