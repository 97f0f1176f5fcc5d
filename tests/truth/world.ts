// What the truth checker needs from a world, real or virtual, and what it records. All times are the world's wall clock in ms.

export const HOSTS = ['a', 'b', 'c'] as const;
export type Host = (typeof HOSTS)[number];

/**
 * `orders` is one movable instance with `whenCutOff: stop`. `web` is three instances with `whenCutOff: run`, which start on a
 * host each. Both may run on all hosts. `db` is a primary with two replicas.
 */
export const INSTANCES = { orders: 1, web: 3, db: 3 } as const;
export type Component = keyof typeof INSTANCES;
export const PROGRAMS: readonly Component[] = ['orders', 'web'];

export const instancesOf = (component: Component): string[] =>
  Array.from({ length: INSTANCES[component] }, (_, at) => `${component}-${at + 1}`);

/** What every world declares in reknit.yaml, besides one page channel with `resolved: true` and any backup. */
export const DECLARED = {
  probe: { everyMs: 1000, timeoutMs: 2000, failures: 3 },
  startWithinMs: 15_000,
  verifyEveryMs: 30_000,
} as const;

/**
 * `members`: each host runs a member with the host's name, or `n1` if it is the only host.
 * `external`: the store is not supervised, so no backup can be declared.
 */
export type StoreKind = 'members' | 'external';

/**
 * `programs`: `orders` and `web`. `jobs`: `web` and its migration, which has the same version and runs on the last host.
 * `redis`: `db`, in memory only. `postgres`: `db`, with a synchronous replica. `keyspaces`: `web` and a sharded keyspace.
 */
export const WORKLOADS = ['programs', 'jobs', 'redis', 'postgres', 'keyspaces'] as const;
export const JOB = 'migrate';
export const KEYSPACE = 'carts';

export interface Deployment {
  /** A single host has no `fleet:` in its file. */
  readonly hosts: readonly Host[];
  readonly store: StoreKind;
  readonly workload: (typeof WORKLOADS)[number];
  /** Each host keeps an upstream file of `web`. Only the virtual world has them. */
  readonly hasProxy?: boolean | undefined;
  /** Each component has one port on every host, and a checked client there. Only the virtual world has them. */
  readonly hasClients?: boolean | undefined;
}

export const fleetOn = (store: StoreKind): Deployment => ({ hosts: HOSTS, store, workload: 'programs' });
export const isFleet = ({ hosts }: Deployment): boolean => hosts.length > 1;
export const hasDatabase = ({ workload }: Deployment): boolean => workload === 'redis' || workload === 'postgres';
/** It goes to a folder, with a key. */
export const hasBackup = ({ store, workload }: Deployment): boolean => store === 'members' && workload === 'programs';
export const componentsOf = (deployment: Deployment): readonly Component[] =>
  deployment.workload === 'programs' ? PROGRAMS : [hasDatabase(deployment) ? 'db' : 'web'];

/** `crash` exits at once and at every start. The others accept connections, and answer 503 or nothing. */
export const BREAKAGES = ['crash', '503', 'hang'] as const;
export type Breakage = (typeof BREAKAGES)[number];
/** This version of `web` works, but its migration fails. */
export const UNMIGRATED = 'v-unmigrated';

/**
 * `remove`: the folder is gone, as an unmounted share. `swap`: an empty folder is in its place. `fill`: writes fail with ENOSPC.
 * `damage`: a byte is flipped in a log file that the newest state needs, or in every snapshot.
 */
export type PlaceFault = 'remove' | 'swap' | 'fill' | 'damage';

/** The value of the program's variable VERSION. A version with the name of a breakage is broken in that way on every host. */
type Versions = Readonly<Record<Component, string>>;
export const FIRST_VERSIONS: Versions = { orders: 'v1', web: 'v1', db: 'v1' };

/** What changes in reknit.yaml. With an alias, the external store is listed under a second name too. */
export type Edition = Versions & { readonly hasStoreAlias: boolean };
export const FIRST_EDITION: Edition = { ...FIRST_VERSIONS, hasStoreAlias: false };

/** What an operator types on one host. `apply` reads reknit.yaml, and `cancel` is `apply --cancel`. */
export type Command = { readonly fleet?: boolean } & (
  | { readonly name: 'drain' | 'undrain'; readonly host: Host }
  | { readonly name: 'stop' | 'start' | 'restart' | 'switchover'; readonly component: Component }
  | { readonly name: 'mode'; readonly component: Component; readonly mode: 'passive' | 'declared' }
  | { readonly name: 'order'; readonly order: 'restart' | 'reload' | 'repair' | 'replace'; readonly subject: string }
  | { readonly name: 'approve' | 'reject' | 'acknowledge'; readonly incident: string }
  | { readonly name: 'scale'; readonly component: Component; readonly instances: number }
  | { readonly name: 'apply' | 'cancel' | 'rollback' | 'rebalance' }
);

/** Commands for the whole deployment. operator.ts types them on the hosts. */
export type CommandStep = ComponentCommand | HostCommand;

type HostCommand = { readonly component?: undefined } & (
  | { readonly kind: 'restart-member' | 'repair-member' | 'drain' | 'undrain'; readonly host: Host }
  | { readonly kind: 'change-store' | 'rebalance' }
);

/** In a fleet a rollout is ordered once, with `--fleet`, unless it goes `host by host`. */
type ComponentCommand = { readonly component: Component; readonly way?: 'host by host' } & (
  | { readonly kind: 'stop' | 'start' | 'restart' | 'scale-to-zero' | 'scale-back' | 'switchover' }
  | { readonly kind: 'restart-instance' | 'reload' | 'recreate'; readonly instance: string }
  | { readonly kind: 'mode'; readonly mode: 'passive' | 'declared' }
  /** They concern a plan that waits for an approval. */
  | { readonly kind: 'approve' | 'reject' | 'acknowledge' }
  /** The version is the one that must run afterwards. */
  | { readonly kind: 'apply' | 'rollback'; readonly version: string }
  /** Both apply a broken version. Reknit must undo it, by itself or when it is told to. */
  | { readonly kind: 'apply-broken' | 'cancel'; readonly how: Breakage | typeof UNMIGRATED }
);

const COMMAND_KINDS: readonly Step['kind'][] = [
  'stop',
  'start',
  'restart',
  'scale-to-zero',
  'scale-back',
  'apply',
  'rollback',
  'apply-broken',
  'cancel',
  'switchover',
  'restart-instance',
  'reload',
  'recreate',
  'mode',
  'approve',
  'reject',
  'acknowledge',
  'restart-member',
  'repair-member',
  'change-store',
  'drain',
  'undrain',
  'rebalance',
];
export const isCommand = (step: Step): step is CommandStep => COMMAND_KINDS.includes(step.kind);

export type Step = FaultStep | CommandStep;

/** Those of a component's instances, or those at which the agents tell proxies the primary. */
export type Ports = Component | 'routes';

/** Only the virtual world can make these. */
export type LinkStep =
  /** Cuts a host off from the others, the store and the checker's requests. Its pages still arrive. */
  | { readonly kind: 'cut-off'; readonly host: Host }
  | { readonly kind: 'reconnect'; readonly host: Host }
  /** Drops the packets from one host to another. Both still reach the third, the external store and the checker. */
  | { readonly kind: 'cut-link'; readonly from: Host; readonly to: Host }
  /** A firewall on the hosts `on` drops what the hosts `from` send to these ports. */
  | { readonly kind: 'block-ports'; readonly ports: Ports; readonly on: readonly Host[]; readonly from: readonly Host[] }
  | { readonly kind: 'mend-link' | 'open-ports' };

export type FaultStep =
  | LinkStep
  | { readonly kind: 'nothing' }
  /** Kills every process of these hosts at once. Their disks stay. */
  | { readonly kind: 'lose-hosts'; readonly hosts: readonly Host[] }
  /** `reknit down`. */
  | { readonly kind: 'stop-host'; readonly host: Host }
  /** `reknit down --fleet`, typed on this host. */
  | { readonly kind: 'stop-fleet'; readonly host: Host }
  /** `reknit up` on lost or stopped hosts. It does not wait for a quorum. */
  | { readonly kind: 'start-hosts'; readonly hosts: readonly Host[] }
  /** Kills the agent alone. Its member and its instances go on until `start-hosts` starts another. Only the virtual world can do it. */
  | { readonly kind: 'kill-agent'; readonly host: Host }
  /** These two concern an external store. Members are lost with their hosts. */
  | { readonly kind: 'lose-store' }
  | { readonly kind: 'start-store' }
  /** It affects the instances that run on these hosts, now or later, or `only` some of them. A database hangs until it is killed. */
  | {
      readonly kind: 'break-program';
      readonly component: Component;
      readonly hosts: readonly Host[];
      readonly how: Breakage;
      readonly only?: readonly string[];
    }
  /** A plan may name the `primary`. The world and the history get the instance that is meant. */
  | { readonly kind: 'kill-instance'; readonly instance: string }
  /** Redis reaches `maxmemory`, the disk of PostgreSQL's primary is full, or a client writes to the keyspace until it is refused. */
  | { readonly kind: 'fill' | 'make-room' }
  /** The replicas of the database stay connected, but receive nothing. */
  | { readonly kind: 'lag' | 'catch-up' }
  /** All processes get a fifth of the time. */
  | { readonly kind: 'starve' | 'relieve' }
  /** Mends the program on all hosts. It also does what an operator must: `reknit restart` for what Reknit has given up. */
  | { readonly kind: 'mend-program'; readonly component: Component }
  /** `reknit pause` and `reknit resume` for a whole host. */
  | { readonly kind: 'begin-maintenance'; readonly host: Host }
  | { readonly kind: 'end-maintenance'; readonly host: Host }
  | { readonly kind: 'break-place'; readonly how: PlaceFault }
  /** Puts the original folder back, makes room, or undoes the damage. */
  | { readonly kind: 'mend-place' }
  /** Writes a new key into the declared file on all hosts, or the original one again. */
  | { readonly kind: 'change-key' }
  | { readonly kind: 'restore-key' }
  /** Restores the backup elsewhere, runs it with the same place and key until it has backed up a write of its own, and stops it. */
  | { readonly kind: 'trial' }
  /** `reknit backup prune --remove-branch` with the trial's branch. */
  | { readonly kind: 'remove-trial' };

export interface PlannedStep {
  readonly step: Step;
  /** How long the checker watches before the next step. */
  readonly holdMs: number;
  /** The hold begins with the command, so that the next steps may meet it. */
  readonly isInBackground?: boolean;
  /** After the step, the run waits until the commands in the background have ended, or until all is healthy. */
  readonly awaits?: 'commands' | 'health';
  /** The index of its round. */
  readonly round?: number;
}

/** The run mends whatever is still broken after the last step. */
export interface Plan extends Deployment {
  readonly seed: number;
  readonly steps: readonly PlannedStep[];
}

/** What a client finds in the database or the keyspace. */
export interface Data {
  readonly serves: 'writes' | 'reads' | 'nothing';
  readonly primary?: string | undefined;
  /** The instances that hold the first write, or the keyspace if it does. */
  readonly copies: readonly string[];
  /** The promises of a failover that were broken so far, such as that of a single primary. */
  readonly breaches?: readonly string[];
}

/** What the checker's own requests find. None of it comes from Reknit's reports. */
export interface Reality {
  /** The hosts on which each instance that answers with 200 runs, by instance: `{ 'web-1': 'a' }`. */
  readonly serving: Readonly<Record<string, Host>>;
  /** The version with which each of them answers. */
  readonly versions?: Readonly<Record<string, string>>;
  /** The hosts whose member answers a request. It is empty with an external store. */
  readonly members: readonly Host[];
  /** The pid of each instance and member that answers: `{ 'web-1': 7, 'member/a': 8 }`. */
  readonly processes?: Readonly<Record<string, number>>;
  readonly data?: Data | undefined;
  /** Every copy that serves, as `web-1@a`. With `whenCutOff: run`, an instance may have two. */
  readonly servingCopies?: readonly string[] | undefined;
  /** What the upstream file of each host lists: `{ a: ['web-1@a'] }`. */
  readonly listed?: Readonly<Partial<Record<Host, readonly string[]>>> | undefined;
  /** The versions whose migration has finished. */
  readonly migrated?: readonly string[] | undefined;
}

/** The result of `reknit restore` with the declared place and key. If it demands `--branch`, the world picks production's. */
export type Restored =
  | { readonly ok: false; readonly error: string }
  /** `writes` has the numbers given to `write`. `foreign` says that it holds a trial's write. */
  | { readonly ok: true; readonly writes: readonly number[]; readonly foreign: boolean };

export type State = 'ok' | 'degraded' | 'down' | 'unknown';

/** The part of `reknit status --json` that is judged. Older versions have no `conditions`. */
export interface Status {
  readonly exitCode: number;
  readonly health: string;
  readonly openIncidents?: readonly { readonly id: string; readonly subject: string; readonly phase: string }[];
  readonly conditions?: readonly {
    readonly id: string;
    readonly state: State;
    readonly reason?: string;
    readonly unsteady?: string;
  }[];
  readonly backup?: {
    readonly lostSeconds: number | null;
    readonly verified: { readonly time: number } | null;
  } | null;
}

/** The part of a page that is judged, and when it arrived. Older versions have no `conditions`. */
export interface ReceivedPage {
  /** The severities or components that its channel has chosen, if any. */
  readonly filter?: string;
  readonly receivedAt: number;
  readonly key: string;
  readonly incident: string;
  readonly subject: string;
  readonly text: string;
  readonly code?: string;
  readonly alertCode?: string;
  readonly severity?: string;
  /** The fleet's name of the host that sent it. */
  readonly host?: string;
  readonly resolved?: boolean;
  readonly outage?: boolean;
  readonly conditions?: readonly string[];
  readonly rootCause?: { readonly name: string };
}

/** What one host shows at one instant. Each list of instances has the word for their state, by name. */
export interface View {
  readonly at: number;
  readonly host: Host;
  /** The page that this host has sent at that instant. */
  readonly page?: ReceivedPage | undefined;
  readonly status: {
    readonly health: string;
    readonly conditions: readonly {
      readonly id: string;
      readonly state: State;
      readonly outage?: boolean | undefined;
      readonly expected?: boolean | undefined;
      readonly unsteady?: string | undefined;
      readonly isDatabase?: boolean;
    }[];
    readonly instances: Readonly<Record<string, string>>;
    /** The instances that another host reports as its own. */
    readonly alsoElsewhere: readonly string[];
  };
  readonly why: { readonly isQuiet: boolean; readonly instances: Readonly<Record<string, string | undefined>> };
  readonly dashboard: { readonly isWell: boolean; readonly instances: Readonly<Record<string, string>> };
}

/** A deployment that was started. Calls overlap: `look` and `write` go on during every other call. */
export interface World {
  now(): number;
  wait(ms: number): Promise<void>;
  apply(step: FaultStep): Promise<void>;
  /** Changes reknit.yaml on all hosts. */
  writeFile(edition: Edition): void;
  /** Resolves when the command exits, with whether it has succeeded for this host, or with `fleet` for all that run. */
  command(host: Host, command: Command): Promise<boolean>;
  /** It gives up on a request after the probe's timeout. */
  look(): Promise<Reality>;
  /** Puts a key for this number and reads it linearizably. It returns false unless both succeed within about 2 s. */
  write(number: number): Promise<boolean>;
  restore(): Promise<Restored>;
  /** It is only asked of hosts that run. */
  status(host: Host): Promise<Status>;
  /** All pages so far, in the order of their arrival. */
  pages(): readonly ReceivedPage[];
  /** The requests of the checked clients that have ended so far. */
  requests?(): readonly Request[] | undefined;
  /** What each host has shown whenever it was asked for its status, or has sent a page. */
  views?(): readonly View[];
}

/** Something that happened at an unknown moment between two times. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

export interface Sample extends Span, Reality {
  /** The number of the write, and whether it was acknowledged. */
  readonly write: number;
  readonly stored: boolean;
}

/** A checked client has sent it to the proxy of its own host. */
export interface Request extends Span {
  readonly host: Host;
  readonly component: Component;
  readonly isServed: boolean;
}

export interface MadeStep extends Span {
  readonly step: Step;
  readonly round?: number | undefined;
  /** What a command has reported, apart from the hosts that were away before it had ended there. */
  readonly succeeded?: boolean;
  readonly unfinished?: readonly Host[];
}

export interface History extends Deployment {
  /** They are in the order of their ends. */
  readonly steps: readonly MadeStep[];
  readonly samples: readonly Sample[];
  readonly statuses: readonly (Span & { readonly host: Host; readonly status: Status })[];
  readonly restores: readonly (Span & { readonly restored: Restored })[];
  readonly pages: readonly ReceivedPage[];
  readonly requests?: readonly Request[] | undefined;
  readonly views?: readonly View[] | undefined;
}
