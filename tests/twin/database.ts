// What the twin test needs to know about a kind of database.

export const PASSWORD = 'password-of-the-twins';

export interface Server {
  readonly port: number;
  readonly data: string;
  /** The directory for its configuration and backups. All instances under Reknit share one. */
  readonly home: string;
}

export type Release = () => Promise<unknown> | unknown;

/** One way in which a server has been used. */
export interface State {
  /** The lines of the server's configuration file. */
  readonly settings?: (home: string) => Readonly<Record<string, string>>;
  /** Mounts a file system at the empty home. */
  readonly mount?: (home: string) => Release;
  /** Changes the files before the first start. */
  readonly arrange?: (server: Server) => Promise<unknown> | unknown;
  /** Runs once, on the running server. */
  readonly prepare?: (server: Server) => Promise<unknown>;
  /** Runs before each operation, and restores what the last one was allowed to lose. */
  readonly renew?: (server: Server) => Promise<unknown>;
  /** Keeps clients at work during an operation. @param ports those of all instances, running or not */
  readonly occupy?: (primary: Server, ports: readonly number[]) => Promise<Release>;
  /** Returns what must be equal on both servers. */
  readonly read?: (server: Server) => Promise<unknown>;
  /** The server takes no writes. Status must name this cause, and so must a switchover, which cannot verify one. */
  readonly refusal?: RegExp;
  /** It may hold an operation up until Reknit has said these words. It is then removed, and a command that has failed is repeated. */
  readonly obstacle?: { readonly named: RegExp; raise(server: Server): Release };
  /** These operations may change it, if Reknit has said these words beforehand. */
  readonly loss?: { readonly in: readonly Operation[]; readonly named: RegExp };
}

export const OPERATIONS = ['adoption', 'restart', 'apply', 'switchover', 'crash', 'restore', 'leave'] as const;
export type Operation = (typeof OPERATIONS)[number];

/** The applied change needs a restart, so it changes the primary too, unless that would lose a state. */
export const CHANGES_OF_PRIMARY: readonly Operation[] = ['apply', 'switchover', 'crash'];

export interface Database<Name extends string = string> {
  readonly states: Readonly<Record<Name, State>>;
  /** Ordinary data, which every run has and changes before each operation. */
  readonly data: State;
  /** Makes a mistake in those data, which a restore has to undo. */
  spoil(server: Server): Promise<unknown>;
  create(server: Server, settings: Readonly<Record<string, string>>): Promise<void>;
  /** Starts it without Reknit. @returns what stops it in order */
  start(server: Server): Promise<Release>;
  /** Starts the stopped primary without Reknit, as the manual says. @returns what stops it in order */
  leave(server: Server): Promise<Release>;
  /** The fields of the component, as the manual tells a user to write them for a server with these settings. */
  declare(settings: Readonly<Record<string, string>>): { readonly driver: string; readonly settings: object };
  /** A setting that needs a restart, and how its value is read. */
  readonly change: { readonly name: string; readonly value: string; read(server: Server): Promise<unknown> };
  pidOf(server: Server): Promise<number>;
}
