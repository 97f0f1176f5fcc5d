// What the truth checker needs from a world, real or virtual, and what it records. All times are the world's wall clock in ms.

export const HOSTS = ['a', 'b', 'c'] as const;
export type Host = (typeof HOSTS)[number];

/**
 * `orders` is one movable instance with `whenCutOff: stop`. `web` is three instances with `whenCutOff: run`, which start on a
 * host each. Both may run on all hosts.
 */
export const INSTANCES = { orders: 1, web: 3 } as const;
export type Component = keyof typeof INSTANCES;
export const COMPONENTS: readonly Component[] = ['orders', 'web'];

/** What every world declares in reknit.yaml, besides one page channel with `resolved: true` and any backup. */
export const DECLARED = {
  probe: { everyMs: 1000, timeoutMs: 2000, failures: 3 },
  startWithinMs: 15_000,
  verifyEveryMs: 30_000,
} as const;

/**
 * `members`: each host runs a member with the host's name, and a backup goes to a folder, with a key.
 * `external`: the store is not supervised, so no backup can be declared.
 */
export type StoreKind = 'members' | 'external';

/** `crash` exits at once and at every start. The others accept connections, and answer 503 or nothing. */
export type Breakage = 'crash' | '503' | 'hang';

/**
 * `remove`: the folder is gone, as an unmounted share. `swap`: an empty folder is in its place. `fill`: writes fail with ENOSPC.
 * `damage`: a byte is flipped in a log file that the newest state needs, or in every snapshot.
 */
export type PlaceFault = 'remove' | 'swap' | 'fill' | 'damage';

/** The value of the program's variable VERSION. A version with the name of a breakage is broken in that way on every host. */
export type Versions = Readonly<Record<Component, string>>;
export const FIRST_VERSIONS: Versions = { orders: 'v1', web: 'v1' };

/** What an operator types on one host. `apply` reads reknit.yaml, and `cancel` is `apply --cancel`. */
export type Command =
  | { readonly name: 'stop' | 'start' | 'restart'; readonly component: Component }
  | { readonly name: 'scale'; readonly component: Component; readonly instances: number }
  | { readonly name: 'apply' | 'cancel' | 'rollback' };

/** Commands for the whole fleet. operator.ts types them on each host. */
export type CommandStep = { readonly component: Component } & (
  | { readonly kind: 'stop' | 'start' | 'restart' | 'scale-to-zero' | 'scale-back' }
  /** The version is the one that must run afterwards. */
  | { readonly kind: 'apply' | 'rollback'; readonly version: string }
  /** Both apply a broken version. Reknit must undo it, by itself or when it is told to. */
  | { readonly kind: 'apply-broken' | 'cancel'; readonly how: Breakage }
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
];
export const isCommand = (step: Step): step is CommandStep => COMMAND_KINDS.includes(step.kind);

export type Step = FaultStep | CommandStep;

export type FaultStep =
  | { readonly kind: 'nothing' }
  /** Kills every process of these hosts at once. Their disks stay. */
  | { readonly kind: 'lose-hosts'; readonly hosts: readonly Host[] }
  /** `reknit down`. */
  | { readonly kind: 'stop-host'; readonly host: Host }
  /** `reknit up` on lost or stopped hosts. It does not wait for a quorum. */
  | { readonly kind: 'start-hosts'; readonly hosts: readonly Host[] }
  /** Kills the agent alone. Its member and its instances go on until `start-hosts` starts another. Only the virtual world can do it. */
  | { readonly kind: 'kill-agent'; readonly host: Host }
  /** Cuts a host off from the others, the store and the checker's requests. Its pages still arrive. Only the virtual world can do it. */
  | { readonly kind: 'cut-off'; readonly host: Host }
  | { readonly kind: 'reconnect'; readonly host: Host }
  /** These two concern an external store. Members are lost with their hosts. */
  | { readonly kind: 'lose-store' }
  | { readonly kind: 'start-store' }
  /** It affects the instances that run on these hosts, now or later. */
  | { readonly kind: 'break-program'; readonly component: Component; readonly hosts: readonly Host[]; readonly how: Breakage }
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

/** What the checker's own requests find. None of it comes from Reknit's reports. */
export interface Reality {
  /** The hosts on which each instance that answers with 200 runs, by instance: `{ 'web-1': 'a' }`. */
  readonly serving: Readonly<Record<string, Host>>;
  /** The version with which each of them answers. */
  readonly versions?: Readonly<Record<string, string>>;
  /** The hosts whose member answers a request. It is empty with an external store. */
  readonly members: readonly Host[];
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
  readonly conditions?: readonly { readonly id: string; readonly state: State; readonly reason?: string }[];
  readonly backup?: {
    readonly lostSeconds: number | null;
    readonly verified: { readonly time: number } | null;
  } | null;
}

/** The part of a page that is judged, and when it arrived. Older versions have no `conditions`. */
export interface ReceivedPage {
  readonly receivedAt: number;
  readonly key: string;
  readonly incident: string;
  readonly subject: string;
  readonly text: string;
  /** The fleet's name of the host that sent it. */
  readonly host?: string;
  readonly resolved?: boolean;
  readonly conditions?: readonly string[];
}

/** A fleet that was started. Calls overlap: `look` and `write` go on during every other call. */
export interface World {
  now(): number;
  wait(ms: number): Promise<void>;
  apply(step: FaultStep): Promise<void>;
  /** Changes reknit.yaml on all hosts. */
  writeFile(versions: Versions): void;
  /** Resolves when the command exits, with whether it has succeeded for this host. */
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

export interface History {
  readonly store: StoreKind;
  /** They are in the order of their ends. `succeeded` is what a command has reported, and `hasLostHost` that one was lost during it. */
  readonly steps: readonly (Span & {
    readonly step: Step;
    readonly succeeded?: boolean | undefined;
    readonly hasLostHost?: boolean;
  })[];
  readonly samples: readonly Sample[];
  readonly statuses: readonly (Span & { readonly host: Host; readonly status: Status })[];
  readonly restores: readonly (Span & { readonly restored: Restored })[];
  readonly pages: readonly ReceivedPage[];
}
