// Puts a fault into the last service of a drawn chain, under the production engine, driver and diagnosis in virtual time. It checks
// that no sound program in front is restarted, and that a restart which cures is still made.
import type { Millis } from '@reknit/base';
import { createAgentCore } from '@reknit/engine';
import type { ProcessComponent } from '@reknit/kinds';
import { type ExaminationRequest, NO_STORE } from '@reknit/model';
import { sleep } from '@reknit/runtime';
import { createWorld, Prng } from '@reknit/runtime/simulated';
import { Programs, program } from '../rollout/programs.js';
import { type Service, Services } from './services.js';

/**
 * `stuck` ends with the process, and `bug` and `stopped` end after a while. `bug-and-stuck-front` also leaves the first service
 * failing until that is restarted.
 */
const FAULTS = ['stuck', 'bug', 'stopped', 'bug-and-stuck-front'] as const;

const HEALTHY_MS: Millis = 20_000;
/** It is shorter than the wait after which a program in front gets a trial in any case. */
const FAULT_MS: Millis = 100_000;
const CURE_MS: Millis = 50_000;
const PROBE_EVERY_MS: Millis = 1000;
const EXAMINATION_MS: Millis = 300;
const PROMISE_TURNS = 16;

export interface ChainResult {
  readonly services: readonly Service[];
  readonly fault: (typeof FAULTS)[number];
  /** The instances that were started again, in order. */
  readonly restarted: readonly string[];
  readonly violations: readonly string[];
}

const pick = <Item>(prng: Prng, items: readonly Item[]): Item => items[prng.below(items.length)]!;

function drawServices(prng: Prng, fault: ChainResult['fault']): readonly Service[] {
  const names = ['edge', 'shop', 'orders', 'prices'].slice(0, pick(prng, [2, 3, 4]));
  return names.map((name, at) => ({
    name,
    isProxy: at === 0 && fault !== 'bug-and-stuck-front' && prng.chance(0.5),
    probe: at === 0 ? 'deep' : pick(prng, ['deep', 'shallow', 'none'] as const),
    declaresCallee: at + 1 < names.length && prng.chance(0.5),
    logsOwnErrors: prng.chance(0.5),
  }));
}

function declare({ name, probe, declaresCallee }: Service, callee: Service | undefined): ProcessComponent {
  const { detect, policy, ...rest } = program(name, 'v1', 1);
  return {
    ...rest,
    detect: probe === 'none' ? [] : detect.map((spec) => ({ ...spec, everyMs: PROBE_EVERY_MS })),
    policy: { ...policy, dependsOn: declaresCallee && callee !== undefined ? [callee.name] : [] },
  };
}

export async function runChain(seed: number): Promise<ChainResult> {
  const prng = new Prng(`chain ${seed}`);
  const fault = pick(prng, FAULTS);
  const drawn = drawServices(prng, fault);
  const world = createWorld({ seed });
  const machine = world.machine('host');
  const runtime = machine.boot();
  const programs: Programs = new Programs(world, machine, (subject) => services.probe(subject));
  const services = new Services(drawn, programs, () => runtime.clock.wall());
  const components = drawn.map((each, at) => declare(each, drawn[at + 1]));
  const driver = Object.assign(programs.driver(runtime, components, []), {
    examine: (subject: string, request: ExaminationRequest) =>
      sleep(runtime.clock, EXAMINATION_MS).then(() => services.examine(subject, request)),
    traffic: (subject: string) => services.traffic(subject),
  });
  const { engine, start } = createAgentCore({
    runtime,
    driver,
    store: NO_STORE,
    journal: '/agent',
    observer: 'agent',
    health: {},
  });
  const advance = async (forMs: Millis): Promise<void> => {
    for (const end = world.now + forMs; world.now < end; world.step())
      for (let turn = 0; turn < PROMISE_TURNS; turn++) await undefined;
  };
  void start();
  await advance(HEALTHY_MS);

  const [front, last] = [`${drawn[0]!.name}-1`, `${drawn.at(-1)!.name}-1`];
  const sound = [...programs.launched];
  const restarted = (): readonly string[] => programs.launched.slice(sound.length).map(({ subject }) => subject);
  const violations = services.request(0) === 'good' ? [] : ['the chain does not serve before its fault'];
  if (fault === 'stopped') void engine.plannedStop(last, FAULT_MS, 'ada');
  else services.isBroken = (process) => process.subject === last && (fault !== 'stuck' || sound.includes(process));
  await advance(FAULT_MS / 2);
  for (const { id, phase } of engine.incidents())
    if (phase.kind === 'awaiting-approval') void engine.approve(id, { by: 'ada', fingerprint: phase.fingerprint });
  await advance(FAULT_MS / 2);
  if (fault === 'stuck' && services.request(0) !== 'good') violations.push(`${last} has not got the restart that cures it`);

  services.isBroken = (process) => fault === 'bug-and-stuck-front' && process.subject === front && sound.includes(process);
  const whileBehind = restarted();
  await advance(CURE_MS);
  const inFront = (fault === 'bug-and-stuck-front' ? whileBehind : restarted()).filter((subject) => subject !== last);
  violations.push(...inFront.map((subject) => `${subject} is sound, and was restarted for the fault of ${last}`));
  if (services.request(0) !== 'good') violations.push('the chain does not serve after its fault');
  return { services: drawn, fault, restarted: restarted(), violations };
}
