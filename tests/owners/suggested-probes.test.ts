// A user follows the probes with a login that `reknit watch --print` suggests, word for word.
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { Machine } from './machine.js';

const SOON = { timeout: 90_000, interval: 2000 };

let machine: Machine;
beforeAll(async () => {
  machine = await Machine.boot({ services: ['postgresql', 'redis-server'] });
}, 600_000);
afterAll(() => machine.stop());

const status = async (): Promise<string> => (await machine.try('reknit status')).stdout;

it('notices with the suggested probes and user that PostgreSQL and Redis take no writes', async () => {
  const file = await machine.run('reknit watch --print | tee seen.yaml');
  const [, statement = ''] = /That probe needs a user: +(.*)/.exec(file) ?? [];
  const sql = `${statement.replace('…', 'sesame')};`;
  await machine.write('/srv/user.sql', sql);
  await machine.run(`su postgres -c 'psql -v ON_ERROR_STOP=1 -f /srv/user.sql'
    mkdir -p /etc/reknit; (umask 077; echo sesame >/etc/reknit/postgresql.password)
    sed -e 's/# detect/detect/' -e '/redis:/s/, password: {[^}]*}//' seen.yaml >reknit.yaml; reknit up -d -f reknit.yaml`);
  await vi.waitFor(() => machine.run('reknit status'), SOON);
  await machine.run(`su postgres -c "psql -c 'alter system set default_transaction_read_only = on' -c 'select pg_reload_conf()'"
    redis-cli config set min-replicas-to-write 1`);
  await vi.waitFor(async () => {
    const text = await status();
    expect(text).toMatch(/postgresql.*(?:read-only|no writes)/);
    expect(text).toMatch(/redis-server.*(?:min-replicas|no writes)/);
  }, SOON);
});
