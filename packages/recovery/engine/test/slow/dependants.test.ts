// An application fails its probes, or waits in silence, for as long as its database is ill. A restart of it would heal nothing.
import { describe, expect, it } from 'vitest';
import { components } from '../support/components.js';

const [DATABASE, APPLICATION] = ['n1', 'n2'];

/** The database is not repaired in any way that helps. */
async function stack(skills = {}) {
  let broken = false;
  const policy = (subject) => ({ group: subject, voters: undefined, dependsOn: subject === APPLICATION ? [DATABASE] : [] });
  const { world, agent, ill } = await components({ actions: [], policy, ...skills }, (subject) => subject === APPLICATION, {
    recordsElsewhere: true,
    failing: (subject) => broken && subject === DATABASE,
  });
  const application = world.living(APPLICATION)!;
  const faults = {
    'cannot start': () => {
      broken = true;
      world.kill(DATABASE);
    },
    'answers badly': () => ill.add(DATABASE),
  };
  const symptoms = {
    'fails its probe': () => ill.add(APPLICATION),
    'waits in silence': () => {
      application.silence = { since: world.clock.now(), how: 'idle' };
    },
  };
  const mendDatabase = async () => {
    broken = false;
    ill.delete(DATABASE);
    await world.clock.until(() => agent.stateOf(DATABASE) === 'living');
  };
  const isUntouched = () => world.living(APPLICATION) === application;
  return { world, agent, ill, application, faults, symptoms, mendDatabase, isUntouched };
}

describe.each(['cannot start', 'answers badly'])('while a database %s', (fault) => {
  describe.each(['fails its probe', 'waits in silence'])('an application that %s', (symptom) => {
    async function afterOutage() {
      const made = await stack();
      made.faults[fault]();
      await made.world.clock.advance(1000);
      made.symptoms[symptom]();
      await made.world.clock.advance(120_000);
      expect(made.isUntouched()).toBe(true);
      await made.mendDatabase();
      return made;
    }

    it('is left alone, and has time to reconnect afterwards', async () => {
      const { world, agent, ill, application, isUntouched } = await afterOutage();
      await world.clock.advance(5000);
      ill.clear();
      application.silence = undefined;
      await world.clock.advance(40_000);
      expect(isUntouched()).toBe(true);
      expect(agent.engine.status().open).toEqual([]);
    });

    it('is restarted if it does not recover with the database', async () => {
      const { world, agent, isUntouched } = await afterOutage();
      await world.clock.advance(60_000);
      expect(isUntouched()).toBe(false);
      expect(agent.engine.status().open).toEqual([]);
    });
  });
});

it('an application that the kernel shows as stopped is replaced beside an ill database', async () => {
  const { world, application, faults, isUntouched } = await stack();
  faults['answers badly']();
  await world.clock.advance(60_000);
  application.silent = true;
  await world.clock.advance(20_000);
  expect(isUntouched()).toBe(false);
});

it('an illness of the database that the application has long lived with does not hold back its repair', async () => {
  const { world, faults, symptoms, isUntouched } = await stack();
  faults['answers badly']();
  await world.clock.advance(310_000);
  symptoms['fails its probe']();
  await world.clock.advance(20_000);
  expect(isUntouched()).toBe(false);
});

it('a database that serves with a low disk holds back the repair of a hung application for five minutes only', async () => {
  let signals = () => [];
  const { world, symptoms, isUntouched } = await stack({ signals: (subject) => (subject === DATABASE ? signals() : []) });
  const low = { kind: 'disk-space', name: '/data', low: true, freeBytes: 1, totalBytes: 1e9, shrinkingBytesPerSecond: 0 };
  signals = () => [{ ...low, at: world.clock.wall() }];
  await world.clock.advance(10_000);
  symptoms['waits in silence']();
  await world.clock.advance(240_000);
  expect(isUntouched()).toBe(true);
  await world.clock.advance(90_000);
  expect(isUntouched()).toBe(false);
});
