// Lets a release deploy values that did not arrive as they were typed, and that later versions refuse in a new deployment.
import { writeFileSync } from 'node:fs';
import { Deployment, eventually, execute, PORTS } from './deployment.ts';

const deployment = new Deployment(process.argv[2]!, process.argv[3]!);

const FILE = `components:
  cache:
    driver: redis
    ports: ${PORTS.cache}
    verify: [{ soak: 100ms }]
    data: ~/cache
    backup: ann@nas.invalid:/cache
    log: $HOME/cache.log
    settings: { unixsocketperm: 0770 }
    env:
      REDIS_PASSWORD: !k7Qw2
`;

await deployment.report(async () => {
  writeFileSync('reknit.yaml', FILE);
  await deployment.up();
  await eventually(() => execute('redis-cli', '-e', '-p', `${PORTS.cache}`, 'set', 'kept', 'yes'));
  await deployment.down();
  return { kept: 'yes' };
});
