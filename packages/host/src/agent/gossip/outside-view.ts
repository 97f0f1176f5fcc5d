// Probes subjects from outside, as any client on the network would, both this agent's and those of other agents. Any
// answer counts as "up", because the subject's own agent judges its health.
//
// A loopback address of another machine is not probed, because here it would lead to a different process.

import { attempt } from '@reknit/base';
import { isLoopback } from '@reknit/config';
import { Detectors, type Instruments, type ProbeSpec } from '@reknit/diagnosis';
import type { Runtime } from '@reknit/runtime';
import type { OutsideProbe, Owned, Views } from './gossip-message.js';

const LOOK_EVERY_MS = 1000;
const LOOK_TIMEOUT_MS = 500;
/** One lost packet must not count as a death. */
const FAILURES = 2;
/** Every status counts as an answer. */
const ANY_STATUS = [{ from: 100, to: 599 }];

export class OutsideView {
  readonly #detectors: Detectors;
  readonly #stamp: () => number;
  readonly #onOneMachine: boolean;
  /** The probe that currently runs for each subject. */
  readonly #watched: Map<string, OutsideProbe> = new Map();

  /** @param address this agent's own address; if it is on the loopback, all agents are on this machine */
  constructor(runtime: Runtime, instruments: Instruments, stamp: () => number, address: string) {
    this.#detectors = new Detectors({ runtime, instruments });
    this.#stamp = stamp;
    this.#onOneMachine = isLoopback(address);
  }

  /** Sets the complete list of subjects. New ones are probed from now on, and missing ones no longer. */
  watch(all: readonly Owned[]): void {
    const visible = all.filter(({ probe }) => this.#onOneMachine || !isLoopback(addressOf(probe)));
    const wanted = new Map(visible.map(({ subject, probe }) => [subject, probe]));
    for (const subject of [...this.#watched.keys()]) if (!wanted.has(subject)) this.#forget(subject);
    for (const [subject, probe] of wanted) this.#look(subject, probe);
  }

  get reports(): Views['reports'] {
    const now = this.#stamp();
    return [...this.#watched.keys()].flatMap((subject) =>
      this.#detectors.signals(subject).flatMap((signal) => {
        if (signal.kind !== 'probe') return [];
        // Between the first failure and the threshold there is no vote, since "up" could contradict the coming "down".
        if (signal.failuresInARow > 0 && !signal.failing) return [];
        return [{ subject, vote: signal.failing ? ('down' as const) : ('up' as const), ageMs: Math.max(0, now - signal.at) }];
      }),
    );
  }

  /** Tells whether "up" comes from the application itself. The kernel accepts connections even for a hung process. */
  hears(subject: string): boolean {
    return this.#watched.get(subject)?.kind === 'http';
  }

  end(): void {
    this.#detectors.end();
  }

  #look(subject: string, probe: OutsideProbe): void {
    if (JSON.stringify(this.#watched.get(subject)) === JSON.stringify(probe)) return;
    this.#watched.set(subject, probe);
    const spec = { kind: 'probe' as const, probe: specOf(probe), everyMs: LOOK_EVERY_MS, timeoutMs: LOOK_TIMEOUT_MS };
    this.#detectors.watch(subject, { specs: [{ ...spec, failures: FAILURES }] });
  }

  #forget(subject: string): void {
    this.#detectors.unwatch(subject);
    this.#watched.delete(subject);
  }
}

function specOf(probe: OutsideProbe): ProbeSpec {
  if (probe.kind === 'tcp') return { ...probe, name: 'from outside' };
  return { ...probe, name: 'from outside', method: 'GET', headers: {}, expectStatus: ANY_STATUS };
}

function addressOf(probe: OutsideProbe): string {
  if (probe.kind === 'tcp') return probe.address;
  const { host = '', port = '' } = attempt(() => new URL(probe.url)) ?? {};
  return port === '' ? `${host}:80` : host;
}
