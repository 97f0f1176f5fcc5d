// Assigns a port to each instance of one component. By default instance i has the i-th port. An instance that is moved
// takes a free one and keeps it across restarts of the agent.

import { subjectsOf } from '@reknit/config';
import type { ProcessComponent } from '@reknit/kinds';
import type { InstanceSlot } from '@reknit/launch';
import { keep, readStateFile } from '@reknit/linux';
import type { Disk } from '@reknit/runtime';
import * as v from 'valibot';

const MOVE = v.object({ port: v.number(), order: v.string() });

interface Move {
  readonly port: number;
  /** The order that caused the move, so that a repeated order does not move it twice. */
  readonly order: string;
}

export class PortAssignments {
  readonly #component: ProcessComponent;
  readonly #disk: Disk;
  readonly #file: string;
  readonly #ports: Map<string, number> = new Map();
  readonly #moves: Map<string, Move>;

  /** @param file remembers the moves */
  constructor(component: ProcessComponent, disk: Disk, file: string) {
    this.#component = component;
    this.#disk = disk;
    this.#file = file;
    this.#moves = movesIn(readStateFile(disk, file, v.record(v.string(), v.unknown())));
    this.#settle();
  }

  of(subject: string): InstanceSlot {
    return { instance: subjectsOf(this.#component).indexOf(subject) + 1, port: this.#ports.get(subject) };
  }

  /** The ports that no instance of this component has. */
  get free(): readonly number[] {
    const taken = new Set(this.#ports.values());
    return this.#component.ports.filter((port) => !taken.has(port));
  }

  wasMovedFor(subject: string, order: string): boolean {
    return this.#moves.get(subject)?.order === order;
  }

  /** The move is not synced to disk. If it is lost, the instance returns to its default port. */
  move(subject: string, move: Move): void {
    this.#ports.set(subject, move.port);
    this.#moves.set(subject, move);
    keep(this.#disk, this.#file, Object.fromEntries(this.#moves));
  }

  /** Applies the recorded moves that the declaration still allows. Other instances get their default port, or else a free one. */
  #settle(): void {
    const subjects = subjectsOf(this.#component);
    for (const subject of subjects) this.#take(subject, this.#moves.get(subject)?.port);
    for (const [at, subject] of subjects.entries()) {
      if (!this.#ports.has(subject)) this.#take(subject, this.#component.ports[at]);
      if (!this.#ports.has(subject)) this.#take(subject, this.free[0]);
    }
  }

  #take(subject: string, port: number | undefined): void {
    if (port !== undefined && this.free.includes(port)) this.#ports.set(subject, port);
  }
}

/** The result is empty if no instance was ever moved or the file has another format. */
const movesIn = (kept: object | undefined): Map<string, Move> =>
  new Map(Object.entries(kept ?? {}).filter((entry): entry is [string, Move] => v.is(MOVE, entry[1])));
