// Writes real log files, and has them read every five seconds of the test's own clock.
import { appendFileSync, copyFileSync, mkdtempSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import type { Answers, ProgramRole } from '@reknit/diagnosis/causes';
import { readMounts } from '@reknit/linux';
import type { ClientEvidence } from '@reknit/model';
import { describe, expect, onTestFinished, test } from 'vitest';
import { pastRequests } from '../src/access-logs.js';
import { LogWatch } from '../src/log-watch.js';
import { Polls } from '../src/polls.js';
import type { SubjectView } from '../src/subject-view.js';

/** Returns the lines of one second. */
type Output = (second: number) => readonly string[];

class Service {
  readonly directory = mkdtempSync(`${tmpdir()}/reknit-outcomes-`);
  readonly output = `${this.directory}/output.log`;
  readonly access = `${this.directory}/access.log`;
  second = 0;
  /** What its sockets show in each look. As in an agent, that follows the reading of the logs. */
  answers: Answers = { count: 0, isComplete: true };
  evidence: readonly ClientEvidence[] = [];
  /** The first failure of each source, with the second at which it was found. */
  readonly found: Record<string, { second: number; text: string }> = {};
  readonly #logs = new LogWatch();
  readonly #role: ProgramRole;

  constructor(role: ProgramRole) {
    this.#role = role;
    onTestFinished(() => rmSync(this.directory, { recursive: true }));
    for (const file of [this.output, this.access]) writeFileSync(file, '');
    this.#logs.outcomes.followAccessLogs([this.access], readMounts);
  }

  async writes(seconds: number, output: Output, file: string = this.output): Promise<void> {
    if (this.second === 0) await this.#read();
    for (let left = seconds; left > 0; left -= 5) {
      const lines = [0, 1, 2, 3, 4].flatMap(() => output(this.second++));
      appendFileSync(file, lines.map((line) => `${line}\n`).join(''));
      await this.#read();
    }
  }

  get treatments(): readonly string[] {
    return this.evidence.map(({ source, treatment }) => `${source} ${treatment}`);
  }

  async #read(): Promise<void> {
    const now = 1000 * this.second;
    const view = { managed: { instance: { log: {} } }, logFile: this.output } as SubjectView;
    await this.#logs.read(view, () => now, 'sample');
    const scope = { now, pids: () => [], networkPid: undefined, polls: new Polls(), variables: () => [] };
    this.evidence = await this.#logs.outcomes.judge(this.#role, scope);
    this.#logs.outcomes.addAnswers(this.answers, now + 1);
    for (const each of this.evidence)
      if (each.treatment !== 'serves') this.found[each.source] ??= { second: this.second, text: each.reason.text };
  }
}

const request = (status: number, path = '/', clock = '05:00:00'): string =>
  `10.0.0.1 - - [10/Jan/2027:${clock} +0000] "GET ${path} HTTP/1.1" ${status} 5 "-" "curl"`;
const requests =
  (status: number, count = 1): Output =>
  () =>
    Array.from({ length: count }, () => request(status));
const nothing: Output = () => [];

describe('an access log', () => {
  test.each<[string, (service: Service) => string]>([
    ['is left as it is', ({ access }) => access],
    [
      'is renamed and opened again',
      ({ access }) => {
        renameSync(access, `${access}.1`);
        return access;
      },
    ],
    [
      'is renamed and never opened again',
      ({ access }) => {
        renameSync(access, `${access}-20270110`);
        writeFileSync(access, '');
        return `${access}-20270110`;
      },
    ],
    [
      'is copied and truncated',
      ({ access }) => {
        copyFileSync(access, `${access}.1`);
        truncateSync(access);
        return access;
      },
    ],
  ])('that %s shows a failure and its end', async (_, rotate) => {
    const service = new Service('server');
    await service.writes(30, requests(200), service.access);
    const file = rotate(service);
    await service.writes(30, requests(502), file);
    expect(service.found).toEqual({ 'access-log': { second: 50, text: 'its requests fail with status 502' } });
    await service.writes(10, requests(200), file);
    expect(service.treatments).toEqual(['access-log serves']);
  });

  test('that is too busy to be read whole shows the share of its failures', async () => {
    const service = new Service('server');
    await service.writes(10, requests(200, 2000), service.access);
    await service.writes(25, () => Array.from({ length: 2000 }, (_, at) => request(at % 5 === 0 ? 500 : 200)), service.access);
    expect(service.found['access-log']?.text).toBe('about 20 % of its requests fail with status 500');
  });

  test.each(['access.log', 'access.log.1'])(
    'shows an outage that began before the watch, by the successes in %s',
    async (name) => {
      const service = new Service('server');
      appendFileSync(`${service.directory}/${name}`, `${request(200)}\n`.repeat(3));
      appendFileSync(service.access, `${request(502)}\n`.repeat(10_000));
      await service.writes(25, requests(502), service.access);
      expect(service.treatments).toEqual(['access-log fails-all']);
    },
  );

  test('has its past dated by the file, whatever the zone of its times', async () => {
    const { access } = new Service('server');
    writeFileSync(access, `${request(200, '/', '05:00:00')}\n${request(500, '/', '05:01:30')}\n`);
    const [first, last] = await pastRequests(access, undefined);
    expect(last!.at - first!.at).toBe(90_000);
    expect(last!.at).toBeGreaterThan(Date.now() - 3_600_000);
  });
});

describe('an error that goes on', () => {
  const jobs: Output = (second) => [`job ${490 + second} started`, `job ${490 + second} done, 0 errors`];
  const failedJobs: Output = (second) => [`job ${second} started`, 'TypeError: no price', '    at run (/srv/jobs.js:7:1)'];
  const harmless: Output = () => ['Error: the collector has refused our spans'];
  const both =
    (...parts: Output[]): Output =>
    (second) =>
      parts.flatMap((part) => part(second));
  const every =
    (seconds: number, then: Output, otherwise: Output = nothing): Output =>
    (second) =>
      (second % seconds === 0 ? then : otherwise)(second);
  const wordOf = (second: number): string => `${second}`.replace(/\d/g, (digit) => 'klmnopqrst'[Number(digit)]!);

  test.each<[string, Output, Output, number, string]>([
    ['every job fails', jobs, failedJobs, 25, 'its successes have ceased, and it keeps logging TypeError in jobs.js:7'],
    ['most jobs fail', jobs, every(4, jobs, failedJobs), 25, 'its successes have fallen'],
    ['a rare error becomes the rule', every(25, failedJobs, jobs), failedJobs, 25, 'TypeError'],
    ['a harmless error was there before', both(jobs, harmless), both(failedJobs, harmless), 25, 'TypeError'],
    ['the worker only warns', jobs, () => ['WARN the mail server has timed out, will retry'], 25, 'the mail server'],
    ['the worker backs off', jobs, every(10, failedJobs), 35, 'TypeError'],
    ['jobs are rare', every(20, jobs), every(20, failedJobs), 90, 'TypeError'],
    ['each message differs', (s) => [`mail for ${wordOf(s)}`], (s) => [`Error: ${wordOf(s)} bounced`], 25, 'bounced'],
  ])('is a failure if %s', async (_, healthy, broken, withinSeconds, text) => {
    const worker = new Service('worker');
    await worker.writes(180, healthy);
    await worker.writes(withinSeconds, broken);
    expect(worker.found.errors?.text).toContain(text);
    await worker.writes(120, nothing);
    expect(worker.treatments).toContain('errors fails-some');
    await worker.writes(25, healthy);
    expect(worker.treatments).toContain('errors serves');
  });

  test('is a failure of a worker also if the first jobs after a pause fail', async () => {
    const worker = new Service('worker');
    await worker.writes(60, jobs);
    await worker.writes(300, nothing);
    await worker.writes(25, failedJobs);
    expect(worker.treatments).toContain('errors fails-some');
  });

  test('is a failure of a server whose paths are all forbidden now', async () => {
    const server = new Service('server');
    await server.writes(30, requests(200));
    await server.writes(25, () => ['[error] open() "/srv/index.html" failed (13: Permission denied)', request(403)]);
    expect(server.treatments).toContain('errors fails-some');
  });

  test.each([
    ['[error] open() "/srv/app.css" failed (13: Permission denied)', 'the requests for one of its paths fail with status 403'],
    ['[error] access forbidden by rule', undefined],
  ])('decides whether a 403 on a few requests is a failure: %s', async (error, text) => {
    const server = new Service('server');
    await server.writes(30, () => [...requests(200, 12)(0), request(200, '/app.css')]);
    await server.writes(25, () => [...requests(200, 12)(0), error, request(403, '/app.css')]);
    expect(server.found['access-log']?.text).toBe(text);
  });

  const scan: Output = () => ['URIError: URI malformed', '    at route (/srv/app.js:3:1)'];
  test.each<[string, ProgramRole, ...(readonly [number, Output])[]]>([
    ['the jobs go on', 'worker', [60, jobs], [120, both(jobs, harmless)]],
    ['the jobs end long after it began', 'worker', [60, jobs], [20, both(jobs, harmless)], [300, harmless]],
    ['it was there before the jobs ended', 'worker', [60, both(jobs, harmless)], [300, harmless]],
    ['a callee restarts', 'worker', [60, jobs], [15, failedJobs], [60, jobs]],
    ['it says that the queue is empty', 'worker', [60, jobs], [120, () => ['error: the queue is empty']]],
    ['the program never logs a success', 'worker', [60, nothing], [120, harmless]],
    ['requests succeed as before', 'server', [60, both(jobs, requests(200))], [120, both(harmless, requests(200))]],
    ['a scanner comes at night', 'server', [60, jobs], [60, nothing], [120, scan]],
    ['a scanner comes as the last client leaves', 'server', [60, requests(200)], [120, both(scan, () => [request(500, '/%')])]],
    ['a database logs the mistakes of a client', 'database', [60, jobs], [120, () => ['ERROR:  syntax error at end of input']]],
    [
      'nginx closes idle connections',
      'server',
      [120, () => ['[warn] 7#7: 64 worker_connections are not enough, reusing connections']],
    ],
    ['clients are turned away for a moment', 'database', [15, () => ['FATAL:  sorry, too many clients already']], [60, nothing]],
  ])('is no failure if %s', async (_, role, ...phases) => {
    const service = new Service(role);
    for (const [seconds, output] of phases) await service.writes(seconds, output);
    expect(service.found).toEqual({});
  });

  test.each<[ProgramRole, string]>([
    ['server', '2027/01/10 05:00:00 [alert] 7#7: 64 worker_connections are not enough'],
    ['server', '2027/01/10 05:00:00 [crit] 7#7: accept4() failed (24: Too many open files)'],
    ['database', '2027-01-10 05:00:00.000 UTC [7] app@shop FATAL:  sorry, too many clients already'],
  ])('needs no healthy past if a %s logs %s', async (role, line) => {
    const service = new Service(role);
    await service.writes(25, () => [line]);
    expect(service.found).toEqual({ errors: { second: 25, text: 'it keeps logging that no connection is left' } });
  });
});

describe('a server that logs no success', () => {
  const ofCaddy = JSON.stringify({
    level: 'error',
    logger: 'http.log.error',
    msg: 'dial tcp 127.0.0.1:8000: connect: connection refused',
    request: { remote_ip: '10.0.0.9', proto: 'HTTP/1.1', method: 'GET', uri: '/', headers: { 'User-Agent': ['curl'] } },
    status: 502,
  });
  const trace = ['Traceback (most recent call last):', '  File "/srv/app.py", line 7, in index', '    run()', 'KeyError: 7'];
  const caddy: Output = () => [ofCaddy];
  const flask: Output = () => ['[2027-01-10 05:00:00,000] ERROR in app: Exception on / [GET]', ...trace];
  const times =
    (count: number, output: Output): Output =>
    (second) =>
      Array.from({ length: count }, () => output(second)).flat();

  /** Each phase has its seconds, the answers of a second, and the output. */
  async function follow(...phases: (readonly [number, number, Output, 'sampled'?])[]): Promise<Service> {
    const server = new Service('server');
    for (const [seconds, perSecond, output, sampled] of phases) {
      server.answers = { count: 5 * perSecond, isComplete: sampled === undefined };
      await server.writes(seconds, output);
    }
    return server;
  }

  test.each<[string, Output, string]>([
    ['Caddy', caddy, 'connection refused'],
    ['Flask', flask, 'KeyError in app.py:7'],
  ])('fails while %s logs a failure for each answer, until it answers without one', async (_, failure, text) => {
    const outage = [[60, 1, nothing] as const, [25, 1, failure] as const];
    expect((await follow(...outage)).found.errors?.text).toContain(text);
    expect((await follow(...outage, [120, 0, nothing])).treatments).toEqual(['errors fails-some']);
    expect((await follow(...outage, [15, 1, nothing])).treatments).toEqual(['errors serves']);
  });

  test.each<[string, ...(readonly [number, number, Output, 'sampled'?])[]]>([
    ['a scanner causes failures beside its clients', [60, 1, nothing], [120, 11, times(10, flask)]],
    ['a scanner comes at night', [60, 1, nothing], [60, 0, nothing], [120, 1, flask]],
    ['a few of its requests fail', [60, 10, nothing], [120, 10, caddy]],
    ['each answer comes with an error that fails no request', [60, 1, nothing], [120, 1, () => trace]],
    ['such an error begins as its clients leave', [60, 1, nothing], [120, 0, () => trace]],
    ['its callee restarts', [60, 1, nothing], [15, 1, caddy], [60, 1, nothing]],
    ['only a sample of its answers is seen', [60, 5, nothing, 'sampled'], [120, 5, times(5, caddy), 'sampled']],
  ])('does not fail if %s', async (_, ...phases) => {
    expect((await follow(...phases)).found).toEqual({});
  });
});
