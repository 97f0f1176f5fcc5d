// What a probe with a login needs of each kind of database server.
import type { Millis } from '@reknit/base';
import type { Message } from '@reknit/base/codes';
import type { DatabaseActivity } from '@reknit/diagnosis/causes';
import type { TlsOptions } from '@reknit/linux';

export interface Access {
  readonly to: { readonly host: string; readonly port: number } | { readonly path: string };
  readonly user: string;
  readonly password: string | undefined;
  readonly database: string | undefined;
  readonly tls: TlsOptions | undefined;
}

export interface ServerState {
  /** It is set up to follow another server. It is undefined if the user may not see that. */
  readonly isReplica: boolean | undefined;
  /** Why it takes no writes. */
  readonly refusal?: Message | undefined;
  /** That refusal comes from its role or a setting, and not from a lack of something. */
  readonly isReadOnly: boolean;
  /** Why it does not get the changes of its source. */
  readonly interruption?: { readonly reason: Message; readonly isOnRequest: boolean } | undefined;
  /** How far it is behind its source, beyond a delay that it is set up with. */
  readonly lagMs?: Millis | undefined;
  /** How many servers follow it. */
  readonly replicas?: number | undefined;
  /** The statement that grants what the user lacks for the rest. */
  readonly missingGrant?: string | undefined;
  /** The same for Redis, as rules of its ACL. The redaction would take them out of a whole statement. */
  readonly missingRules?: string | undefined;
}

/** None of its statements changes anything in the server. */
export interface LoginSession {
  state(): Promise<ServerState>;
  /** Returns undefined if the user may not see the other sessions. */
  activity(): Promise<DatabaseActivity | undefined>;
  close(): void;
}

export type LoginFailure =
  /** Nothing listens, nothing leads there, or the connection has ended without an answer. */
  | 'refused'
  | 'unreachable'
  | 'closed'
  /** The server says that it is starting or stopping, that it has no connection left, or that it cannot answer for another reason. */
  | 'starting'
  | 'full'
  | 'busy'
  /** The server does not accept the user, the password or the database. */
  | 'denied'
  /** The client has given up in the middle of the handshake, because of the protocol, TLS or the method of the login. */
  | 'incompatible'
  /** The agent has not got as far as a connection. */
  | 'unusable';

/** One for each probe, so it may remember earlier answers. */
export interface LoginClient {
  readonly server: NonNullable<DatabaseActivity['server']>;
  /** The name of its limit on connections. */
  readonly limitSetting: string;
  /** It has no time limit, because a handshake that is cut counts against the host in MySQL. */
  open(access: Access): Promise<LoginSession>;
  /** Returns undefined unless the error is an answer of the server, or its library's word for a closed connection. */
  failureOf(error: unknown): LoginFailure | undefined;
  /** By default an error is told by its message. */
  describe?(error: unknown): string;
}
