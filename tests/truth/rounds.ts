// A round puts a deployment into a state, gives an operation, makes a fault, and mends all. These tables say which rounds exist,
// and which steps each one has. Pure.
import type { COMMANDS } from '@reknit/host/commands';
import {
  type Breakage,
  type Component,
  type Deployment,
  type FaultStep,
  type Host,
  hasBackup,
  hasDatabase,
  instancesOf,
  isFleet,
  type Step,
  UNMIGRATED,
} from './world.js';

export interface Round {
  readonly state: keyof typeof STATES;
  readonly operation: keyof typeof OPERATIONS;
  readonly fault: keyof typeof FAULTS;
  /** The state, the operation and the fault concern this component, unless they concern a host or the store. */
  readonly component: Component;
}

export interface Setting extends Deployment {
  readonly component: Component;
}

/** What else is drawn for a round. */
export interface Details extends Setting {
  readonly host: Host;
  /** In a fleet it differs from `host`. */
  readonly other: Host;
  readonly how: Breakage;
  /** The version that runs, and one that has never run. */
  readonly version: string;
  readonly nextVersion: string;
}

export interface Choice<Made> {
  readonly make: (details: Details) => Made;
  /** Without it the choice fits every setting. */
  readonly fits?: (setting: Setting) => boolean;
  /** The settings in which the real world can make it too. The default is all that it fits. */
  readonly isReal?: (setting: Setting) => boolean;
}

interface Operation extends Choice<Step> {
  /** The entries of the command table that it reaches, with its preparation and its mend. */
  readonly sends: readonly (keyof typeof COMMANDS)[];
  /** These steps come before the state. */
  readonly prepare?: (details: Details) => readonly Step[];
}

const never = (): boolean => false;
const isProgram = ({ component }: Setting): boolean => component !== 'db';
const isDatabase = ({ component }: Setting): boolean => component === 'db';
const hasSeveral = ({ component }: Setting): boolean => instancesOf(component).length > 1;
const hasKeyspace = ({ workload }: Setting): boolean => workload === 'keyspaces';
const isExternal = ({ store }: Setting): boolean => store === 'external';
const nothing = (): FaultStep => ({ kind: 'nothing' });

const crashing =
  (count: number) =>
  ({ component, hosts }: Details): Step => {
    return { kind: 'break-program', component, hosts, how: 'crash', only: instancesOf(component).slice(-count) };
  };

export const STATES = {
  sound: { make: nothing },
  full: {
    make: () => ({ kind: 'fill' }),
    fits: (setting) => hasDatabase(setting) || hasKeyspace(setting),
    isReal: (setting) => hasDatabase(setting) || !isFleet(setting),
  },
  lagging: { make: () => ({ kind: 'lag' }), fits: hasDatabase, isReal: never },
  'one-down': { make: crashing(1), fits: hasSeveral, isReal: isProgram },
  'one-left': { make: crashing(2), fits: hasSeveral, isReal: isProgram },
  'mid-rollout': { make: ({ component, nextVersion }) => ({ kind: 'apply', component, version: `${nextVersion}-early` }) },
  'short-of-cpu': { make: () => ({ kind: 'starve' }), isReal: never },
} as const satisfies Record<string, Choice<Step>>;

const applyNext = ({ component, nextVersion }: Details): Step => ({ kind: 'apply', component, version: nextVersion });
const killOne = ({ component }: Details): FaultStep => ({
  kind: 'kill-instance',
  instance: component === 'db' ? 'primary' : `${component}-1`,
});

const order =
  (kind: 'restart-instance' | 'reload' | 'recreate') =>
  ({ component }: Details): Step => ({ kind, component, instance: `${component}-1` });

const decision = (kind: 'approve' | 'reject' | 'acknowledge'): Operation => ({
  sends: ['mode', kind],
  prepare: (details) => [{ kind: 'mode', component: details.component, mode: 'passive' }, killOne(details)],
  make: ({ component }) => ({ kind, component }),
});

export const OPERATIONS = {
  none: { sends: [], make: nothing },
  stop: { sends: ['planned-stop', 'restart'], make: ({ component }) => ({ kind: 'stop', component }), fits: isProgram },
  scale: { sends: ['change', 'apply'], make: ({ component }) => ({ kind: 'scale-to-zero', component }), fits: isProgram },
  restart: { sends: ['restart-component'], make: ({ component }) => ({ kind: 'restart', component }) },
  apply: {
    sends: ['apply'],
    make: ({ component, nextVersion }) => ({ kind: 'apply', component, version: nextVersion, way: 'host by host' }),
    // The change of one host cannot run a migration on another.
    fits: (setting) => !isFleet(setting) || setting.workload !== 'jobs',
  },
  'apply-fleet': { sends: ['fleet-change'], make: applyNext, fits: isFleet },
  'apply-broken': { sends: ['apply'], make: ({ component, how }) => ({ kind: 'apply-broken', component, how }), fits: isProgram },
  'failed-migration': {
    sends: ['apply'],
    make: ({ component }) => ({ kind: 'apply-broken', component, how: UNMIGRATED }),
    fits: ({ workload }) => workload === 'jobs',
  },
  cancel: { sends: ['cancel-rollout'], make: ({ component }) => ({ kind: 'cancel', component, how: 'hang' }), fits: isProgram },
  rollback: {
    sends: ['apply'],
    prepare: (details) => [applyNext(details)],
    make: ({ component, version }) => ({ kind: 'rollback', component, version }),
  },
  'restart-instance': { sends: ['restart'], make: order('restart-instance') },
  reload: { sends: ['reload'], make: order('reload'), fits: isProgram },
  recreate: { sends: ['mend'], make: order('recreate'), fits: isProgram },
  switchover: { sends: ['switchover'], make: ({ component }) => ({ kind: 'switchover', component }), fits: isDatabase },
  approve: decision('approve'),
  reject: decision('reject'),
  acknowledge: decision('acknowledge'),
  pause: { sends: ['pause', 'resume'], make: ({ host }) => ({ kind: 'begin-maintenance', host }) },
  down: { sends: ['stop-all'], make: ({ host }) => ({ kind: 'stop-host', host }) },
  'down-fleet': { sends: ['stop-component', 'stop-all'], make: ({ host }) => ({ kind: 'stop-fleet', host }), fits: isFleet },
  drain: { sends: ['drain-host', 'undrain-host'], make: ({ host }) => ({ kind: 'drain', host }), fits: isFleet },
  rebalance: {
    sends: ['drain-host', 'undrain-host', 'rebalance'],
    prepare: ({ host }) => [
      { kind: 'drain', host },
      { kind: 'undrain', host },
    ],
    make: () => ({ kind: 'rebalance' }),
    fits: (setting) => isFleet(setting) && isProgram(setting),
  },
  'restart-member': { sends: ['restart'], make: ({ host }) => ({ kind: 'restart-member', host }), fits: hasKeyspace },
  'repair-member': { sends: ['mend'], make: ({ host }) => ({ kind: 'repair-member', host }), fits: hasKeyspace },
  'change-store': { sends: ['use-store'], make: () => ({ kind: 'change-store' }), fits: isExternal, isReal: never },
} as const satisfies Record<string, Operation>;

/** A fault of the network lasts long enough for the rule about clients. One that flaps is mended and made again all that time. */
interface Fault extends Choice<FaultStep> {
  readonly course?: 'lasts' | 'flaps';
}

const OF_NETWORK = { fits: isFleet, isReal: never, course: 'lasts' } as const;
const cutOff = ({ host }: Details): FaultStep => ({ kind: 'cut-off', host });
const cutLink = ({ host, other }: Details): FaultStep => ({ kind: 'cut-link', from: host, to: other });

export const FAULTS = {
  none: { make: nothing },
  'killed-instance': { make: killOne },
  'broken-program': {
    make: ({ component, host, how }) => ({
      kind: 'break-program',
      component,
      hosts: [host],
      how: component === 'db' ? 'hang' : how,
    }),
    isReal: isProgram,
  },
  'lost-host': { make: ({ host }) => ({ kind: 'lose-hosts', hosts: [host] }) },
  'killed-agent': { make: ({ host }) => ({ kind: 'kill-agent', host }), isReal: never },
  'cut-off': { make: cutOff, fits: isFleet, isReal: never },
  'blocked-port': {
    ...OF_NETWORK,
    make: ({ component, host, hosts }) => ({ kind: 'block-ports', ports: component, on: [host], from: hosts }),
  },
  'shut-out-host': {
    ...OF_NETWORK,
    make: ({ component, host, hosts }) => ({ kind: 'block-ports', ports: component, on: hosts, from: [host] }),
  },
  'blocked-route': {
    ...OF_NETWORK,
    make: ({ host, hosts }) => ({ kind: 'block-ports', ports: 'routes', on: hosts, from: [host] }),
    fits: (setting) => isFleet(setting) && isDatabase(setting),
  },
  'one-way-cut': { ...OF_NETWORK, make: cutLink },
  'flapping-host': { ...OF_NETWORK, make: cutOff, course: 'flaps' },
  'flapping-link': { ...OF_NETWORK, make: cutLink, course: 'flaps' },
  'lost-store': { make: () => ({ kind: 'lose-store' }), fits: isExternal },
  'lost-backup': { make: () => ({ kind: 'break-place', how: 'remove' }), fits: hasBackup },
} as const satisfies Record<string, Fault>;

export type WorldKind = 'virtual' | 'real';

const TARGETS: Readonly<Record<Deployment['workload'], readonly Component[]>> = {
  programs: ['orders', 'web'],
  jobs: ['web'],
  redis: ['db'],
  postgres: ['db'],
  keyspaces: ['web'],
};

function namesIn<Name extends string>(table: Record<Name, Choice<Step>>, setting: Setting, world: WorldKind): Name[] {
  const isPossible = ({ fits, isReal }: Choice<Step>): boolean =>
    fits?.(setting) !== false && (world === 'virtual' || isReal?.(setting) !== false);
  return (Object.keys(table) as Name[]).filter((name) => isPossible(table[name]));
}

/** A program is broken in one way at a time, and nothing more can happen once all hosts are down. */
function isConsistent(deployment: Deployment, { state, operation, fault }: Round): boolean {
  if (fault === 'broken-program' && state.startsWith('one-')) return false;
  const stopsAll = operation === 'down-fleet' || (operation === 'down' && !isFleet(deployment));
  return !stopsAll || fault === 'none';
}

export function roundsOf(deployment: Deployment, world: WorldKind): Round[] {
  const all = TARGETS[deployment.workload].flatMap((component) => {
    const setting = { ...deployment, component };
    return namesIn(STATES, setting, world).flatMap((state) =>
      namesIn(OPERATIONS, setting, world).flatMap((operation) =>
        namesIn(FAULTS, setting, world).map((fault) => ({ state, operation, fault, component })),
      ),
    );
  });
  return all.filter((round) => isConsistent(deployment, round));
}
