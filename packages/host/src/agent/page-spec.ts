/**
 * A webhook gets a JSON POST with an `Idempotency-Key` and accepts with a 2xx. A command gets the JSON on its input and
 * accepts with exit code 0.
 */
export type PageSpec = ({ readonly webhook: string } | { readonly command: readonly [string, ...string[]] }) & {
  /** It also hears when the incident is resolved. */
  readonly resolved?: true;
};
