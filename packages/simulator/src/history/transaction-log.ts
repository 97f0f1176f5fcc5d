// This log holds what clients saw of transactions over several keys, for `checkTransactions`. Times are event numbers.

export interface SeenKey {
  readonly key: string;
  /** It is empty if the key was absent. */
  readonly value: string;
  /** It is 0 if the key was absent. */
  readonly modRevision: number;
}

export interface TransactionOperation {
  readonly client: number;
  /** The intended writes, with unique values. The list is empty for a read-only transaction. */
  readonly writes: readonly { readonly key: string; readonly value: string }[];
  readonly invokeEvent: number;
  returnEvent: number | undefined;
  /** It is undefined if nobody knows whether the transaction took effect. */
  outcome: TransactionOutcome | undefined;
}

export interface TransactionOutcome {
  readonly wrote: boolean;
  /** The store's revision at which the transaction took effect. */
  readonly revision: number;
  /** The keys as they were before the transaction's own writes. */
  readonly seen: readonly SeenKey[];
}

export class TransactionLog {
  readonly operations: TransactionOperation[] = [];
  #events = 0;

  begin(client: number, writes: TransactionOperation['writes']): TransactionOperation {
    const operation = { client, writes, invokeEvent: this.#events++, returnEvent: undefined, outcome: undefined };
    this.operations.push(operation);
    return operation;
  }

  finish(operation: TransactionOperation, outcome: TransactionOutcome | undefined): void {
    operation.returnEvent = this.#events++;
    operation.outcome = outcome;
  }
}
