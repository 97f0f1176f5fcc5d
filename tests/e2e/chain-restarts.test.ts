// Debian's nginx in front of an application that fails while it passes its own probe, or has none. nginx is never restarted.
import { chmodSync, mkdirSync, readdirSync, utimesSync } from 'node:fs';
import { expect, type TestContext, test } from 'vitest';
import { freePorts } from '../support/ports.js';
import { COMMAND_PACE, Workbench } from '../support/reknit-command.js';

const PATIENT = { timeout: 90_000, interval: 500 };
const SLOW = { timeout: 240_000 };

/** A request for `/break/HOW` makes this process fail every page, until it is restarted. */
const APP = `let fault;
require('http').createServer(({ url, socket }, response) => {
  if (url.startsWith('/break/')) fault = url.slice(7);
  else if (url !== '/health' && fault === 'drop') return socket.destroy();
  else if (url !== '/health' && fault === 'status') response.statusCode = 500;
  response.end();
}).listen(process.env.PORT, '127.0.0.1');`;

async function behindNginx({ onTestFinished }: TestContext, prepare: (bench: Workbench, port: number) => [string, object]) {
  const bench = new Workbench();
  onTestFinished(() => bench.close());
  const [port, appPort] = (await freePorts(2)) as [number, number];
  chmodSync(bench.directory, 0o755);
  mkdirSync(bench.path('var'));
  const [location, app] = prepare(bench, appPort);
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path var/${kind};`);
  bench.write(
    'nginx.conf',
    `daemon off; user www-data; pid var/nginx.pid; error_log stderr; events {}
http { access_log var/access.log; ${temporary.join(' ')} server { listen 127.0.0.1:${port}; location / { ${location} } } }`,
  );
  const web = {
    command: `/usr/sbin/nginx -p ${bench.directory} -e stderr -c nginx.conf`,
    ports: port,
    detect: [{ http: `http://127.0.0.1:${port}/` }],
  };
  bench.write('reknit.yaml', {
    pages: [{ command: ['sh', '-c', '{ cat; echo; } >> "$0"', bench.path('pages')] }],
    components: { app, web },
  });
  const running = await bench.begin();
  // The agent learns where the application listens while that is well.
  await expect.poll(() => bench.lines('var/access.log').filter((line) => / 200 /.test(line)).length, PATIENT).toBeGreaterThan(8);
  const pidOf = async (name: string): Promise<number> =>
    JSON.parse((await bench.command('status', '--json')).output).instances.find((each) => each.name === name).pid;
  const nginx = await pidOf('web-1');
  const status = async (): Promise<number> => (await fetch(`http://127.0.0.1:${port}/`)).status;
  return {
    bench,
    running,
    status,
    breakApp: (how: string) => fetch(`http://127.0.0.1:${appPort}/break/${how}`),
    async expectCure() {
      await running.said(/resolved +app-1/);
      await running.said(/resolved +web-1/);
      expect([await status(), await pidOf('web-1')]).toEqual([200, nginx]);
    },
  };
}

function nodeApp(bench: Workbench, port: number): [string, object] {
  bench.write('app.cjs', APP);
  const detect = [{ http: `http://127.0.0.1:${port}/health` }];
  return [`proxy_pass http://127.0.0.1:${port};`, { command: [process.execPath, bench.path('app.cjs')], ports: port, detect }];
}

function phpApp(bench: Workbench): [string, object] {
  const socket = bench.path('var/php.sock');
  bench.write('index.php', "<?php require 'lib.php'; require file_get_contents(__DIR__ . '/route.txt');");
  bench.write('lib.php', '<?php function price() { return 1; }');
  bench.write('first.php', '<?php echo price();');
  bench.write('route.txt', 'first.php');
  // PHP does not cache a file that has just been written.
  utimesSync(bench.path('lib.php'), 1e9, 1e9);
  bench.write(
    'fpm.conf',
    `[global]\nerror_log = ${bench.path('var/fpm.log')}\n[www]\nuser = www-data\nlisten = ${socket}\nlisten.owner = www-data
pm = static\npm.max_children = 2\nphp_admin_value[opcache.validate_timestamps] = 0\n`,
  );
  const fpm = readdirSync('/usr/sbin').find((name) => name.startsWith('php-fpm'));
  return [
    `include /etc/nginx/fastcgi_params; fastcgi_param SCRIPT_FILENAME ${bench.path('index.php')}; fastcgi_pass unix:${socket};`,
    { command: `/usr/sbin/${fpm} -F -y ${bench.path('fpm.conf')}` },
  ];
}

test.concurrent('an application that the errors of nginx name gets the trial restart', SLOW, async (context) => {
  const { breakApp, status, expectCure } = await behindNginx(context, nodeApp);
  await breakApp('drop');
  expect(await status()).toBe(502);
  await expectCure();
});

test.concurrent('PHP is blamed and restarted for an error that only nginx logs', SLOW, async (context) => {
  const { bench, status, expectCure } = await behindNginx(context, phpApp);
  bench.write('lib.php', '<?php function price() { return 1; } function rebate() { return 0; }');
  bench.write('second.php', '<?php echo price() - rebate();');
  bench.write('route.txt', 'second.php');
  expect(await status()).toBe(500);
  await expectCure();
  const { tracedCause } = bench.incidents().find(({ subject }) => subject === 'web-1')!;
  expect(tracedCause).toMatchObject({ blamed: { name: 'app' }, nextStep: expect.not.stringContaining('restart web') });
});

test.concurrent('the restart of an application whose errors nobody logs is offered in the page', SLOW, async (context) => {
  const { bench, breakApp, status, expectCure } = await behindNginx(context, nodeApp);
  await breakApp('status');
  await expect.poll(() => bench.lines('pages').join(), PATIENT).toContain('a restart of app-1 is offered');
  const offer = async () => /reknit (approve \S+ --plan \w+)/.exec((await bench.command('why', 'app-1')).output)?.[1];
  await expect.poll(offer, { ...PATIENT, ...COMMAND_PACE }).toBeDefined();
  expect([await status(), bench.lines('pages').length]).toEqual([500, 1]);
  expect(await bench.command(...(await offer())!.split(' '))).toMatchObject({ code: 0 });
  await expectCure();
});
