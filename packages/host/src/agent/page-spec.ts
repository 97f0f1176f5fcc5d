/** A POST of JSON with an `Idempotency-Key`, taken with a 2xx; or a command with the JSON on its input, taken with exit code 0. */
export type PageSpec = ({ readonly webhook: string } | { readonly command: readonly [string, ...string[]] }) & {
  /** It also hears when the incident is resolved. */
  readonly resolved?: true;
};
