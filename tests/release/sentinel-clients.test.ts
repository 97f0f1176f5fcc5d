// The clients in tests/redis-clients follow Reknit's sentinel. This needs Maven, a JDK and Go.
import { cpSync } from 'node:fs';
import { expect, test } from 'vitest';
import { registryEnvironment } from '../support/environment.js';
import { useBench } from '../support/reknit-command.js';
import { PASSWORD, send, underReknit } from '../support/sentinel-site.js';

const JAVA = ['java', '-XX:TieredStopAtLevel=1', '-cp', 'target/dependency/*'];
const CLIENTS = [
  { name: 'lettuce', command: [...JAVA, 'LettuceClient.java'], reads: true },
  { name: 'jedis', command: [...JAVA, 'JedisClient.java'], reads: false },
  { name: 'node-redis', command: [process.execPath, 'node-redis.mjs'], reads: true },
  { name: 'go-redis', command: ['./go-redis'], reads: true },
];

test('Lettuce, Jedis, node-redis and go-redis write, read and hear after switchovers, a stopped old primary and a crash', async () => {
  const programs = useBench();
  programs.environment = registryEnvironment();
  cpSync(new URL('../redis-clients', import.meta.url), programs.directory, { recursive: true });
  for (const build of ['mvn -q dependency:copy-dependencies', 'npm install --ignore-scripts --no-audit', 'go build'])
    expect(await programs.startProgram(...build.split(' ')).ended(), build).toMatchObject({ code: 0 });
  const system = await underReknit();
  await system.settled();
  const running = CLIENTS.map(({ command }) => programs.startProgram(...command, `${system.sentinel}`, PASSWORD));
  const expectServed = async (news) => {
    const primary = await system.primary();
    await send(primary, 'DEL', ...CLIENTS.map(({ name }) => name));
    await send(primary, 'SET', 'news', news);
    const missing = async () => {
      await send(primary, 'PUBLISH', 'news', news);
      const counts = await send(primary, 'MGET', ...CLIENTS.map(({ name }) => name));
      return CLIENTS.flatMap(({ name, reads }, at) => {
        const { output, errors } = running[at];
        const seen = {
          wrote: counts[at] !== null,
          heard: output.includes(`heard ${news}`),
          read: !reads || output.includes(`read ${news}`),
        };
        return Object.values(seen).includes(false) ? [{ name, ...seen, errors: errors.slice(-1000) }] : [];
      });
    };
    await expect.poll(missing, { message: news, interval: 300 }).toEqual([]);
    // A replica passes messages on, so hearing one does not show that a subscriber has moved.
    await expect.poll(() => send(primary, 'PUBLISH', 'news', news), { message: news }).toBe(CLIENTS.length);
    return primary;
  };

  let primary = await expectServed('start');
  for (const round of [1, 2]) {
    const old = primary;
    await system.switchover();
    await system.settled();
    primary = await expectServed(`switchover ${round}`);
    await system.stop(old);
    await expectServed(`stop ${round}`);
    await system.start(old);
    await system.settled();
  }
  await system.kill(primary);
  await expect.poll(system.primary).not.toBe(primary);
  await system.settled();
  await expectServed('crash');
});
