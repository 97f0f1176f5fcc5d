// Whole incidents, compared to the byte with the transcripts in golden/. Its README says how to read and rewrite them.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Policy } from '@reknit/model';
import { expect, it } from 'vitest';
import { type Components, components } from './support/components.js';
import { fleet, stored } from './support/fleet.js';
import { bearKilledAgents } from './support/killed-rejections.js';
import { Transcript } from './support/transcript.js';
import type { WorldOptions } from './support/world.js';

bearKilledAgents();

const FOLDER = join(import.meta.dirname, 'golden');
const ADA = { by: 'ada', force: false };

/** Three healthy programs; a restart cures an ill one. */
async function programs(policy: Partial<Policy> = {}, options: WorldOptions = {}) {
  const all = await components(
    { actions: [], policy: () => ({ group: 'web', voters: undefined, ...policy }) },
    (_subject, by) => by === 'restart',
    { bootMs: 10, recordsElsewhere: true, ...options },
  );
  return { ...all, transcript: new Transcript(all.world) };
}

const phaseIs = ({ world }: Pick<Components, 'world'>, kind: string) =>
  world.clock.until(() => world.agent!.engine.incidents().at(-1)?.phase.kind === kind);

const STORIES: Record<string, () => Promise<Transcript>> = {
  '01-crash': async () => {
    const { world, transcript } = await programs();
    transcript.remark('A killed program comes back by a reflex.');
    world.kill('n2');
    await phaseIs({ world }, 'resolved');
    return transcript;
  },
  '02-hang': async () => {
    const { world, transcript } = await programs();
    transcript.remark('A stopped process is fenced. Nothing is started before the kernel confirms its end.');
    world.living('n2')!.silent = true;
    await phaseIs({ world }, 'resolved');
    return transcript;
  },
  '03-next-rung': async () => {
    const { world, ill } = await components(
      { actions: ['relocate'], policy: () => ({ group: 'web', voters: undefined }) },
      (_subject, by) => by === 'relocate',
      { bootMs: 10, recordsElsewhere: true },
    );
    const transcript = new Transcript(world);
    transcript.remark('A restart does not cure a failing probe, so the next rung moves the program.');
    ill.add('n2');
    await phaseIs({ world }, 'resolved');
    return transcript;
  },
  '04-approval': async () => {
    const { world, agent, transcript } = await programs({ mode: 'passive' });
    transcript.remark('In mode passive the plan waits. The approval counts only if a new diagnosis agrees with the old one.');
    world.kill('n2');
    await phaseIs({ world }, 'awaiting-approval');
    const { id, phase } = agent.engine.incidents()[0]!;
    void agent.engine.approve(id, { by: 'ada', fingerprint: 'fingerprint' in phase ? phase.fingerprint : '' });
    await phaseIs({ world }, 'resolved');
    return transcript;
  },
  '05-restart-of-a-broken-program': async () => {
    let isBroken = false;
    const { world, agent, transcript } = await programs({}, { failing: () => isBroken, bootMs: 15 });
    transcript.remark('An operator restarts a program that cannot start any more. Its retries back off, and end in a page.');
    isBroken = true;
    world.logs.set('n2', ['app.conf not found']);
    void agent.engine.restart('n2', ADA);
    await phaseIs({ world }, 'escalated');
    transcript.remark('Starts go on after the page. Once the file is back, one of them succeeds.');
    isBroken = false;
    await phaseIs({ world }, 'resolved');
    return transcript;
  },
  '06-pause': async () => {
    const { world, agent, transcript } = await programs();
    transcript.remark('During a pause a crash is diagnosed and planned for. The plan is carried out when the pause ends.');
    agent.engine.pause({ forMs: 3000, by: 'ada' });
    world.kill('n2');
    await phaseIs({ world }, 'resolved');
    return transcript;
  },
  '07-agent-dies': async () => {
    const { world, agent, transcript } = await programs();
    transcript.remark('The agent dies right after a start, before it has written down the pid.');
    world.onStart = () => agent.kill();
    world.kill('n2');
    await world.clock.advance(100);
    transcript.remark('The next agent finds the process by the token of the intent, and starts nothing.');
    world.startAgent();
    await phaseIs({ world }, 'resolved');
    return transcript;
  },
  '08-planned-stop': async () => {
    const { world, agent, transcript } = await programs();
    transcript.remark('A planned stop opens no incident. The program is started again at its end.');
    void agent.engine.plannedStop('n2', 1000, 'ada');
    await world.clock.advance(1500);
    return transcript;
  },
  '09-host-cut-off': async () => {
    const { world } = await fleet({}, { bootMs: 10 });
    const transcript = new Transcript(world, 'n1');
    transcript.remark('Host a is cut off. It ends n1 before the controller lets another host start it.');
    world.cutOff.add('a');
    await world.clock.until(() => stored(world).some(({ phase }) => phase.kind === 'resolved'));
    return transcript;
  },
  '10-hooks': async () => {
    const { world, agent, transcript } = await programs({ hooks: ['check', 'after-stop', 'before-start'] });
    transcript.remark('An ordered restart runs the check first. The next start waits for the hook that follows the stop.');
    void agent.engine.restart('n2', ADA);
    await phaseIs({ world }, 'resolved');
    return transcript;
  },
  '11-late-answer': async () => {
    const { world, transcript } = await programs();
    world.kill('n2');
    await phaseIs({ world }, 'verifying');
    await world.clock.advance(100);
    transcript.remark('It exits again during its soak. The answer of that verification comes late, and is dropped.');
    world.kill('n2');
    await phaseIs({ world }, 'resolved');
    return transcript;
  },
};

it.each(Object.keys(STORIES))('%s goes as its transcript says', async (name) => {
  const { text } = await STORIES[name]!();
  const path = join(FOLDER, `${name}.txt`);
  if (process.env.UPDATE_GOLDEN === '1') writeFileSync(path, text);
  expect(text).toBe(readFileSync(path, 'utf8'));
});

it('every transcript has its story', () => {
  const names = readdirSync(FOLDER).filter((name) => name.endsWith('.txt'));
  expect(names.sort()).toEqual(Object.keys(STORIES).map((name) => `${name}.txt`));
});
