/** The error for a request that is not carried out. Its message says what is wrong and what helps. */
export class RequestRefused extends Error {
  override readonly name: string = 'RequestRefused';
}
