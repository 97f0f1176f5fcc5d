// This class tracks one process of an agent. After a kill, its code may still be waiting behind a promise, so everything that
// has an effect asks `mayAct` first. The agent dies just before its last effect.

interface Death {
  readonly atEffect: number;
  readonly afterEvent?: RegExp;
}

export class AgentLifetime {
  #alive = true;
  #effects = 0;
  /** The number of the first effect that does not happen, counted from 1. */
  #diesAt: number;
  readonly #death: Death;
  readonly #onEnd: () => void;

  constructor(death: Death, onEnd: () => void) {
    this.#diesAt = death.afterEvent === undefined ? death.atEffect : Number.POSITIVE_INFINITY;
    this.#death = death;
    this.#onEnd = onEnd;
  }

  onEvent(text: string): void {
    const { afterEvent, atEffect } = this.#death;
    if (afterEvent?.test(text)) this.#diesAt = Math.min(this.#diesAt, this.#effects + atEffect);
  }

  get alive(): boolean {
    return this.#alive;
  }

  get effects(): number {
    return this.#effects;
  }

  /** Call it before each effect. It returns false if the effect must not happen. */
  mayAct(): boolean {
    if (this.#alive && ++this.#effects >= this.#diesAt) this.end();
    return this.#alive;
  }

  end(): void {
    if (!this.#alive) return;
    this.#alive = false;
    this.#onEnd();
  }

  /** Wraps a callback so that it is dropped once the agent is dead. */
  hears<Value>(resolve: (value: Value) => void): (value: Value) => void {
    return (value) => {
      if (this.#alive) resolve(value);
    };
  }
}
