// The command table behind `dispatch`, with the real engine in virtual time.

import { sleep } from '@reknit/runtime';
import { createWorld } from '@reknit/runtime/simulated';
import { toJsonSchema } from '@valibot/to-json-schema';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { connectInProcess } from '../../src/agent/agent-connection.js';
import { createDispatch } from '../../src/agent/commands/dispatch.js';
import { type AgentParts, type Caller, command } from '../../src/agent/commands/entry.js';
import { OPERATION, type Operation } from '../../src/agent/commands/long-operations.js';
import { COMMANDS } from '../../src/agent/commands/table.js';
import { EventLog } from '../../src/agent/event-log.js';
import { VirtualHost } from './support/virtual-host.js';

const LONG_MS = 3_600_000;

/** No other file knows this command. */
const restartLater = command({
  input: v.object({ subject: v.string(), inMs: v.number(), isRefused: v.optional(v.boolean()) }),
  result: OPERATION,
  callers: ['socket', 'peer'],
  runsOn: 'subject-host',
  handle: ({ subject, inMs, isRefused }, { operations, engine, runtime }) =>
    operations.start('the restart', async (report) => {
      if (!isRefused) report({ message: 'waiting', checkpoint: inMs === LONG_MS ? { kind: 'restart-later' } : undefined });
      await sleep(runtime.clock, inMs);
      if (isRefused) throw new Error('not now');
      return { message: 'ordered', incident: (await engine.restart(subject, { by: 'ada', force: false })).id };
    }),
  resume: () => async () => ({ message: 'continued' }),
});

async function startAgent(config: object = { dataDir: scratchDirectory() }) {
  const host = await new VirtualHost({ web: '' }).start();
  const { random, log } = createWorld({ seed: 'dispatch' }).machine('a').boot();
  const parts = {
    engine: host.engine,
    runtime: { clock: host.clock, random, log },
    config: { nodes: [{ name: 'web-1' }], ...config },
    specification: { declaration: { components: [] } },
    found: () => [],
    peerOf: (to: string) => ({ call: async () => `sent to ${to}` }),
    hasStopped: () => false,
  } as unknown as AgentParts;
  const dispatch = createDispatch(parts, { ...COMMANDS, 'restart-later': restartLater });
  const connect = (caller?: Caller) => connectInProcess({ dispatch, events: new EventLog(), pid: 1 }, caller);
  const later = (input: object, caller?: Caller): Promise<Operation> =>
    connect(caller).call('restart-later' as never, { subject: 'web-1', ...input } as never);
  const read = (id: string, after = 0): Promise<Operation> => connect('viewer').call('operation', { id, after });
  return { host, dispatch, connect, later, read };
}

test('one entry gives a new command its checks, its rights, its client, its outcome and its JSON schema', async () => {
  const { host, later, read, dispatch } = await startAgent();
  await expect(dispatch({ kind: 'restart-later', subject: 'web-1', inMs: 'soon' }, 'socket')).rejects.toThrow(
    'unknown command, or one with wrong arguments',
  );
  await expect(later({ inMs: 1, subject: 'db-1' })).rejects.toThrow('no component "db-1" is known here');
  await expect(later({ inMs: 1 }, 'page')).rejects.toThrow('not open to the caller "page"');
  const begun = await later({ inMs: 1000 }, 'peer');
  expect(begun).toMatchObject({ state: 'running', message: 'waiting' });
  const ended = read(begun.id, begun.sequence);
  await host.clock.advance(2000);
  expect(await ended).toMatchObject({ state: 'succeeded', incident: host.engine.incidents()[0]!.id });
  expect(host.started).toEqual(['web', 'web']);
  expect(toJsonSchema(restartLater.result).required).toEqual(Object.keys(begun));
});

test('an early failure is the answer, and a late one can be read', async () => {
  const { host, later, read } = await startAgent();
  const early = later({ inMs: 1000, isRefused: true }).catch((error: unknown) => error);
  const late = later({ inMs: 10_000, isRefused: true });
  await host.clock.advance(11_000);
  expect(await early).toMatchObject({ code: 'refused', message: 'not now' });
  expect(await late).toMatchObject({ state: 'running', message: 'the restart has begun' });
  expect(await read((await late).id)).toMatchObject({ state: 'failed', message: 'not now' });
});

test('100 operations are kept, and none is forgotten while it runs', async () => {
  const { host, later, read } = await startAgent();
  const begun = await Promise.all(Array.from({ length: 100 }, (_, at) => later({ inMs: at === 1 ? 10 : 60_000 })));
  await expect(later({ inMs: 1 })).rejects.toThrow('100 operations are running already');
  await host.clock.advance(1000);
  await later({ inMs: 1 });
  expect(await read(begun[0]!.id)).toMatchObject({ state: 'running' });
  await expect(read(begun[1]!.id)).rejects.toThrow('is not known');
});

test('a connection that is closed loses its calls', async () => {
  const { connect, later } = await startAgent();
  const [agent, { id, sequence }] = [connect(), await later({ inMs: 1000 })];
  const pending = agent.call('operation', { id, after: sequence });
  agent.close();
  await expect(pending).rejects.toMatchObject({ code: 'lost' });
  await expect(agent.incidents()).rejects.toMatchObject({ code: 'lost' });
});

test.each([
  { kind: 'restart', subject: 'web-1', by: 'x' },
  { kind: 'restart', subject: 'web-1', by: 'x', force: 'yes' },
  { kind: 'pause', by: 'x', forMs: -1 },
  { kind: 'pause', by: 'x', forMs: 5, subject: 7 },
  { kind: 'resume' },
  { kind: 'toString' },
  null,
])('%j is refused as no command', async (sent) => {
  await expect((await startAgent()).dispatch(sent, 'socket')).rejects.toThrow('unknown command, or one with wrong arguments');
});

test('a handler gets the known fields of a command and no others', () => {
  expect(v.parse(COMMANDS.pause.input, { by: 'x', forMs: 5, more: 1 })).toEqual({ by: 'x', forMs: 5 });
  expect(v.parse(COMMANDS.resume.input, { by: 'x', subject: 'n1' })).toEqual({ by: 'x', subject: 'n1' });
});

test('the next agent tells the outcome of an operation, continues it from a checkpoint, or calls it interrupted', async () => {
  const config = { dataDir: scratchDirectory() };
  const { host, later } = await startAgent(config);
  const begun = await Promise.all([10, LONG_MS, 60_000].map((inMs) => later({ inMs })));
  await host.clock.advance(1000);
  for (const _ of ['second', 'third']) {
    const { read } = await startAgent(config);
    expect(await Promise.all(begun.map(({ id }) => read(id)))).toMatchObject([
      { state: 'succeeded', message: 'ordered' },
      { state: 'succeeded', message: 'continued' },
      { state: 'failed', message: expect.stringContaining('the agent has exited during the restart') },
    ]);
  }
});

async function agentBesideHostB(remoteCommands: boolean, ageMs = 0) {
  const agent = await startAgent({ dataDir: scratchDirectory(), gossip: { host: 'a', remoteCommands } });
  const subjects = ['db', 'web'].map((component) => ({ subject: `${component}-1`, component, activity: 'serving' }));
  agent.host.engine.evidence = () => ({ hosts: [{ name: 'b', ageMs, report: { subjects } }] }) as never;
  return agent;
}

test.each([
  { kind: 'restart', subject: 'db-1', force: false },
  { kind: 'pause', subject: 'db-1', forMs: 5 },
  { kind: 'acknowledge', id: 'db-1-mfx1' },
  { kind: 'switchover', component: 'db' },
  { kind: 'copies', component: 'db' },
  { kind: 'choose-copy', component: 'db', subject: 'db-1', action: 'discard', epoch: 1 },
  { kind: 'operation', id: '01@b', after: 0 },
])('$kind is forwarded only for the socket, and only with remoteCommands', async (fields) => {
  const sent = { ...fields, by: 'ada' };
  const { dispatch } = await agentBesideHostB(true);
  expect(await dispatch(sent, 'socket')).toBe('sent to b');
  for (const caller of ['page', 'viewer', 'action', 'peer'] as const)
    await expect(dispatch(sent, caller), caller).rejects.toThrow();
  await expect(dispatch(sent, 'socket', { isSubscribed: true })).rejects.toThrow();
  await expect((await agentBesideHostB(false)).dispatch(sent, 'socket')).rejects.toThrow();
});

test('the choice for the copy of another host runs here without remoteCommands', async () => {
  const { dispatch, host } = await agentBesideHostB(false);
  host.engine.copies = async ({ choice }) => ({ epoch: choice!.epoch, copies: [] });
  const choice = { kind: 'choose-copy', component: 'db', subject: 'db-1', action: 'discard', epoch: 7, by: 'ada' };
  expect(await dispatch(choice, 'socket')).toEqual({ epoch: 7, copies: [] });
});

test('a command stays here if its subject runs here too, or if the other host no longer reports', async () => {
  expect(await (await agentBesideHostB(true)).later({ inMs: 1 })).toMatchObject({ id: expect.stringMatching(/@a$/) });
  await expect((await agentBesideHostB(true, 60_000)).later({ inMs: 1, subject: 'db-1' })).rejects.toThrow('is known here');
});

test('a peer cannot stop a member', async () => {
  await expect((await startAgent()).connect('peer').plannedStop('web-1', 1000)).rejects.toThrow('only its own host can stop');
});

test('pages change something only through an action, viewers nothing, and peers only what a command with --host does', () => {
  const openTo = (caller: Caller) =>
    Object.entries(COMMANDS).flatMap(([kind, { callers }]) => (callers.includes(caller) ? kind : []));
  expect([openTo('page'), openTo('viewer')]).toEqual([['act', 'operation'], ['operation']]);
  expect(openTo('peer')).toEqual([
    ...[
      'status',
      'declaration',
      'task',
      'goal',
      'incidents',
      'incident',
      'planned-stop',
      'restart',
      'mend',
      'reload',
      'approve',
      'reject',
    ],
    ...[
      'acknowledge',
      'mode',
      'pause',
      'resume',
      'fleet-change',
      'fleet-order',
      'rollout',
      'switchover',
      'copies',
      'choose-copy',
      'database-backup',
    ],
    ...['restore-database', 'restore-database-from', 'log-lines', 'act', 'operation', 'plan-stop', 'stop-component', 'roster'],
    'obstacles',
    ...['passwords', 'differing-passwords', 'declared-passwords', 'set-passwords'],
    ...['run', 'stop-run', 'runs'],
    ...['stop-all', 'subscribe'],
  ]);
});
