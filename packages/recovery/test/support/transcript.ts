// Records what an engine tells from a moment on, between the remarks of a story.
import type { World } from './world.js';

export class Transcript {
  readonly #world: World;
  readonly #since: number;
  readonly #lines: string[] = [];
  #seen: number;

  constructor(world: World) {
    this.#world = world;
    this.#since = world.clock.wall();
    this.#seen = world.events.length;
  }

  remark(text: string): void {
    this.#catchUp();
    this.#lines.push(`# ${text}`);
  }

  get text(): string {
    this.#catchUp();
    return `${this.#lines.join('\n')}\n`;
  }

  #catchUp(): void {
    for (const { at, text } of this.#world.events.slice(this.#seen)) this.#lines.push(`${at - this.#since} ms  ${text}`);
    this.#seen = this.#world.events.length;
  }
}
