// Replays the facts that three real agents have recorded in the benchmark of chains.
import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, test } from 'vitest';
import { omissionsIn } from '../src/causes/base-check.js';
import { type Recorded, replay, replayAccount } from '../src/causes/chains/replay.js';
import { isFalselyConfirmed, isHarmful, isMisleading, isRight } from '../src/causes/chains/score.js';
import { loadSets } from '../src/causes/chains/sets.js';
import { partsOf } from './partial-facts.js';
import { newestErrorsOf } from './recorded-baseline.js';

const DIRECTORY = new URL('../results/chains/', import.meta.url);
const SCENARIOS = [...(await loadSets()).values()].flat();

test.each(readdirSync(DIRECTORY))('the facts in %s lead to the root of the chain', async (file) => {
  const { confidence, recording } = JSON.parse(readFileSync(new URL(file, DIRECTORY), 'utf8'));
  const cause = await replay(recording);
  expect(isRight(SCENARIOS.find(({ name }) => name === basename(file, '.json'))!, cause), cause?.summary).toBe(true);
  expect(cause?.confidence).toBe(confidence);
});

test.each(readdirSync(DIRECTORY))('the page for %s has the newest errors of both ends, and the change', async (file) => {
  const recording: readonly Recorded[] = JSON.parse(readFileSync(new URL(file, DIRECTORY), 'utf8')).recording;
  const { name, root, change } = SCENARIOS.find((each) => each.name === basename(file, '.json'))!;
  const ends = [recording[0], recording.find(({ component }) => component === `${name}-${root}`)].flatMap(
    (each) => each?.facts ?? [],
  );
  const baseline = {
    errors: newestErrorsOf(ends),
    hasChange: change !== undefined || ends.some(({ changes }) => changes.length > 0),
  };
  expect(omissionsIn(await replayAccount(recording), recording[0]!.facts.at, baseline)).toEqual([]);
});

test.each(readdirSync(DIRECTORY))('the facts in %s do not mislead if some are missing, or a host is late', async (file) => {
  const recording: readonly Recorded[] = JSON.parse(readFileSync(new URL(file, DIRECTORY), 'utf8')).recording;
  const scenario = SCENARIOS.find(({ name }) => name === basename(file, '.json'))!;
  const check = (cause: Awaited<ReturnType<typeof replay>>, what: string): void => {
    // That a callee fails its own probes is known without an examination.
    const isPlainFact = /^cause\.chain\.(?:failing|absent)$/.test(cause?.chain?.at(-1)?.code ?? '') && !cause?.change;
    if (cause === undefined || isPlainFact) return;
    const isWrong = isMisleading(scenario, cause, 'final') || isHarmful(scenario, cause) || isFalselyConfirmed(scenario, cause);
    expect(isWrong, `${what}: ${cause.summary}`).toBe(false);
  };
  for (const [at, one] of recording.entries()) {
    const { subject, about } = one.facts;
    if (at > 0) check(await replay(recording, [subject]), `${subject} is late`);
    for (const [missing, facts] of about === undefined ? partsOf(one.facts) : [])
      check(await replay(recording.with(at, { ...one, facts })), `${subject} without ${missing}`);
  }
});

const recordingOf = (name: string): readonly Recorded[] =>
  JSON.parse(readFileSync(new URL(`${name}.json`, DIRECTORY), 'utf8')).recording;

test.each(['renamed-field', 'token-audience', 'proxy-protocol', 'token-time'])(
  'the bad answers of a callee in %s get neither that nor its callers restarted',
  async (name) => {
    const { root } = SCENARIOS.find((each) => each.name === name)!;
    expect((await replayAccount(recordingOf(name))).last).toMatchObject({ component: `${name}-${root}`, state: 'unproven' });
  },
);

test("a caller that has lost its connections with its callee's change gets the trial restart", async () => {
  const [caller, ...others] = recordingOf('proxy-protocol');
  const facts = { ...caller!.facts, peers: caller!.facts.peers.map((peer) => ({ ...peer, connections: 0, ports: [] })) };
  const { rootCause, last } = await replayAccount([{ ...caller!, facts }, ...others]);
  expect([rootCause?.change?.component, last]).toEqual(['proxy-protocol-balancer', undefined]);
});

test('the trial restart of a callee that passes its probes all along does not put the blame on its release', async () => {
  const [edge, api] = recordingOf('deploy-and-data');
  const blamedAfterStartAt = async (at: number) => {
    const timeline = { ...api!.facts.timeline!, goodStarts: [...api!.facts.timeline!.goodStarts!, at] };
    return (await replay([edge!, { ...api!, facts: { ...api!.facts, timeline } }]))?.change?.component;
  };
  const wellUntil = edge!.facts.timeline!.wellUntil!;
  expect(await blamedAfterStartAt(wellUntil + 1000)).toBeUndefined();
  expect(await blamedAfterStartAt(wellUntil - 1000)).toBeUndefined();
  expect(await blamedAfterStartAt(wellUntil - 10_000)).toBe('deploy-and-data-api');
});
