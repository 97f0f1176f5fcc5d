// A replica cannot start because an entry in its log is damaged. A running replica carries on and fetches such an entry from
// others, but a starting one does not yet know whether its epoch has ended.
import type { Index } from './types.js';

export class UnreadableLogError extends Error {
  override readonly name: string = 'UnreadableLogError';
  readonly index: Index;

  constructor(index: Index) {
    super(`entry ${index} of the log cannot be read`);
    this.index = index;
  }
}
