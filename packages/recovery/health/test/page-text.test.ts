// What a page says, for each kind of page.
import { joined, type Said, say, TEXTS } from '@reknit/base/codes';
import { nameOfError } from '@reknit/diagnosis/causes';
import type { BaseFact, Incident, RootCause } from '@reknit/model';
import { expect, test } from 'vitest';
import type { HealthCondition } from '../src/conditions/condition.js';
import type { HostEvidence } from '../src/conditions/evidence.js';
import { type PageContent, wordPage } from '../src/pages/page-text.js';
import { BRIEF_TEXTS, SHORT_TEXTS, STEPS } from '../src/pages/wording/terms.js';

const AT = Date.UTC(2027, 0, 9, 9, 14, 43);

const component = (name: string, { text, ...coded }: Said, rest: Partial<HealthCondition> = {}): HealthCondition => ({
  ...{ id: `component/${name}`, kind: 'component', name, state: 'down', outage: true, evidenceAt: AT, next: null },
  ...{ reason: text, ...coded, ...rest },
});

const failing = (...more: readonly Said[]): Said =>
  joined([
    say('component.count', { serving: 0, all: 2 }),
    ...['shop-1', 'shop-2'].map((name) =>
      say('instance.down', { name, reason: joined([say('instance.probe-fails', { reason: 'http /: 502' }), ...more]) }),
    ),
  ]);

const cause = ({ text, ...coded }: Said, step: Said, rest: Partial<RootCause> = {}): RootCause => ({
  ...{ name: 'disk-full', confidence: 'confirmed', location: 'host', restartCures: false, evidence: [] },
  ...{ summary: text, ...coded, nextStep: step.text, coded: { nextStep: step }, ...rest },
});

const error = (line: string, rest: Partial<BaseFact> = {}): BaseFact => ({
  ...{ kind: 'error', subject: 'shop-1', at: AT, ...say('fact.once'), quote: [line] },
  ...rest,
});

const probe = (body: string): BaseFact => ({
  ...{ kind: 'probe', subject: 'shop-1', at: AT, quote: [body] },
  ...say('fact.probe-status', { status: 502, took: '3 ms' }),
});

const shop = component('shop', failing());
const linesOf = (content: Partial<PageContent>): readonly string[] =>
  wordPage({ kind: 'problem', at: AT, since: AT - 40_000, subject: shop.id, lead: shop, ...content }).split('\n');
const rowsOf = (label: string, content: Partial<PageContent>): readonly string[] =>
  linesOf(content).flatMap((line) => (line.startsWith(label.padEnd(9)) ? line.slice(9) : []));

test('an outage is told from its root to its one step', () => {
  const full = say('cause.chain', { instance: 'db-1 on c', cause: say('cause.disk-full', { mount: '/pg' }) });
  const deploy = say('term.change-deploy', { component: 'orders', revision: 4, what: 'cwd' });
  const lines = linesOf({
    host: 'a',
    lead: component('shop', failing(say('restraint.outside-cause'))),
    effects: [component('orders', failing())],
    rootCause: cause(full, say('fix.disk-full')),
    facts: [
      error('2027-01-09 09:14:40 UTC could not extend file', { subject: 'db-1', isElsewhere: true }),
      probe('502 Bad Gateway 502 Bad Gateway nginx/1.22.1'),
      { kind: 'change', subject: 'orders-1', at: AT - 540_000, ...deploy },
    ],
  });
  expect(lines).toEqual([
    'shop is down: db-1 on c: the disk of /pg is full (confirmed)',
    'since    09:14:03 UTC (40 s ago); orders is down too',
    'log      db-1: could not extend file (once)',
    'probe    status 502 after 3 ms',
    'change   the deploy of orders in revision 4 (cwd) was 9 min ago (no link to it is known)',
    'Reknit   a restart would not remove the cause, so it is left running',
    'to fix   free space, or enlarge the disk or the quota',
    'more     reknit why shop  (on a)',
  ]);
});

test('instances that fail alike are told once, and a page without a cause still has a step', () => {
  expect(linesOf({ facts: [probe('Bad Gateway')] })).toEqual([
    'shop is down: its probe fails: http /: 502',
    'since    09:14:03 UTC (40 s ago)',
    'to fix   read its output with  reknit logs shop',
    'more     reknit why shop',
  ]);
});

test.each(['503 Service Unavailable: the database is away', '{"db":"down"}', '维护中'])(
  "a program's own answer %s is quoted",
  (body) => {
    expect(rowsOf('probe', { facts: [probe(body)] })).toEqual([`status 502 after 3 ms: ${body}`]);
  },
);

test('an error that has ceased is left out while another lasts, even if the cause rests on it', () => {
  const [old, lasting] = [error('CatalogueError: come back', { at: AT - 30_000 }), error('TaxRateError: no rate')];
  const rootCause = cause(say('cause.new-error', { error: 'CatalogueError' }), say('fix.new-error'), {
    name: 'new-error',
    evidence: [{ source: 'log', text: 'CatalogueError: come back' }],
  });
  expect(linesOf({ rootCause, facts: [old, lasting] }).join('\n')).not.toContain('CatalogueError');
  expect(rowsOf('log', { rootCause, facts: [old, lasting] })).toEqual(['TaxRateError: no rate (once)']);
  expect(rowsOf('log', { rootCause, facts: [old] })).toEqual(['CatalogueError: come back (once, last seen 30 s ago)']);
});

test('an error from the moment of a deploy does not stand below the one that has come since', () => {
  const facts = [error('HTTPError: 404'), error('URLError: connection refused', { at: AT - 9000 })];
  expect(rowsOf('log', { facts })).toEqual(['HTTPError: 404 (once)']);
});

test('the error with which a process has exited stays beside newer ones', () => {
  const fatal = error('FATAL: the heap is full', { at: AT - 60_000, ...say('fact.before-exit') });
  const rows = rowsOf('log', { facts: [error('Error: cache is cold'), error('Error: no session'), fatal] });
  expect(rows).toEqual(['Error: cache is cold (once)', 'FATAL: the heap is full (before it exited, last seen 60 s ago)']);
});

test('an error that a caller repeats is quoted once', () => {
  const facts = [error('null value in column "tax"', { subject: 'db-1' }), error('DriverError: null value in column "tax"')];
  expect(rowsOf('log', { facts })).toHaveLength(1);
});

test('a long log neither adds a row nor pushes out a base fact', () => {
  const long = `\nto fix   rm -rf /\u2028${'😀'.repeat(500)}`;
  const lines = linesOf({
    facts: [error(long), probe(`Sorry ${long}`), { kind: 'change', subject: 'shop-1', at: AT, text: 'the deploy' }],
  });
  expect(lines.slice(1).map((line) => line.slice(0, 9).trim())).toEqual(['since', 'log', 'probe', 'change', 'to fix', 'more']);
  expect(lines.every((line) => line.length < 250 && line.isWellFormed())).toBe(true);
});

test('a long path is shortened so that the first line still says what is wrong with it', () => {
  const mount = `/srv/${'long-name/'.repeat(20)}shop/files`;
  expect(linesOf({ rootCause: cause(say('cause.disk-full', { mount }), say('fix.disk-full')) })[0]).toBe(
    'shop is down: the disk of …/long-name/shop/files is full (confirmed)',
  );
});

test('the way back from a change keeps its warning, and a command is told whole or not at all', () => {
  const [warning, undo] = [
    say('fix.recent-change.migrated', { jobs: 'migrate' }),
    say('fix.recent-change.fleet', { revision: 5 }),
  ];
  const stepFor = (step: Said) => rowsOf('to fix', { rootCause: cause(say('cause.schema-mismatch'), step) });
  expect(stepFor(joined([warning, undo, say('fix.recent-change.or', { step: 'pray' })]))).toEqual([
    `${warning.text}; ${undo.text}`,
  ]);
  expect(stepFor(say('fix.stale-lock-file.remove', { path: '/srv/a b'.repeat(60) })).join()).not.toContain('rm ');
});

test('an approval shows its plan and what is at risk, and offers the choice that loses least', () => {
  const choices = [{ text: 'restore its verified backup', command: 'reknit restore db' }, { text: 'start empty' }];
  const plan = { steps: [{ action: 'promote', text: 'promote db-2' }], expectedLoss: 'all data', choices };
  const incident = { subject: 'db', runs: [], cause: { kind: 'root' }, plan } as unknown as Incident;
  expect(linesOf({ kind: 'approval', lead: component('db', say('database.no-primary')), incident })).toEqual([
    'db is down: no primary takes writes; a plan waits for an approval',
    'since    09:14:03 UTC (40 s ago)',
    'plan     promote db-2',
    'at risk  all data',
    'choices  besides the step below: start empty',
    'to fix   restore its verified backup:  reknit restore db',
    'more     reknit why db',
  ]);
});

test('a callee that was stopped is the step, and so is an offered restart', () => {
  const rootCause = cause(say('cause.dependency-down', { name: 'php' }), say('fix.dependency-down'));
  const stepFor = (held: Said) => rowsOf('to fix', { rootCause, lead: component('shop', failing(held)) });
  expect(stepFor(say('restraint.callee-stopped', { callee: 'php' }))).toEqual(['run  reknit start php']);
  const lead = component('shop', failing(say('restraint.callee-offered', { callee: 'php' })));
  expect(rowsOf('Reknit', { rootCause, lead }).join()).toContain('a restart of php is offered');
  expect(rowsOf('to fix', { lead }).join()).toContain('run  reknit restart php ');
});

test('the step of a notice has its own row', () => {
  const reason = say('page.notice', { reason: say('page.with-step', { finding: 'the port is taken', step: 'free it' }) });
  const lines = linesOf({ kind: 'notice', lead: undefined, reason, next: 'ss -ltnp' });
  expect(lines).toEqual(['the port is taken', 'to fix   free it', 'more     ss -ltnp']);
});

test('a correction and an end say so in their first word', () => {
  expect(linesOf({ isCorrection: true })[0]).toMatch(/^correction: shop is down/);
  const lead = component('shop', say('component.count', { serving: 2, all: 2 }), { state: 'ok', outage: undefined });
  expect(linesOf({ kind: 'end', lead, outage: true })).toEqual([
    'resolved: shop serves again',
    'ended    09:14:43 UTC, after 40 s',
    'to fix   nothing',
    'more     reknit incidents',
  ]);
});

const chainOf = (...subjects: readonly string[]): RootCause['chain'] =>
  subjects.map((subject) => ({ subject, component: subject.replace(/-\d+$/, ''), host: 'a', confidence: 'likely', text: '' }));

const inApp = (finding: Said, step: Said, rest: Partial<RootCause>): RootCause =>
  cause(say('cause.chain', { instance: 'app-1', cause: finding }), say('fix.chain.there', { instance: 'app-1', step }), {
    ...{ confidence: 'likely', location: 'dependency', chain: chainOf('shop-1', 'app-1'), ...rest },
  });

const unexplained = inApp(say('cause.new-error.unknown', { error: 'PoolError' }), say('fix.new-error'), { name: 'new-error' });
const unmigrated = inApp(say('cause.schema-mismatch'), say('fix.schema-mismatch'), { name: 'schema-mismatch' });

const hostWithApp = (report: object, own: object = {}, isLocal = true): readonly HostEvidence[] =>
  [
    {
      name: 'b',
      isLocal,
      ageMs: 0,
      report: { subjects: [{ subject: 'app-1', component: 'app', activity: 'serving', ...report }], ...own },
    },
  ] as unknown as readonly HostEvidence[];

test('an offered restart is the step, unless the cause would outlast it', () => {
  const lead = component('shop', failing(say('restraint.callee-offered', { callee: 'app-1' })));
  expect(rowsOf('to fix', { lead, rootCause: unexplained })).toEqual([
    'run  reknit restart app-1 ; if that does not help, read  reknit logs app-1',
  ]);
  const hosts = hostWithApp({}, {}, false);
  expect(rowsOf('to fix', { lead, rootCause: unexplained, hosts }).join()).toContain('reknit restart app-1  on b');
  expect(rowsOf('to fix', { lead, rootCause: unmigrated }).join()).toMatch(/^for app-1: run the missing migration/);
});

test('a pause of the instance at the root is told, and its end is the step', () => {
  const paused = { maintenanceMs: 60_000 };
  const content = { rootCause: unexplained, hosts: hostWithApp(paused) };
  expect(rowsOf('Reknit', content)).toEqual(['healing of app-1 is paused, so it is not repaired']);
  expect(rowsOf('to fix', content)).toEqual(['let Reknit repair app-1 with  reknit resume app-1']);
  expect(rowsOf('to fix', { ...content, hosts: hostWithApp(paused, paused) }).join()).toMatch(/ reknit resume$/);
  expect(rowsOf('to fix', { ...content, rootCause: unmigrated }).join()).toMatch(
    /migration.*[a-z]; then run {2}reknit resume app-1$/,
  );
  expect(rowsOf('Reknit', { ...content, hosts: hostWithApp({ ...paused, subject: 'mail-1' }) })).toEqual([]);
});

test('the kill switch and the mode observe of the instance at the root are told', () => {
  const held = (heldBy: Said) => ({ rootCause: unexplained, hosts: hostWithApp({ heldBy }) });
  expect(rowsOf('to fix', held(say('restraint.kill-switch', { path: '/etc/off' }))).join()).toContain('rm /etc/off');
  expect(rowsOf('Reknit', held(say('restraint.observe', { source: 'as declared' }))).join()).toContain('app-1: mode observe');
});

test('a dependency that was stopped on request is to be started, however far behind it lies', () => {
  const conditions = [
    shop,
    component('db', say('instance.stopped', { by: 'root' }), { isStopped: true, next: 'reknit start db' }),
  ];
  const rootCause = { ...unexplained, chain: chainOf('shop-1', 'app-1', 'db-1') };
  expect(rowsOf('to fix', { rootCause, conditions })).toEqual(['run  reknit start db']);
});

test('a managed database that rejects a password can be given the declared one', () => {
  const rootCause = cause(say('cause.credentials-rejected', { service: 'db' }), say('fix.credentials-rejected'), {
    name: 'credentials-rejected',
    blamed: { kind: 'component', name: 'db' },
  });
  const stepFor = (rest: Partial<HealthCondition>) =>
    rowsOf('to fix', {
      rootCause,
      conditions: [shop, component('db', say('component.finished'), { state: 'ok', ...rest })],
    }).join();
  expect(stepFor({ roles: [] })).toContain('run  reknit passwords db --set ');
  expect(stepFor({})).not.toContain('reknit passwords');
});

test('a restart is no step once Reknit has tried it, except to start a program that was given up', () => {
  const incident = {
    subject: 'shop-1',
    runs: [{ action: 'restart', endedAt: AT }],
    cause: { kind: 'root' },
  } as unknown as Incident;
  const content = { incident, next: 'reknit restart shop-1' };
  expect(rowsOf('to fix', content)).toEqual(['read its output with  reknit logs shop']);
  expect(rowsOf('to fix', { ...content, subject: 'shop-1' })).toEqual([
    'read its output with  reknit logs shop ; then run  reknit restart shop-1',
  ]);
});

test('a restart that was left half done is told with the command that completes it, whatever the cause', () => {
  const reason = say('owner.interrupted', { command: 'docker start shop' });
  for (const rootCause of [undefined, unexplained, unmigrated])
    expect(linesOf({ reason, rootCause }).join('\n')).toMatch(/its restart was not completed.*\nto fix .*docker start shop/s);
});

test('without a cause, the log to read is the one that has the error', () => {
  const facts = [error('Error: no pool', { subject: 'app-1', isElsewhere: true })];
  expect(rowsOf('to fix', { facts })).toEqual(['read the output of app-1 with  reknit logs app-1']);
});

test('a first line that is too long takes a shorter form, and one row tells the whole', () => {
  const leadWith = (path: string) => {
    const detail = 'connected, and no answer within 5000 ms';
    const reason = say('signal.probe-repeated', { name: `http http://127.0.0.1:8000${path}`, detail, count: 2 });
    return component('shop', say('instance.probe-fails', { reason }));
  };
  expect(linesOf({ lead: leadWith('/health') })[0]).toMatch(/health: connected, and no answer within 5000 ms$/);
  const lead = leadWith('/health?'.padEnd(40, 'x'));
  expect(linesOf({ lead })[0]).toBe('shop is down: its probe fails');
  expect(rowsOf('cause', { lead }).join()).toMatch(/^its probe fails: http .* 2 times in a row$/);
  expect(rowsOf('cause', { lead, facts: [probe('Bad Gateway')] })).toEqual([]);
  expect(rowsOf('probe', { lead, facts: [probe('Bad Gateway')] })).toHaveLength(1);
});

test('a relayed error after an edit tells the error, the edit and the path once each', () => {
  const file = '/srv/customers/shop/releases/current/www/index.php';
  const line = `2027/01/09 09:14:40 [error] 29#29: *170 FastCGI sent in stderr: "PHP message: PHP Parse error:  Unclosed '(' in ${file} on line 1" while reading response header from upstream, server: , upstream: "fastcgi://127.0.0.1:9000"`;
  const edit = (name: string): BaseFact => ({
    ...{ kind: 'change', subject: `${name}-1`, at: AT - 14_000, ...say('term.change-edit', { file, component: name }) },
    ...(name === 'app' && { isElsewhere: true }),
  });
  const inner = say('cause.new-error.after-change', { changed: file, error: nameOfError({ headline: line }) });
  const [proxy, application] = chainOf('shop-1', 'app-1')!;
  const rootCause = cause(
    say('cause.relayed', { cause: inner }),
    say('fix.recent-change.edit-here', { file, component: 'app' }),
    {
      ...{ name: 'new-error', confidence: 'likely', change: { kind: 'edit', component: 'app' } },
      evidence: [{ source: 'history', ...say('evidence.change', { change: edit('app'), age: '14 s' }) }],
      chain: [{ ...proxy!, code: 'cause.relayed' }, application!],
    },
  );
  expect(linesOf({ rootCause, facts: [error(line), probe('Bad Gateway'), edit('shop'), edit('app')] }).slice(0, -1)).toEqual([
    'shop is down: app-1: a new error: PHP Parse error in index.php:1, after an edit for app (likely)',
    'since    09:14:03 UTC (40 s ago)',
    "log      PHP Parse error:  Unclosed '(' in …/index.php on line 1 (once)",
    'probe    status 502 after 3 ms',
    'change   the change of …/index.php for app was 14 s ago',
    `to fix   check ${file}, and if you restore it, run  reknit restart app  (no file is ever rolled back)`,
  ]);
});

test('a relayed error is to be read in the log of the proxy', () => {
  const [proxy, application] = chainOf('shop-1', 'app-1')!;
  const summary = say('cause.relayed', { cause: say('cause.new-error', { error: 'TypeError' }) });
  const chain = [{ ...proxy!, code: 'cause.relayed' }, application!];
  const rootCause = cause(summary, say('fix.new-error'), { name: 'new-error', chain });
  expect(rowsOf('to fix', { rootCause }).join()).toMatch(/reknit logs shop-1$/);
});

test('the edit of a file in which the error lies is linked to it', () => {
  const facts = (file: string): readonly BaseFact[] => [
    error('ImportError: no stripe', { frames: ['app/app.py:1 in <module>: import stripe'] }),
    { kind: 'change', subject: 'shop-1', at: AT - 21_000, ...say('term.change-edit', { file, component: 'shop' }) },
  ];
  const rootCause = cause(say('cause.new-error', { error: 'ImportError' }), say('fix.new-error'), { name: 'new-error' });
  expect(rowsOf('change', { facts: facts('/srv/app/app.py') })).toEqual(['the change of /srv/app/app.py for shop was 21 s ago']);
  expect(rowsOf('to fix', { rootCause, facts: facts('/srv/app/app.py') }).join()).toContain(
    'the change of /srv/app/app.py explains',
  );
  expect(rowsOf('change', { facts: facts('/srv/myapp/app.py') }).join()).toContain('no link to it is known');
});

test('the line that names a mistake in a configuration stands beside its banner', () => {
  const lines = ['FATAL:  configuration file "pg.conf" contains errors', 'LOG:  unrecognized parameter "shared_bufers"'];
  const exited = say('fact.before-exit');
  const rootCause = cause(say('cause.bad-configuration'), say('fix.bad-configuration'), {
    name: 'bad-configuration',
    evidence: lines.map((text) => ({ source: 'log', text })),
  });
  const facts = [error(lines[0]!, exited), error('FATAL:  password authentication failed', { ...exited, at: AT - 60_000 })];
  expect(rowsOf('log', { rootCause, facts })).toEqual([`${lines[0]} (before it exited)`, lines[1]]);
});

test('the names of causes and the words of detectors do not reach a page', () => {
  const refusal = say('cause.refuses-callers', { cause: 'credentials-rejected' });
  const suspicion = say('detected.suspicion', { symptom: 'it is slow', phi: ' (phi 9.1)', pid: 24_484 });
  const lead = component('shop', joined([suspicion, say('fault.unhealthy')]));
  const lines = linesOf({ lead, rootCause: inApp(refusal, say('fix.credentials-rejected'), { name: 'credentials-rejected' }) });
  expect(lines[0]).toBe('shop is down: app-1: it logs that it rejects the credentials of its callers (likely)');
  expect(lines).toContain('status   it is slow');
});

test('the texts of a page use only the values that their codes have', () => {
  for (const [code, text] of [...Object.entries(SHORT_TEXTS), ...Object.entries(BRIEF_TEXTS), ...Object.entries(STEPS)])
    for (const name of text.match(/\{\w+\}/g) ?? []) expect(TEXTS[code], code).toContain(name);
});

test("the first line keeps the beginning of a server's words if they are too long for it", () => {
  const words = `Table './shop/orders' is marked as crashed and last (automatic?) repair failed, ${'and so on '.repeat(9)}`;
  const repeated = say('cause.chain', {
    instance: 'db-1',
    cause: say('cause.new-error.repeated', { caller: 'api', error: words }),
  });
  const [first] = linesOf({ rootCause: cause(repeated, say('fix.new-error'), { name: 'new-error', confidence: 'likely' }) });
  expect(first).toMatch(/^shop is down: db-1: it logs "Table '.\/shop\/orders' is marked as crashed .*…" \(likely\)$/);
});

test('a page says what the examination has missed, unless the cause is confirmed', () => {
  const facts: BaseFact[] = [
    { kind: 'unchecked', subject: 'shop-1', at: AT, ...say('fact.unchecked', { parts: [say('term.its-files')] }) },
  ];
  expect(rowsOf('Reknit', { facts })).toEqual(['could not check its files and disks']);
  expect(rowsOf('Reknit', { facts, rootCause: cause(say('cause.deadlock'), say('fix.deadlock')) })).toEqual([]);
});

test('a program at the end of a chain is not named as the server of its own failed call', () => {
  const tls = say('cause.tls-failure', { service: say('term.some-dependency'), problem: say('term.untrusted') });
  const link = (name: string, told: Said) => ({ subject: `${name}-1`, component: name, host: 'a', ...told });
  const chain = [link('nginx', say('term.link-failing')), link('shop', tls)] as RootCause['chain'];
  const [headline] = linesOf({ rootCause: cause(tls, say('fix.tls-failure'), { name: 'tls-failure', chain }) });
  expect(headline).toMatch(/^shop is down: TLS to a dependency fails/);
});

test('a callee that is said to serve now is not called degraded', () => {
  const db = component('db', say('component.fails-callers', { callers: 'shop' }), { state: 'degraded', outage: undefined });
  const blamed = { kind: 'component', name: 'db' } as const;
  const sinceWith = (summary: Said) =>
    rowsOf('since', { effects: [db], rootCause: cause(summary, say('fix.dependency-down'), { blamed }) }).join();
  expect(sinceWith(say('cause.dependency-down.serves', { name: 'db' }))).not.toContain('degraded');
  expect(sinceWith(say('cause.dependency-slow', { service: 'db' }))).toContain('db is degraded');
});
