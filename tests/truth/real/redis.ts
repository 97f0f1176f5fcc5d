// The checker's own client of the Redis instances.
import { setTimeout as sleep } from 'node:timers/promises';
import { directoryOf, findProcesses, killQuietly } from '@reknit/drill/rig';
import { Redis } from 'ioredis';
import { type Data, DECLARED, instancesOf } from '../world.js';
import type { Answer, TruthSite } from './site.js';

const INSTANCES = instancesOf('db');
/** A script that has begun to write may pass `maxmemory`, so that no freed buffer makes room again. */
const FILL = "for i = 1, 24000 do redis.call('rpush', 'filler', string.rep('x', 1000)) end";

export class RedisData {
  readonly #site: TruthSite;
  #hasFirstWrite = false;

  constructor(site: TruthSite) {
    this.#site = site;
  }

  async look(): Promise<{ readonly answers: readonly Answer[]; readonly data: Data }> {
    const found = await this.#onEach(async (redis, instance, at) => {
      const info = await redis.info();
      const isPrimary = info.includes('role:master');
      const writes = isPrimary && (await redis.set(this.#hasFirstWrite ? 'last' : 'first', '').then(Boolean, () => false));
      this.#hasFirstWrite ||= writes;
      const pid = Number(/process_id:(\d+)/.exec(info)![1]);
      return {
        instance,
        host: this.#site.databaseAt(at).host,
        pid,
        isPrimary,
        writes,
        isCopy: (await redis.exists('first')) === 1,
      };
    });
    const primary = found.find(({ isPrimary }) => isPrimary);
    const serves = primary === undefined ? 'nothing' : primary.writes ? 'writes' : 'reads';
    const copies = found.filter(({ isCopy }) => isCopy).map(({ instance }) => instance);
    return { answers: found, data: { serves, primary: primary?.instance, copies } };
  }

  /** Redis overwrites the variable that names its host, so it is known by its directory. */
  kill(hosts: readonly string[] | undefined): void {
    const lost = INSTANCES.filter((_, at) => hosts?.includes(this.#site.databaseAt(at).host) !== false);
    for (const pid of findProcesses((each) => lost.some((name) => directoryOf(each) === this.#site.path('data', name))))
      killQuietly(pid);
  }

  async fill(): Promise<void> {
    await this.#onEach((redis) => redis.eval(FILL, 0));
  }

  /** Only a primary takes the command, and there may be none for a while. */
  async makeRoom(): Promise<void> {
    for (let left = 20; left > 0 && (await this.#onEach((redis) => redis.del('filler'))).length === 0; left--) await sleep(1000);
  }

  /** An instance that refuses, or does not answer, is left out. */
  async #onEach<Result>(ask: (redis: Redis, instance: string, at: number) => Promise<Result>): Promise<Result[]> {
    const asked = INSTANCES.map(async (instance, at) => {
      const { address, port } = this.#site.databaseAt(at);
      const redis = new Redis(port, address, {
        commandTimeout: DECLARED.probe.timeoutMs,
        retryStrategy: () => null,
        enableReadyCheck: false,
      });
      redis.on('error', () => undefined);
      return await ask(redis, instance, at).finally(() => redis.disconnect());
    });
    return (await Promise.allSettled(asked)).flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
  }
}
