// The pages about the jobs of timers, and about services that must run. One agent has them all, so their waits overlap.
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Deployment, KINDS, SOON } from './deployment.js';
import { Machine } from './machine.js';
import { WORDS } from './remote-owner.js';
import { job, service, timer, writeUnits } from './unit-files.js';

/** A run hangs after a minute at the earliest, and is paged half a minute later. */
const LATE = { timeout: 150_000, interval: 2000 };
const JOBS = ['dump', 'feed', 'sync', 'report', 'slow'];
const MUST_RUN = KINDS.flatMap((kind) => ['crashing', 'stopped'].map((role) => ({ kind, name: `${role}-${kind}` })));

interface Page {
  readonly incident: string;
  readonly text: string;
  readonly severity: string;
  readonly subject: string;
}

// The tests wait for each other's pages, so all must run at once.
vi.setConfig({ maxConcurrency: 20 });

let machine: Machine;
let deployment: Deployment;

beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker'], images: ['app'] });
  deployment = new Deployment(machine, '/root/all');
  const script = `echo >>/srv/$1.runs; while [ -e /srv/$1.slow ]; do sleep 1; done
    [ ! -e /srv/$1.locked ] || { echo another run has the lock >&2; exit 1; }
    [ ! -e /srv/$1.broken ] || { cat /etc/$1.conf; exit 3; }`;
  await machine.write('/srv/job.sh', script);
  await writeUnits(machine, {
    '/lib/systemd/system/rotate.service': job('ExecStart=/bin/sh /srv/job.sh rotate'),
    '/lib/systemd/system/rotate.timer': timer('OnCalendar=*-02-29'),
    'mnt-photos.mount': '[Mount]\nWhat=/srv/disk\nWhere=/mnt/photos\nType=none\nOptions=bind,X-mount.mkdir',
    'gallery.service': service('ExecStart=/bin/sleep 1000', '[Unit]', 'RequiresMountsFor=/mnt/photos'),
    'lazy.socket': '[Socket]\nListenStream=127.0.0.1:7000',
    'lazy.service': '[Service]\nExecStart=/bin/sh /srv/job.sh lazy',
    ...Object.fromEntries(JOBS.map((name) => [`${name}.service`, job(`ExecStart=/bin/sh /srv/job.sh ${name}`)])),
    ...Object.fromEntries(
      JOBS.map((name) => [`${name}.timer`, timer(name === 'sync' ? 'OnCalendar=*:*:0/10' : 'OnCalendar=*-02-29')]),
    ),
  });
  // These runs are the past that the agent finds in the journal.
  await machine.run(`mkdir /srv/disk; for run in 1 2 3; do systemctl start sync slow; done; systemctl enable --now {${JOBS},rotate}.timer gallery
    touch /srv/lazy.slow; systemctl start lazy.socket lazy`);
  for (const { kind, name } of MUST_RUN) await deployment.create(kind, name, 'no');
  const mustRun = MUST_RUN.map(({ kind, name }) => [name, { [kind]: name, mustRun: { pageAfter: '3s' } }]);
  await deployment.declare({ slow: { unit: 'slow' }, ...Object.fromEntries(mustRun) }, { watch: true });
  await deployment.reknit('up -f reknit.yaml --detach');
  // Until then, pages are gathered into one message.
  await vi.waitFor(() => machine.run('grep -q hasListedProblems /root/all/.reknit/agent/found.json'), SOON);
  await machine.run('touch /srv/{sync,slow}.slow; systemctl start --no-block slow');
}, 600_000);
afterAll(() => machine.stop());

async function pagesOf(name: string): Promise<readonly Page[]> {
  const lines = (await deployment.pagesAbout(name)).split('\n').filter(Boolean);
  const isOwn = ({ subject }: Page): boolean => subject === `${name}-1` || subject === `component/${name}`;
  return lines.map((line): Page => JSON.parse(line)).filter(isOwn);
}

const isPaged = (name: string, text: RegExp): Promise<Page> =>
  vi.waitFor(async () => {
    const pages = await pagesOf(name);
    expect(pages.map((page) => page.text)).toContainEqual(expect.stringMatching(text));
    return pages.find((page) => text.test(page.text))!;
  }, LATE);

const hasStarted = (name: string, times: number): Promise<void> =>
  vi.waitFor(async () => expect(await deployment.starts(name)).toBeGreaterThanOrEqual(times), LATE);

describe.concurrent('one agent', { timeout: 400_000 }, () => {
  it('opens one warning for a job that fails twice, until a run has succeeded', async () => {
    await machine.run('touch /srv/dump.broken; ! systemctl start dump');
    const page = await isPaged('dump', /^the job dump has failed: .*\/etc\/dump\.conf/);
    expect(page).toMatchObject({ severity: 'warning', text: expect.stringContaining('exit code 3') });
    await machine.run('! systemctl start dump; rm /srv/dump.broken; touch /srv/dump.slow; systemctl start --no-block dump');
    // The other test's page takes half a minute, in which a run that has only begun must not end this one.
    await isPaged('report', /report\.timer/);
    await deployment.shows('dump', { state: 'down' });
    expect(await deployment.reknit('why dump')).not.toContain('requested restart');
    expect((await pagesOf('dump')).filter(({ text }) => text.startsWith('resolved'))).toEqual([]);
    await machine.run('rm /srv/dump.slow');
    await isPaged('dump', /^resolved/);
    // A cause that is found late follows under the same incident.
    expect(new Set((await pagesOf('dump')).map(({ incident }) => incident)).size).toBe(1);
  });

  it('corrects the page of a killed run if the next one fails for another reason', async () => {
    await machine.run(
      'touch /srv/feed.slow; systemctl start --no-block feed; until [ -e /srv/feed.runs ]; do sleep 0.2; done; systemctl kill -s KILL feed',
    );
    await isPaged('feed', /SIGKILL/);
    await machine.write('/srv/feed.locked', '');
    await machine.run('rm /srv/feed.slow; ! systemctl start feed');
    await isPaged('feed', /^correction.*another run has the lock/s);
  });

  it('warns of an enabled timer until it is active again', async () => {
    await machine.run('systemctl stop report.timer');
    const page = await isPaged('report', /^the job report is not being run: report\.timer is enabled, but not active/);
    expect(page).toMatchObject({ severity: 'warning', text: expect.stringContaining('systemctl start report.timer') });
    await machine.run('systemctl start report.timer');
    await isPaged('report', /^resolved/);
  });

  it('warns of a job that holds up its next runs, and not of one that runs as long with time to spare', async () => {
    expect(await isPaged('sync', /^the job sync hangs: it has been running for/)).toMatchObject({ severity: 'warning' });
    await machine.run('rm /srv/sync.slow');
    await isPaged('sync', /^resolved/);
    expect([await pagesOf('slow'), await machine.run('systemctl show -P SubState slow')]).toEqual([[], 'start']);
  });

  it("lists a package's job only once it has failed, and ends its page", async () => {
    expect((await deployment.conditions()).filter(({ id }) => id === 'component/rotate')).toEqual([]);
    await machine.run('touch /srv/rotate.broken; ! systemctl start rotate');
    await isPaged('rotate', /^the job rotate has failed: .*\/etc\/rotate\.conf/);
    await machine.run('rm /srv/rotate.broken; systemctl start rotate');
    await isPaged('rotate', /^resolved: the job rotate is healthy again/);
  });

  it('pages a failed mount and the service that needs it as one failure', async () => {
    await machine.run(`systemctl stop mnt-photos.mount; mkdir /etc/systemd/system/mnt-photos.mount.d
      printf '[Mount]\\nWhat=tmpfs\\nType=tmpfs\\nOptions=size=wrong' >/etc/systemd/system/mnt-photos.mount.d/new.conf
      systemctl daemon-reload; ! systemctl start gallery`);
    await isPaged('gallery', /mnt-photos/);
    await deployment.shows('mnt-photos-mount', { state: 'down' });
    await isPaged('report', /report\.timer/);
    const pages = [...(await pagesOf('gallery')), ...(await pagesOf('mnt-photos-mount'))];
    expect(new Set(pages.map(({ incident }) => incident)).size).toBe(1);
    await machine.run('rm -r /etc/systemd/system/mnt-photos.mount.d; systemctl daemon-reload; systemctl start gallery');
    await isPaged('gallery', /^resolved/);
    await deployment.shows('mnt-photos-mount', { state: 'ok', reason: 'it is active' });
  });

  it('takes the exit of a service that waits for its socket for no failure', async () => {
    await deployment.shows('lazy', { state: 'ok' });
    await machine.run('rm /srv/lazy.slow');
    await deployment.shows('lazy', { state: 'ok', reason: expect.stringContaining('idle') });
    expect(await pagesOf('lazy')).toEqual([]);
  });

  it.each(KINDS)('starts a %s that must run without an approval, and again after a start has failed', async (kind) => {
    const name = `crashing-${kind}`;
    await machine.run(`touch /srv/${name}.broken`);
    await deployment.tell(name, 'crash');
    await hasStarted(name, 2);
    await isPaged(name, /is down/);
    await hasStarted(name, 3);
    await machine.run(`rm /srv/${name}.broken`);
    await isPaged(name, /^resolved/);
    expect((await pagesOf(name)).filter(({ text }) => /approv/.test(text))).toEqual([]);
    await deployment.shows(name, { state: 'ok' });
  });

  it.each(KINDS)('pages a stopped %s that must run once its pause has ended, and does not start it', async (kind) => {
    const name = `stopped-${kind}`;
    await deployment.reknit(`pause ${name} --for 10m`);
    await machine.run(WORDS[kind].stop(name));
    await deployment.shows(name, { reason: expect.stringContaining('must run') });
    await isPaged('report', /report\.timer/);
    expect(await pagesOf(name)).toEqual([]);
    await deployment.reknit(`resume ${name}`);
    expect(await isPaged(name, /it must run, and has been stopped for/)).toMatchObject({ severity: 'critical' });
    expect(await deployment.starts(name)).toBe(1);
    await machine.run(WORDS[kind].start(name));
    await isPaged(name, /^resolved/);
  });
});
