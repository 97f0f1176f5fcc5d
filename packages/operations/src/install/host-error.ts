import { OperationError, type OperationErrorCode } from '../common/operation-error.js';

/** A step has failed on one host. */
export class HostError extends OperationError {
  readonly host: string;

  constructor(host: string, reason: string, cure: string, code?: OperationErrorCode) {
    super(`${host}: ${reason}`, cure, code);
    this.host = host;
  }
}
