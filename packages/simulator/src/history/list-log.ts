// This log holds what clients saw of append-only lists, for `checkLists`. Times are event numbers, as in a history.

export interface ListOperation {
  readonly client: number;
  readonly key: string;
  /** The unique element to append, or undefined for a read. */
  readonly element: string | undefined;
  readonly invokeEvent: number;
  returnEvent: number | undefined;
  /** It is undefined if nobody knows whether the operation took effect. */
  outcome: ListOutcome | undefined;
}

export interface ListOutcome {
  readonly appended: boolean;
  /** The list as it was read, or as the append left it. */
  readonly list: readonly string[];
}

export class ListLog {
  readonly operations: ListOperation[] = [];
  #events = 0;

  begin(client: number, key: string, element: string | undefined): ListOperation {
    const operation = { client, key, element, invokeEvent: this.#events++, returnEvent: undefined, outcome: undefined };
    this.operations.push(operation);
    return operation;
  }

  finish(operation: ListOperation, outcome: ListOutcome | undefined): void {
    operation.returnEvent = this.#events++;
    operation.outcome = outcome;
  }
}
