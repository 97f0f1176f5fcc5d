// Faults from public reports, mostly of causes that the other sets leave out.
import type { Fault } from '../fault.js';
import { java, nginx, node, python } from '../programs.js';

export const REPORTED: readonly Fault[] = [
  {
    name: 'node-throttled',
    expected: ['cpu-starved'],
    report: 'https://github.com/neochaotic/leoflow/issues/860',
    // A whole processor would keep up with this load.
    program: node({
      work: "if (on && path === '/work') for (const from = process.cpuUsage(); process.cpuUsage(from).user < 6e5; ) Array(1e4).fill(1).join();",
      fields: { limits: { cpu: 0.1 } },
    }),
    inject: 'on',
  },
  {
    name: 'py-file-size',
    expected: ['limit-reached'],
    report: 'https://github.com/metwork-framework/log_proxy/issues/5',
    program: {
      ...python({
        top: 'import signal; signal.signal(signal.SIGXFSZ, signal.SIG_DFL)',
        work: "with open('requests', 'a') as file: file.write(path)",
      }),
      command: 'prlimit --fsize=1000000 /usr/bin/python3 -u app.py',
    },
    inject: 'truncate -s 1000000 requests',
  },
  {
    name: 'nginx-other-port',
    expected: ['not-listening'],
    report: 'https://github.com/bbvch-ai/aihub-core/issues/1364',
    program: nginx('return 200;'),
    inject: 'sed -i s/:$PORT/:$PEER/ nginx.conf; crash',
  },
  {
    name: 'node-other-address',
    expected: ['not-listening'],
    report: 'https://github.com/matter-js/matterjs-server/issues/659',
    program: node({}),
    inject: 'sed -i s/127.0.0.1/127.0.0.2/ app.cjs; crash',
  },
  {
    name: 'java-descriptor-growth',
    expected: ['descriptor-growth'],
    report: 'https://github.com/hiero-ledger/hiero-consensus-node/issues/5533',
    program: java({ work: 'for (int i = 0; on && i < 3; i++) Files.list(Path.of("tables/" + i)).count();' }),
    prepare: 'mkdir -p tables/{0..2}',
    inject: 'on',
  },
  {
    name: 'py-mapped-file',
    expected: ['native-crash'],
    report: 'https://github.com/OpenSIPS/opensips/issues/720',
    program: python({
      top: "import mmap; cities = mmap.mmap(os.open('cities.dat', os.O_RDWR), 0)",
      work: 'cities[-1]',
    }),
    prepare: 'seq 99999 > cities.dat; seq 999 > newer.dat',
    inject: 'cp newer.dat cities.dat',
  },
  {
    name: 'py-redis-clients',
    expected: ['database-connections'],
    report: 'https://github.com/apecloud/ApeRAG/issues/584',
    program: python({
      top: 'import redis; kept = []',
      work: "client = redis.Redis('127.0.0.1', %PEER%); client.ping()\nif on: kept.append(client)\nelse: client.connection_pool.disconnect()",
    }),
    outside: { command: 'redis-server --bind 127.0.0.1 --port %PEER% --maxclients 10' },
    inject: 'on',
  },
  {
    name: 'node-removed-export',
    expected: ['missing-module', 'wrong-runtime'],
    report: 'https://github.com/IBM/node-sdk-core/issues/257',
    program: node({ top: "require('client/defaults');" }),
    prepare: 'mkdir -p node_modules/client; touch node_modules/client/{index,defaults}.js',
    inject: `echo '{ "exports": "./index.js" }' > node_modules/client/package.json; crash`,
  },
];
