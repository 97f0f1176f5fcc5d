// Units and containers as components: what Reknit tells of them, and when it restarts one.
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Deployment, KINDS, SOON } from './deployment.js';
import { Machine } from './machine.js';
import { TOKEN, WORDS } from './remote-owner.js';

const ILL = { detect: [{ log: 'FATAL' }] };
const ROLES = {
  plain: {},
  looping: { recover: { mode: 'active' } },
  ill: { ...ILL, recover: { mode: 'active' } },
  edited: { ...ILL, recover: { mode: 'active' } },
  unrepaired: ILL,
};

let machine: Machine;
let watched: Deployment;
const components: Record<string, object> = {};

beforeAll(async () => {
  machine = await Machine.boot({ services: ['docker'], images: ['app'] });
  watched = new Deployment(machine, '/root/shop');
  await machine.write('/etc/edited.conf', 'old');
  for (const kind of KINDS)
    for (const [role, fields] of Object.entries(ROLES)) {
      const name = `${kind}-${role}`;
      await watched.create(kind, name, role === 'ill' ? 'always' : 'on-failure');
      components[name] = { [kind]: name, ...fields, ...(role === 'edited' && { config: ['/etc/edited.conf'] }) };
    }
  await watched.declare(components);
  await watched.reknit('up -f reknit.yaml --detach');
}, 600_000);
afterAll(() => machine.stop());

describe.concurrent.each(KINDS)('a %s', (kind) => {
  const words = WORDS[kind];
  const isPaged = (name: string, text: RegExp): Promise<void> =>
    vi.waitFor(async () => expect(await watched.pagesAbout(name)).toMatch(text), SOON);
  const isTold = (name: string, text: string): Promise<void> =>
    vi.waitFor(async () => expect(await watched.reknit('status')).toMatch(new RegExp(`${name}-1 .*${text}`)), SOON);

  it('is followed through the stops and starts of others, which page nobody', async () => {
    const name = `${kind}-plain`;
    await watched.shows(name, { state: 'ok', reason: 'running, not probed' });
    await machine.run(words.stop(name));
    await watched.shows(name, { reason: expect.stringMatching(/stopped/) });
    await machine.run(words.start(name));
    await watched.shows(name, { state: 'ok', reason: 'running, not probed' });
    expect(await watched.reknit(`logs ${name}`)).toMatch(/started with/);
    expect(await watched.reknit(`stop ${name}-1`)).toMatch(/is run by/);
    expect(await watched.pagesAbout(name)).toBe('');
  });

  it('gets a page with the cause and without its secrets for a crash loop, and is started again only with an approval', async () => {
    const name = `${kind}-looping`;
    await machine.run(`touch /srv/${name}.broken`);
    await watched.tell(name, 'crash');
    await isPaged(name, /looping\.json is missing/);
    expect(await watched.pagesAbout(name)).not.toContain(TOKEN.split(' ').at(-1));
    expect(await watched.starts(name)).toBeLessThanOrEqual(6);
    const offer = /(?<=reknit )approve \w+-looping-1-\S+ --plan \w+/g;
    const find = async (): Promise<string> =>
      (await watched.reknit('status'))
        .match(offer)!
        .find((each) => each.includes(name))!
        .trim();
    const approve = await vi.waitFor(find, SOON);
    await machine.run(`rm /srv/${name}.broken`);
    await watched.reknit(approve);
    await watched.shows(name, { state: 'ok' });
  });

  it('is restarted through its owner while it lives and fails', async () => {
    const name = `${kind}-ill`;
    await watched.tell(name, 'FATAL');
    await vi.waitFor(async () => expect(await watched.starts(name)).toBe(2), SOON);
    await watched.shows(name, { state: 'ok' });
  });

  it('is not restarted by default', async () => {
    const name = `${kind}-unrepaired`;
    await watched.tell(name, 'FATAL');
    await isTold(name, 'the default for units and containers.: only observing');
    expect(await watched.starts(name)).toBe(1);
  });

  it('is not restarted into settings that were edited after its start', async () => {
    const name = `${kind}-edited`;
    await machine.run('sleep 1.5; echo new >/etc/edited.conf');
    await watched.tell(name, 'FATAL');
    await isTold(name, 'edited.conf was edited');
    await isPaged(name, /waits for an approval/);
    expect(await watched.starts(name)).toBe(1);
  });
});

describe('the commands', () => {
  it.each(KINDS)('follow the %s of a pid with run --observe', async (kind) => {
    const name = `${kind}-observed`;
    await watched.create(kind, name);
    const observing = new Deployment(machine, `/root/${name}`);
    await machine.run(`mkdir /root/${name}; cd /root/${name}
setsid reknit run --name ${name} --data .reknit --observe $(${WORDS[kind].pid(name)}) >out 2>&1 &`);
    const said = (): Promise<string> => machine.run(`cat /root/${name}/out`);
    await vi.waitFor(async () => expect(await said()).toMatch(new RegExp(`${kind} ${name} \\(pid[^]*Ctrl-C`)), SOON);
    await machine.run(WORDS[kind].restart(name));
    await observing.shows(name, { state: 'ok', reason: 'running, not probed' });
    await observing.reknit('down');
  });

  it('add, exchange and remove them with apply, and leave them running at down', async () => {
    await watched.declare({ 'unit-plain': { container: 'container-plain' }, added: { unit: 'unit-plain' } });
    expect(await watched.reknit('apply -f reknit.yaml --yes')).not.toMatch(/error/);
    await watched.shows('added', { state: 'ok' });
    await machine.run('docker stop container-plain');
    await watched.shows('unit-plain', { reason: expect.stringMatching(/stopped/) });
    expect(await watched.reknit('scale added 2')).toMatch(/scale it where it is started/);
    await watched.reknit('down');
    await machine.run(`systemctl is-active unit-plain; systemctl is-active unit-ill; docker top container-ill`);
    expect(await Promise.all(['unit-plain', 'unit-ill', 'container-ill'].map((name) => watched.starts(name)))).toEqual([2, 2, 2]);
  });
});
