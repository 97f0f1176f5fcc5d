// This file gives one agent process the production driver for the sample services. Its starts and signals are effects at which
// the agent may die, and they are recorded for the checks.
import type { Millis } from '@reknit/base';
import { Detectors, type Instruments, type ProbeSpec } from '@reknit/diagnosis';
import { LAUNCH_VARIABLE, type ProcessGroups } from '@reknit/linux';
import type { Driver, ProbeOutcome } from '@reknit/model';
import { componentDriverOf, ProcessDriver, type ProcessPlatform } from '@reknit/programs';
import type { Processes, ProcessIdentity, Runtime } from '@reknit/runtime';
import type { ActionLog, AgentAction } from '../action-log.js';
import { type AgentContext, latency } from '../agent-context.js';
import { type SampleServices, subjectOf } from './sample-services.js';

const DIRECTORY = '/agent/components';
/** A component uses this share of a processor. */
const SHARE_AT_WORK = 0.01;
/** A start by a dead agent does not happen, and returns this placeholder. */
const NO_PROCESS: ProcessIdentity = { pid: 0, startTime: 0 };

export interface SampleServicesContext extends Omit<AgentContext, 'supervisedMembers'> {
  readonly sampleServices: SampleServices;
  /** The agent's runtime on the machine of the sample services. It has its own disk. */
  readonly runtime: Runtime;
  readonly agent: string;
  readonly actions: ActionLog;
}

export function sampleServicesDriver(scope: SampleServicesContext): Driver {
  const runtime: Runtime = { ...scope.runtime, processes: processesOf(scope) };
  const instruments = instrumentsOf(scope);
  return componentDriverOf(
    new ProcessDriver({
      runtime,
      components: scope.sampleServices.components,
      directory: DIRECTORY,
      instruments,
      detectors: new Detectors({ runtime, instruments }),
      platform: platformOf(scope),
    }),
  );
}

function processesOf({ sampleServices, runtime, life, world, agent, actions }: SampleServicesContext): Processes {
  const { processes, clock } = runtime;
  const tell = (callback: () => void): void => void clock.soon(callback);
  return {
    self: processes.self,
    spawn: (options, onExit) => {
      if (!life.mayAct()) return NO_PROCESS;
      const { command, env = {} } = options;
      const subject = subjectOf(command);
      const action: AgentAction = { at: world.now, agent, kind: 'start', subject, token: env[LAUNCH_VARIABLE] ?? '' };
      actions.add(action);
      if (sampleServices.processOf(subject) !== undefined) actions.collision(action);
      const process = processes.spawn(options, (exit) => tell(() => onExit(exit)));
      sampleServices.launched(process, { subject, environment: env });
      return process;
    },
    identify: (pid) => processes.identify(pid),
    state: (process) => processes.state(process),
    signal: (process, signal) => life.mayAct() && processes.signal(process, signal),
    watch: (process, onGone) => processes.watch(process, () => tell(onGone)),
  };
}

/** No simulated process has children, so each one is its own process group. */
function groupsOf({ sampleServices, runtime: { processes }, life, world, agent, actions }: SampleServicesContext): ProcessGroups {
  const isAlive: ProcessGroups['isAlive'] = ({ leader }) => processes.state(leader) !== 'gone';
  return {
    isAlive,
    signal: (group, signal) => {
      if (!isAlive(group) || !life.mayAct()) return false;
      const subject = sampleServices.nameOf(group.leader);
      if (signal !== 'SIGCONT') actions.add({ at: world.now, agent, subject, kind: signal === 'SIGKILL' ? 'fence' : 'stop' });
      return processes.signal(group.leader, signal === 'SIGKILL' || signal === 'SIGCONT' ? signal : 'SIGTERM');
    },
    marked: (name) => sampleServices.marked(name),
    variableOf: (pid, name) => sampleServices.environmentOf(pid)[name],
  };
}

const platformOf = (scope: SampleServicesContext): ProcessPlatform => ({
  groups: groupsOf(scope),
  modifiedAt: () => 0,
  endOf: () => undefined,
  rotate: () => undefined,
  readEffort: () => ({ ranMs: SHARE_AT_WORK * scope.world.now, queuedMs: 0 }),
  lookAt: () => [],
});

/** The services are probed by HTTP and by TCP. */
function instrumentsOf({ sampleServices, world, prng, life, onActivity }: SampleServicesContext): Instruments {
  const ask = (probe: ProbeSpec, timeout: Millis, settle: (outcome: ProbeOutcome) => void): void => {
    if (probe.kind === 'http') sampleServices.ask(portIn(probe.url), timeout, settle);
    else if (probe.kind === 'tcp') settle(sampleServices.connect(portIn(probe.address)));
    else throw new Error(`nobody here answers ${probe.kind}`);
  };
  return {
    ask: (probe, timeout) =>
      new Promise((resolve) => {
        const hear = life.hears((outcome: ProbeOutcome) => {
          onActivity();
          resolve({ outcome, detail: outcome });
        });
        world.after(latency(prng), () => ask(probe, timeout, (outcome) => world.after(latency(prng), () => hear(outcome))));
      }),
    scrape: async () => ({ kind: 'none', detail: 'nobody here has metrics' }),
    tail: () => ({ read: () => ({ lines: [], skippedBytes: 0, position: undefined }), close: () => undefined }),
    room: async () => undefined,
  };
}

const portIn = (address: string): number => Number(/:(\d+)/.exec(address)?.[1]);
