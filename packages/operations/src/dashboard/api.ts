// The contract between the dashboard's server and its page: routes, server-sent events and actions. It holds only types, and
// docs/reference/dashboard-api.md describes the same for people. Times are wall-clock milliseconds.
//
// A log-in link is `ADDRESS/#token=TOKEN`. The page takes the token out of the address, keeps it in `localStorage`, and sends it as
// `Authorization: Bearer TOKEN` with every request below `/api/`, so it reads streams with `fetch`. There are no cookies, because
// browsers send those to every port of a host. The server has files at `/` and below it, so the page's own routes are fragments.

import type { Coded } from '@reknit/base/codes';
import type { EngineEvent } from '@reknit/engine';
import type { Health, HealthCondition, SubjectState, SubjectStatus } from '@reknit/health';
import type { ChangePlan, Operation, Revision } from '@reknit/host/agent';
import type { DeployedRelease, Incident } from '@reknit/model';
import type { Pause } from '@reknit/repair';
import type { Change, Progress, Rollout } from '@reknit/rollout';
import type { Action } from './actions.js';
import type { Refusal, RefusalCode } from './refusal.js';

export type {
  Action,
  Change,
  ChangePlan,
  Health,
  HealthCondition,
  Incident,
  Operation,
  Pause,
  Refusal,
  RefusalCode,
  Rollout,
  SubjectState,
};

/** A `GET` takes `request` as its query, and a `POST` as a JSON body. Any status but 200 comes with a `Refusal`. */
export interface Routes {
  'GET /api/session': { request: Empty; response: Session };
  'GET /api/overview': { request: Empty; response: Overview };
  'GET /api/incidents': { request: IncidentQuery; response: IncidentPage };
  'GET /api/incident': { request: { id: string }; response: IncidentDetail };
  /** `name` is that of a component, an instance or a member. */
  'GET /api/component': { request: { name: string }; response: ComponentDetail };
  /** What the action `rollback` would do. The page sends its `fingerprint` with that. */
  'GET /api/rollback-plan': { request: { revision?: number; fleet?: `${boolean}` }; response: ChangePlan };
  'GET /api/store/charts': { request: { after?: number }; response: Charts };
  'GET /api/store/shards': { request: Empty; response: Shards };
  /** The page sends the result as the header `X-Reknit-Store` with the routes and the stream of keys. */
  'POST /api/store/login': { request: { user: string; password: string }; response: { storeToken: string } };
  'GET /api/keys': { request: KeyQuery; response: KeyPage };
  'GET /api/key': { request: { keyspace?: string; id: string; before?: number }; response: KeyHistory };
  'POST /api/actions': { request: Action; response: ActionResult };
  /** With `after`, it waits a few seconds for another `sequence`. */
  'GET /api/operation': { request: { id: string; after?: number }; response: Operation };
  /** The newest comes first. */
  'GET /api/actions': { request: Empty; response: { actions: readonly RecordedAction[] } };
}

/**
 * Each name under `events` is an SSE `event:`, and its type is the JSON in `data:`. Every stream also has the `CommonEvents`. A
 * browser opens six connections to one address, so a page holds at most two streams, and none while it is hidden.
 */
export interface Streams {
  /** `overview` comes at once and after each change. `event` is a line of this agent's engine, without the incident's record. */
  'GET /api/events': { request: Empty; events: { overview: Overview; event: EventLine } };
  /** The last `lines` lines (200 by default), and then the new ones. Those of other hosts need `fleet.remoteCommands`. */
  'GET /api/logs': { request: { name: string; lines?: number }; events: { lines: readonly LogLine[] } };
  /** `from` is the first revision to send. Sharded keyspaces ignore it. */
  'GET /api/keys/watch': { request: { keyspace?: string; prefix?: string; from?: number }; events: { change: KeyChange } };
}

export interface CommonEvents {
  /** It comes every 2 s. A stream that is silent for 5 s is lost. */
  readonly beat: { readonly now: number };
  /** The stream ends after it. */
  readonly refusal: Refusal;
}

type Empty = Record<string, never>;

export interface Session {
  readonly user: string;
  readonly canAct: boolean;
  readonly expiresAt: number;
  /** The host whose agent answers. */
  readonly host: string;
  readonly version: string;
  /** Only the demo takes the action `fault`. */
  readonly isDemo: boolean;
}

export interface Overview {
  readonly now: number;
  readonly health: Health;
  /** One English sentence, as in `reknit status`. */
  readonly summary: string;
  /** All conditions of the fleet, including those of the store, the backup and the certificates. */
  readonly conditions: readonly HealthCondition[];
  /** The ids of the conditions that are not `ok`: outages first, then causes before their effects. */
  readonly problems: readonly string[];
  /** Since when each of the problems has lasted, by its id, as far as this agent knows. */
  readonly since: Readonly<Record<string, number>>;
  readonly hosts: readonly HostView[];
  /** The incidents that are not final, the newest first. Those in the phase `awaiting-approval` are the approvals. */
  readonly open: readonly IncidentRow[];
  /** The pauses and the latest rollout of this host. */
  readonly pauses: readonly Pause[];
  readonly rollout?: RolloutView | undefined;
  /** The restarts that are under way, or have failed since the last deploy. */
  readonly restarts?: readonly RolloutView[];
  /** What holds back repairs or pages here, such as the kill switch. */
  readonly warnings: readonly string[];
  readonly coded?: { readonly warnings: readonly Coded[] };
}

export interface HostView {
  readonly name: string;
  readonly isLocal: boolean;
  /** If this is false, `subjects` is only its last report. */
  readonly isReporting: boolean;
  readonly subjects: readonly SubjectView[];
}

export interface SubjectView {
  readonly subject: string;
  /** It is absent for a member of the store. */
  readonly component?: string | undefined;
  /** The same word as in `reknit status`. */
  readonly state: SubjectState;
  readonly problem?: string | undefined;
  /** What holds its repair back, such as a pause. */
  readonly heldBy?: string | undefined;
  readonly coded?: { readonly problem: Coded; readonly heldBy: Coded } | undefined;
  readonly next?: string | undefined;
  readonly isPaused: boolean;
  /** Its pause is not just that of its host. */
  readonly hasOwnPause: boolean;
  /** Its agent has stopped it, because another host might start it. */
  readonly isFenced?: boolean | undefined;
  /** It has no probe, but is seen to answer its clients. */
  readonly isServingClients?: boolean | undefined;
  /** This member leads the keyspace `default`. */
  readonly isLeader?: boolean | undefined;
  /** Only the subjects of this host have it. */
  readonly status?: SubjectStatus | undefined;
}

export interface RolloutView extends Progress {
  readonly rollout: Rollout;
}

export type EventLine = Omit<EngineEvent, 'about'> & { readonly incident?: string | undefined };

export interface IncidentRow
  extends Pick<Incident, 'id' | 'subject' | 'change' | 'phase' | 'times' | 'request' | 'rootCause' | 'tracedCause'> {
  readonly onset: number;
  /** The fault class, `failover` or `fenced`. */
  readonly verdict?: string | undefined;
  /** The evidence that opened it. */
  readonly evidence: string;
  readonly coded?: { readonly evidence: Coded } | undefined;
  /** It records an order, and nothing has gone wrong with it. */
  readonly isPlannedChange: boolean;
  readonly next?: string | undefined;
}

export interface IncidentQuery {
  /** The `next` of the previous page. */
  readonly before?: string;
  /** From 1 to 100. The default is 50. */
  readonly limit?: number;
  /** A component, an instance or a member. */
  readonly subject?: string;
}

export interface IncidentPage {
  /** With `agent` the store does not answer, and only this host's incidents are listed. */
  readonly source: 'store' | 'agent';
  readonly total: number;
  /** The newest comes first. */
  readonly incidents: readonly IncidentRow[];
  readonly next?: string | undefined;
}

export interface IncidentDetail {
  /** It holds the history, the hypotheses with their evidence, the plan with its `expectedLoss`, and the four `times`. */
  readonly incident: Incident;
  readonly next?: string | undefined;
  /** The subject's lines around the onset. Those of another host need `fleet.remoteCommands`. */
  readonly logs: readonly LogLine[];
}

export interface LogLine {
  readonly subject: string;
  readonly at?: number | undefined;
  readonly text: string;
}

/** Its live state is in the `Overview`. */
export interface ComponentDetail {
  readonly name: string;
  readonly kind: 'component' | 'instance' | 'member';
  /** Its subjects on this host. */
  readonly localSubjects: readonly string[];
  /** Actions and logs also cover its subjects on other hosts. */
  readonly reachesOtherHosts: boolean;
  /** The revision of this host's declaration that is in force. */
  readonly revision: number;
  /** The newest comes first. A rollback applies all components of a revision. */
  readonly revisions: readonly RevisionRow[];
  /** Those to which a rollback with `fleet` can take all hosts. */
  readonly fleetRevisions: readonly number[];
}

export interface RevisionRow extends Pick<Revision, 'revision' | 'at' | 'by' | 'outcome' | 'changes' | 'regressions'> {
  /** Only a release that was rolled back, or whose deploy was undone, has `withdrawn`. */
  readonly releases?: readonly (DeployedRelease & { readonly component: string; readonly withdrawn?: object | undefined })[];
}

/** At most an hour, in columns as uPlot takes them. `null` is a gap. */
export interface Charts {
  readonly stepMs: number;
  readonly at: readonly number[];
  readonly members: readonly MemberSeries[];
}

export interface MemberSeries {
  readonly name: string;
  readonly requestsPerSecond: readonly (number | null)[];
  /** The time that the member took for the agent's linearizable read. */
  readonly latencyMs: readonly (number | null)[];
  /** The entries by which it is behind the most advanced member. */
  readonly lagEntries: readonly (number | null)[];
  /** The size of its database. */
  readonly diskBytes: readonly (number | null)[];
}

/** A page asks again every 2 s while it shows them. */
export interface Shards {
  readonly keyspaces: readonly KeyspaceView[];
  readonly draining: readonly string[];
  /** No move begins while this is set. */
  readonly held: boolean;
}

export interface KeyspaceView {
  readonly name: string;
  readonly replicas: number;
  readonly shards: readonly ShardView[];
}

export interface ShardView {
  readonly index: number;
  /** Its place on the hash ring, from 0 to 1. Members have thousands of places each, so theirs are left out. */
  readonly position: number;
  readonly members: readonly string[];
  readonly unavailable: readonly string[];
  readonly leader?: string | undefined;
  readonly keys?: number | undefined;
  readonly bytes?: number | undefined;
  readonly move?: { readonly from?: string | undefined; readonly to?: string | undefined } | undefined;
  readonly error?: string | undefined;
}

export interface KeyQuery {
  /** The default is `default`. */
  readonly keyspace?: string;
  readonly prefix?: string;
  /** The `next` of the previous page. */
  readonly after?: string;
  /** From 1 to 100. The default is 50. */
  readonly limit?: number;
}

/** Bytes that are not UTF-8 are given as hex digits. `text` is cut if they are long, and `size` is their whole number. */
export interface Bytes {
  readonly text: string;
  readonly encoding: 'utf8' | 'hex';
  readonly size: number;
  readonly isCut: boolean;
}

export interface KeyRow {
  /** The key in base64url. */
  readonly id: string;
  readonly key: Bytes;
  readonly version: number;
  readonly createRevision: number;
  readonly modRevision: number;
  /** The id of its lease, in hex digits. */
  readonly lease?: string | undefined;
}

export interface KeyPage {
  /** It is absent in a sharded keyspace, where each shard has its own. */
  readonly revision?: number | undefined;
  readonly keys: readonly KeyRow[];
  readonly next?: string | undefined;
}

export interface KeyHistory {
  /** At most 10, the newest first. It is empty if the key does not exist. */
  readonly versions: readonly (KeyRow & { readonly value: Bytes })[];
  /** The `before` of the next page. */
  readonly next?: number | undefined;
  /** Older versions have existed, but are compacted. */
  readonly isCompacted: boolean;
}

export interface KeyChange extends KeyRow {
  readonly kind: 'put' | 'delete';
  /** At least this many changes before it were left out, because more came than a person can read. */
  readonly skipped: number;
}

/** It comes as soon as the work has begun. */
export interface ActionResult {
  readonly message: string;
  /** The id of the incident that carries it out. */
  readonly incident?: string | undefined;
  readonly operation: Operation;
}

export interface RecordedAction {
  readonly at: number;
  readonly by: string;
  readonly action: Action;
  readonly outcome: 'accepted' | 'refused';
  readonly message: string;
  /** What has become of an accepted action. It is absent if the agent has exited before the end. */
  readonly operation?: Operation | undefined;
}
