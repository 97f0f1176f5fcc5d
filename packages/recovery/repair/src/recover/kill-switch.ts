// The kill switch turns the agent into an observer. Setting it needs only the right to create a file, so it works while
// everything else is broken.
//
// "Cannot be read" is a third state. Coordinated actions then stop, as if the switch were set. Reflexes follow the last
// state that could be read, because a full file table must not keep a dead node down.
export type SwitchState = 'present' | 'absent' | 'unreadable';

export interface KillSwitchReader {
  /** The location of the switch, for messages. */
  readonly path: string;
  read(): SwitchState;
}

export interface SwitchReading {
  readonly path: string;
  readonly state: SwitchState;
  /** The last state that could be read. */
  readonly lastKnown: 'present' | 'absent';
}

export class KillSwitch {
  readonly #reader: KillSwitchReader;
  /** The switch counts as set until it has been read once, so that an agent that knows nothing does nothing. */
  #lastKnown: 'present' | 'absent' = 'present';

  constructor(reader: KillSwitchReader) {
    this.#reader = reader;
  }

  read(): SwitchReading {
    const state = this.#reader.read();
    if (state !== 'unreadable') this.#lastKnown = state;
    return { path: this.#reader.path, state, lastKnown: this.#lastKnown };
  }
}
