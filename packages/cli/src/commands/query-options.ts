/** The options of every command that queries a cluster. */
export interface QueryOptions {
  readonly endpoints?: string;
  readonly json?: boolean;
}
