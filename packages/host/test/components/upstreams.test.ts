import { parseReknitFile } from '@reknit/host/components';
import { expect, test } from 'vitest';

const read = (upstreams: string, more = 'ports: 8001') =>
  parseReknitFile(
    `components:
  web: { driver: process, command: web, upstreams: ${upstreams}, ${more} }
  edge: { driver: process, command: nginx, reload: SIGHUP, config: edge.conf }
  other: { driver: process, command: other }`,
    '/srv',
  );

test('paths and the reload command belong to the directory of the file', () => {
  const reload = { command: ['./reload'], cwd: '/srv', timeoutMs: 30_000 };
  const upstreams = [{ component: 'web', file: '/srv/up', format: 'haproxy', reload, pidFile: '/srv/pid', settleMs: 1000 }];
  expect(read('{ file: up, format: HAProxy, reload: ./reload, pidFile: pid, settle: 1s }')).toMatchObject({
    file: { components: [{ upstreams }, {}, {}] },
  });
});

test.each([
  ['{ file: up, format: nginx }', 'does not say how nginx reloads'],
  ['{ file: up, format: nginx, reload: SIGHUP }', 'a signal goes to the component'],
  ['{ file: up, format: nginx, reload: x, proxy: edge }', 'has both'],
  ['{ file: up, format: nginx, proxy: edge, pidFile: pid }', 'belongs to a reload command'],
  ['{ file: up, format: nginx, proxy: web }', 'the name of another component'],
  ['{ file: up, format: nginx, proxy: other }', 'cannot reload'],
  ['{ file: up, format: nginx, proxy: edge, options: "backup;" }', 'words on one line'],
  ['{ file: up, format: nginx, proxy: edge, hosts: a }', 'has no  fleet:'],
  ['{ file: edge.conf, format: nginx, proxy: edge }', 'config:  of edge'],
  [`{ file: "up-\${port}", format: nginx, proxy: edge }`, 'uses a variable'],
  ['{ file: up, format: prometheus }', 'ends in .json'],
  ['[{ file: a.json, format: prometheus }, { file: a.json, format: prometheus }]', 'a file of its own'],
  ['{ file: a.json, format: prometheus }', 'has no ports', 'instances: 1'],
  ['{ file: a.json, format: prometheus }', 'a job serves no requests', 'ports: 8001, oneShot: true'],
])('%s is refused: %s', (...[upstreams, text, more]: string[]) => {
  const result = read(upstreams!, more);
  expect(result.ok ? [] : result.problems.map((each) => JSON.stringify(each))).toEqual([expect.stringContaining(text!)]);
});
