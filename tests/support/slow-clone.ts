// A clone of a real PostgreSQL server over a link that its WAL saturates.
import { onTestFinished } from 'vitest';
import { call, eventually, type Instance } from './postgres-servers.js';
import { type SlowLink, slowLinkTo } from './slow-link.js';

export const WAL_SENDER = "pg_stat_replication where application_name = 'pg_basebackup' and state in ('catchup', 'streaming')";

export async function found(primary: Instance): Promise<void> {
  await primary.driver.initialize(call);
  await primary.start();
  await primary.promote();
}

/** Returns once 20 MB of WAL wait for the link. `outcome` is the result of the clone, or its error. */
export async function beginSlowClone(copy: Instance, primary: Instance): Promise<{ link: SlowLink; outcome: Promise<unknown> }> {
  const link = await slowLinkTo(primary.self.port, 3_000_000);
  const agent = new AbortController();
  const outcome = copy.driver
    .resync({ ...primary.self, port: link.port }, await primary.dataset(), 'clone', { ...call, signal: agent.signal })
    .catch((error: unknown) => error);
  onTestFinished(async () => {
    agent.abort();
    await outcome;
  });
  await eventually(() => primary.sql(`select pid from ${WAL_SENDER}`)).toHaveLength(1);
  await primary.sql("select pg_logical_emit_message(true, 'filler', repeat('x', 100000)) from generate_series(1, 200)");
  return { link, outcome };
}
