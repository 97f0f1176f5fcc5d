// The agent's connection to an existing etcd. It is made anew after a refusal and after a change of the settings, so a corrected password,
// a new certificate and other endpoints take effect while the agent runs.
import { messageOf, newestLevel, utf8Encode } from '@reknit/base';
import { means, type Said, saidBy } from '@reknit/base/codes';
import { type Client, type ClientOptions, compare } from '@reknit/client';
import { LEVEL_KEY, StoreError } from '@reknit/model';
import { connectToEtcd, type ExistingEtcd } from './etcd-access.js';
import { mapped } from './store-client.js';

/** Each log-in costs etcd a bcrypt hash, and the agent makes several calls a second. */
const RETRY_AFTER_MS = 2000;
/** All keys of the engine begin with this. */
const RECORDS = { key: 'reknit/', rangeEnd: 'reknit0' };

interface Session {
  readonly client: Client;
  calls: number;
}

/** After a missing permission or a full quota the session goes on, because it still keeps the leases alive. */
const needsOtherFiles = (failure: Said): boolean =>
  failure.text.includes('authentication failed') ||
  means(failure, 'error.tls-authority', 'error.tls-client-certificate', 'error.tls-name', 'error.tls-expired');

export class EtcdConnection {
  readonly #over: Pick<ClientOptions, 'transport'>;
  #etcd: ExistingEtcd;
  #session: Session | undefined;
  #refusal: { readonly cause: unknown; readonly until: number } | undefined;
  #isFounded = false;
  #isClosed = false;

  constructor(etcd: ExistingEtcd, over: Pick<ClientOptions, 'transport'> = {}) {
    this.#over = over;
    this.#etcd = etcd;
  }

  get etcd(): ExistingEtcd {
    return this.#etcd;
  }

  change(etcd: ExistingEtcd): void {
    this.#etcd = etcd;
    this.#refusal = undefined;
    this.#retire();
  }

  close(): void {
    this.#isClosed = true;
    this.#session?.client.close();
  }

  /** Rejects with StoreError, if `call` does. */
  async use<Result>(timeoutMs: number, call: (client: Client) => Promise<Result>): Promise<Result> {
    const session = this.#open();
    session.calls++;
    try {
      if (this.#etcd.mayFound === true && !this.#isFounded) await this.#found(session.client, timeoutMs);
      return await call(session.client);
    } catch (error) {
      if (session === this.#session && needsOtherFiles(saidBy(error))) this.#refuse(error);
      throw error;
    } finally {
      if (--session.calls === 0 && session !== this.#session) session.client.close();
    }
  }

  #open(): Session {
    if (this.#isClosed) throw new StoreError('other', 'the client is closed');
    if (this.#refusal !== undefined && performance.now() < this.#refusal.until)
      throw new StoreError('other', messageOf(this.#refusal.cause), { cause: this.#refusal.cause });
    try {
      this.#session ??= { client: connectToEtcd(this.#etcd, this.#over), calls: 0 };
      return this.#session;
    } catch (cause) {
      this.#refuse(cause);
      throw new StoreError('other', messageOf(cause), { cause });
    }
  }

  #refuse(cause: unknown): void {
    this.#refusal = { cause, until: performance.now() + RETRY_AFTER_MS };
    this.#retire();
  }

  /** Calls that are under way end on the old session. */
  #retire(): void {
    if (this.#session?.calls === 0) this.#session.client.close();
    this.#session = undefined;
  }

  /** It comes before every other call, because the first record of any agent makes the prefix an existing one. */
  async #found(client: Client, timeoutMs: number): Promise<void> {
    const { prefix } = this.#etcd;
    const isEmpty = { ...compare.absent(prefix + RECORDS.key), rangeEnd: utf8Encode(prefix + RECORDS.rangeEnd) };
    const put = { key: prefix + LEVEL_KEY, value: String(newestLevel()) };
    await mapped(client.kv.txn({ compare: [isEmpty], success: [{ put }] }, { timeoutMs }));
    this.#isFounded = true;
  }
}
