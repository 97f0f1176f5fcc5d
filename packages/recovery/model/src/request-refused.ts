import { type Said, said, textOf, type Wording } from '@reknit/base/codes';

/** The error for a request that is not carried out. Its message says what is wrong and what helps. */
export class RequestRefused extends Error {
  override readonly name: string = 'RequestRefused';
  /** The message with its code. */
  readonly detail: Said;

  constructor(message: Wording = '', options?: ErrorOptions) {
    super(textOf(message), options);
    this.detail = said(message);
  }
}
