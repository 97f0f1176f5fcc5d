// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a declaration
import { utimesSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { componentDriverOf, createInstruments, ProcessDriver } from '@reknit/programs';
import { frontComponentsOf } from '@reknit/proxy';
import { describe, expect, it } from 'vitest';
import { ready } from './support/driver-bench.js';
import {
  componentOf,
  driverOf,
  drivers,
  HEALTH,
  ports,
  runtime,
  scratch,
  start,
  startUntilReady,
  useFakeComponents,
} from './support/fake-components.js';

useFakeComponents();

describe('the process driver, given a new declaration,', () => {
  it('keeps the declaration of a running instance until its next start, also over the end of the agent', async () => {
    const changed = componentOf({ env: { GREETING: 'new' }, ports: [ports[2]!, ports[1]!] });
    const first = driverOf(componentOf());
    const old = await startUntilReady(first);
    first.declare([changed]);
    for (const driver of [first, driverOf(changed)]) {
      expect(driver.endpoint('web-1')).toBe(`http://127.0.0.1:${ports[0]}`);
      expect(driver.drift([changed])[0]).toMatchObject({ outdatedFields: ['env.GREETING', 'ports'], nextPort: ports[2] });
      expect((await ready(driver)).process).toEqual(old.process);
    }
    await first.stop('web-1', old.process, 5000);
    await old.ended;
    await startUntilReady(first);
    expect(first.endpoint('web-1')).toBe(`http://127.0.0.1:${ports[2]}`);
    expect(first.drift([changed])[0]?.outdatedFields).toEqual([]);
  });

  it('does not restart a proxy when its peers change', () => {
    const proxyFor = (...hosts: readonly number[]) => {
      const peers = hosts.map((host) => ({ address: `127.0.0.${host}`, port: ports[2] }));
      return frontComponentsOf({ name: 'db', replication: { proxyPort: ports[0], routePort: ports[1], peers } }, undefined)[0]!;
    };
    start(driverOf(proxyFor(1, 2)), 'db-proxy-1');
    const outdatedFor = (...hosts: readonly number[]) => driverOf(proxyFor(1, 2)).drift([proxyFor(...hosts)])[0]?.outdatedFields;
    expect([outdatedFor(2), outdatedFor(1, 3)]).toEqual([[], []]);
  });

  it('takes a proxy for ready only once it listens', async () => {
    const replication = { proxyPort: ports[0], routePort: ports[1], peers: [{ address: '127.0.0.1', port: ports[2] }] };
    const driver = driverOf(frontComponentsOf({ name: 'db', replication }, undefined)[0]!);
    start(driver, 'db-proxy-1');
    expect(await driver.identify('db-proxy-1', 500)).toBeUndefined();
    expect(driver.whyNotReady('db-proxy-1')).toBe(`it does not listen on port ${ports[0]}`);
    await using _listener = createServer().listen(ports[0], '127.0.0.1');
    await ready(driver, 'db-proxy-1');
  });

  it('asks a running instance with new probes at once, where nothing else has changed', async () => {
    const driver = driverOf(componentOf());
    await startUntilReady(driver);
    const probe = { kind: 'tcp', name: 'other port', address: `127.0.0.1:${ports[2]}` } as const;
    driver.declare([componentOf({ detect: [{ ...HEALTH, probe }] })]);
    expect(await driver.probe('web-1', 500)).toMatchObject({ connect: 'refused' });
  });

  it('holds an instance that is declared no more until it is forgotten, also in the next agent', async () => {
    const one = componentOf({ instances: 1, ports: [ports[0]!] });
    const driver = driverOf(componentOf());
    const { process } = await startUntilReady(driver, 'web-2');
    driver.declare([one]);
    const options = { runtime, components: [one], directory: `${scratch}/agent`, instruments: createInstruments() };
    const next = componentDriverOf(new ProcessDriver({ ...options, surplus: ['web-2', 'web-3'] }));
    drivers.push(next);
    for (const each of [driver, next]) {
      expect(each.subjects).toEqual(['web-1', 'web-2']);
      expect((await ready(each, 'web-2')).process).toEqual(process);
    }
    driver.forget(['web-1', 'web-2']);
    expect(driver.subjects).toEqual(['web-1']);
  });

  it('tells which config files have other content than an instance has read', () => {
    const path = `${scratch}/settings`;
    writeFileSync(path, 'one');
    const component = componentOf({ config: [path] });
    const driver = driverOf(component);
    const outdated = () => driver.drift([component])[0]?.outdatedFiles;
    start(driver);
    utimesSync(path, 1, 1);
    expect(outdated()).toEqual([]);
    writeFileSync(path, 'two');
    expect(outdated()).toEqual([path]);
    driver.noteReloaded('web-1');
    expect(outdated()).toEqual([]);
  });
});
