// What the engine can do about a fault, and the words in which a driver answers. A ladder is a list of rungs, mildest
// first; a rung is a list of actions carried out in order and then verified. A rung that proves futile leads to the
// next one, and the last one of every ladder is a page to a human.
//
// Surprising: an action is a word, not code. Whoever owns the subject knows how; the engine knows when, and how often.
import type { Millis } from '@reknit/base';
import type { ProcessIdentity } from '@reknit/runtime';

export const ACTIONS = [
  /** It may end by itself. */
  'wait',
  /** End a silent process by force, and start nothing before the kernel confirms its end. */
  'fence',
  /** Ask it to end. */
  'stop',
  /** Start it; a living one is asked to end first. */
  'restart',
  /** It gives up what it leads, to whomever. */
  'step-down',
  /** It gives up what it leads to a peer that is well. */
  'hand-over',
  /** Old revisions go, to make room. */
  'compact',
  /** The store is told that it is full, or that it no longer is. */
  'alarm',
  /** Its data are set aside and fetched anew from its peers. */
  'rebuild',
  /** A spare takes its place. */
  'replace',
  /** It runs elsewhere. */
  'relocate',
  /** A lock whose holder is gone is taken from it, by epoch. */
  'revoke-lock',
  /** The last change of its command or configuration is undone. */
  'roll-back',
  /** Less is asked of it. */
  'throttle',
  /** A majority is lost for good: its survivors go on without it. Only after approval. */
  'unsafe-recover',
  /** What this observer accuses others of is left, because it is sick itself. */
  'suspend-accusations',
  /** A declared command is run. */
  'run',
  /** It reads its configuration again, and goes on serving. */
  'reload',
  /** A human is asked. */
  'page',
] as const;
export type Action = (typeof ACTIONS)[number];

export type Rung = readonly Action[];
export type Ladder = readonly Rung[];

/** In order, as they would be carried out if every rung but the last were futile. */
export const actionsOf = (ladder: Ladder): readonly Action[] => ladder.flat();

/** How much the engine may do about a component. */
export type Mode =
  /** It says what it sees and would do. */
  | 'observe'
  /** It plans, and waits for an approval. */
  | 'passive'
  | 'active'
  /** Nothing is done and nobody is paged until then (wall-clock milliseconds); what is seen is said. */
  | { readonly kind: 'maintenance'; readonly until: number };

/** When a declared command is run. */
export type Hook =
  /** Before each start. If it fails, the start has failed. */
  | 'before-start'
  /** After each end of the process, asked for or not. The next start waits for it. */
  | 'after-stop'
  /** Once an incident has its first diagnosis. Nothing waits for it. */
  | 'on-incident'
  /** Before a process that still serves is stopped for a restart, or reloaded. If it fails, the process is left alone. */
  | 'check';

/** What is declared for one subject. */
export interface Policy {
  readonly mode: Exclude<Mode, object>;
  /** Instead of the one of its verdict's class, where it says what may be done. */
  readonly ladder?: Ladder;
  /** Repairs in a time, after which a human is asked. */
  readonly budget?: { readonly repairs: number; readonly withinMs: Millis };
  /** After a repair, before another one of the same gravity. */
  readonly cooldownMs?: Millis;
  /** Components by group: where one of them is sick too, its repair comes first. */
  readonly dependsOn: readonly string[];
  /** Repairs at the same time within its group. */
  readonly maxConcurrent: number;
  readonly soakMs?: Millis;
  /** From its start to the first healthy answer; then it is ended and started again. */
  readonly startWithinMs?: Millis;
  /** So long it may say nothing, as it is declared; what the kernel says of it counts at once. */
  readonly silenceMs?: Millis;
  /** Its failure domain: instances of one component, voters of one store. */
  readonly group: string;
  /** It runs on one of these at a time, at first on the first; absent: where it is declared, and nowhere else. */
  readonly hosts?: readonly string[];
  /** After so long without its host it runs on another one. Default: as soon as that is safe. */
  readonly moveAfterMs?: Millis;
  /**
   * What an agent does with it that no quorum hears: `stop` (default), so that it never runs twice; `run`, so that an outage of the
   * store does not end it, though another host may begin it too.
   */
  readonly whenCutOff?: 'stop' | 'run';
  /** `volatile`: a restart loses its data. Absent: that is not known. */
  readonly state?: 'volatile';
  /** The group goes on by majority: voluntary acts leave it one. */
  readonly voters?: true;
  /** Which exits are followed by a start: all (the default), those with another code than 0, or none. */
  readonly restart?: 'always' | 'on-failure' | 'never';
  /** It runs to its end instead of serving. Its dependants wait until it has exited with code 0. */
  readonly oneShot?: true;
  /** The hooks for which the driver has a command. */
  readonly hooks?: readonly Hook[];
  /** Names its declaration. It moves only to a host that states the same digest, or none. */
  readonly digest?: string;
}

/** One action asked of a driver. The same order may come twice: after an unknown outcome, or a death of the agent. */
export interface Order {
  readonly incident: string;
  readonly step: number;
  readonly attempt: number;
  /** The controller's, for what needs a quorum; undefined for a reflex. */
  readonly epoch: number | undefined;
  /** Wall-clock milliseconds after which it must not be begun any more. Computed for each call: never keep it. */
  readonly expiresAt: number;
  /** The life that it is about: not carried out on another one. */
  readonly process: ProcessIdentity | undefined;
  /** What the approved plan rests on, as the driver has named it: where that has changed it is not carried out. */
  readonly grounds?: string;
  /** Of `run`: which `run` of the declared ladder is meant, counted from 0. The command itself is known to the driver alone. */
  readonly command?: number;
  /** Of `run` and `reload`: the incident as JSON, for the command's input. */
  readonly input?: string;
}

/** What an act that cannot be undone would come to, found out before anybody is asked to approve it. */
export type Foresight =
  | {
      readonly kind: 'possible';
      /** Whom it changes, and how. */
      readonly blastRadius: string;
      /** What may be lost, and on what evidence. */
      readonly expectedLoss: string;
      /** Names exactly the state that this rests on. */
      readonly grounds: string;
    }
  /** Not now: something milder may help, or it is another's to be done. */
  | { readonly kind: 'refused'; readonly reason: string };

/** How an order ended; OCF's severities decide what comes next. */
export type ActOutcome =
  | { readonly kind: 'done'; readonly detail: string }
  /** Soft: it may succeed when tried again here. */
  | { readonly kind: 'retry'; readonly detail: string }
  /** It was carried out and has failed. It is not tried again: the next rung follows. */
  | { readonly kind: 'failed'; readonly detail: string }
  /** A change of somebody else is under way: asked again later, as often as it takes. */
  | { readonly kind: 'busy'; readonly detail: string }
  /** Hard: never on this machine. */
  | { readonly kind: 'not-here'; readonly detail: string }
  /** Fatal: nowhere. */
  | { readonly kind: 'nowhere'; readonly detail: string }
  /** It may have been carried out: asked again, the driver finds out first. */
  | { readonly kind: 'unknown'; readonly detail: string };
