// A restart that would cut off other containers is not made before the engine has weighed that risk.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { SharedNamespaces } from '../../owners/src/shared-namespaces.js';
import { OwnedService } from '../src/owned-service.js';

const RUNNING = { name: 'vpn', phase: 'running', invocation: 'first', since: 0, restarts: 0 };

/** Docker runs `vpn`, and gives no answer about its declaration. */
async function containerWith(dependants: readonly string[]) {
  const directory = mkdtempSync(join(tmpdir(), 'reknit-risk-'));
  const restarts: string[] = [];
  const service = new OwnedService({
    runtime: { clock: { wall: () => 1000, after: () => ({ cancel() {} }) }, processes: {}, log: { log: expect.unreachable } },
    owner: {
      kind: 'container',
      output: async () => [],
      follow: (_, follower) => void follower.onState(RUNNING),
      read: async () => RUNNING,
      declaration: () => Promise.reject(new Error('Docker does not answer')),
      dependantsOf: async () => dependants,
      restart: async (name) => ({ kind: 'done', count: restarts.push(name) }),
    },
    service: { kind: 'container', name: 'vpn' },
    logFile: join(directory, 'vpn.log'),
    stamp: () => 1000,
    managed: () => ({ component: { config: [], policy: { mode: 'active' } }, instance: { detect: [] } }),
    listens: () => false,
    secrets: { readProcesses() {} },
    dependants: { around: (_, restart) => restart(), end() {} },
  });
  onTestFinished(() => {
    service.end();
    rmSync(directory, { recursive: true });
  });
  await service.awaitChange(0, 1000);
  const { process } = service.report.invocation;
  service.watch(process, () => {});
  return { service, process, restarts };
}

it('reports the risk instead of restarting, although the declaration is unknown, and restarts once it is weighed', async () => {
  const { service, process, restarts } = await containerWith(['shop']);
  expect(service.report.risk).toBeUndefined();
  expect(await service.restart({ process })).toEqual({ kind: 'busy', detail: expect.stringContaining('cut off shop') });
  expect([restarts, service.report.risk?.code]).toEqual([[], 'owner.cuts-off-others']);
  expect(await service.restart({ process, isRiskKnown: true })).toMatchObject({ kind: 'done' });
  expect(restarts).toEqual(['vpn']);
});

it('does not take a risk for weighed that was found between the decision and the restart', async () => {
  const { service, process, restarts } = await containerWith(['shop']);
  await service.refresh();
  expect(service.report.risk).toBeDefined();
  expect([(await service.restart({ process })).kind, restarts]).toEqual(['busy', []]);
});

it('restarts a container without dependants at once', async () => {
  const { service, process, restarts } = await containerWith([]);
  expect([(await service.restart({ process })).kind, restarts]).toEqual(['done', ['vpn']]);
});

it('counts a container about which Docker gives no answer as a dependant', async () => {
  const json = async (_: string, path: string) => {
    if (path.includes('shop')) throw new Error('Docker does not answer');
    return { HostConfig: {} };
  };
  const summaries = ['vpn', 'shop', 'mail'].map((name) => ({ Id: name, Names: [`/${name}`], Labels: {}, State: 'running' }));
  expect(await new SharedNamespaces({ json }).sharersOf({ Id: 'vpn' }, summaries)).toEqual(['shop']);
});
