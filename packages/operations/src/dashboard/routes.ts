// What each route and stream of api.ts does. The server has checked the origin and the token before.

import { hostname } from 'node:os';
import { withCodedFindings } from '@reknit/diagnosis';
import {
  connectInProcess,
  type DashboardServer,
  type DashboardSources,
  fleetRevisions,
  type Grant,
  type Operation,
} from '@reknit/host/agent';
import type { Command } from '@reknit/host/commands';
import { nextCommand } from '@reknit/model';
import * as v from 'valibot';
import { attachAgent } from '../cluster/agent/agent-launcher.js';
import { subjectsNamed } from '../cluster/agent/agent-request.js';
import { followOperation } from '../cluster/agent/follow.js';
import { listRevisions } from '../cluster/deploy/apply.js';
import { hostsFor } from '../cluster/deploy/changed-hosts.js';
import { connectTo } from '../cluster/deployment/connections.js';
import { deploymentIn } from '../cluster/deployment/deployment.js';
import type { FoundCluster } from '../cluster/deployment/find-cluster.js';
import { readAgentConfig } from '../cluster/layout/agent-config.js';
import { orElse } from '../common/files.js';
import { ActionLog } from './action-log.js';
import { NAME } from './actions.js';
import type { ActionResult, ComponentDetail, RecordedAction, Routes, Streams } from './api.js';
import { LazyResource, sharedFor } from './caching.js';
import type { EventStream } from './event-stream.js';
import { FleetLogs } from './fleet-logs.js';
import { Incidents } from './incidents.js';
import { followKeys, listKeys, logInToStore, readKeyHistory, type Viewer } from './keys.js';
import { Overviews } from './overview.js';
import type { Redaction } from './redaction.js';
import { checked, Refused, refusalOf } from './refusal.js';
import { actionPreparer, parseAction } from './route-action.js';
import { chartsOf, NO_SHARDS, readShards } from './store.js';

export interface Call {
  /** The query, or the body. */
  readonly input: unknown;
  readonly grant: Grant;
  readonly storeToken: string | undefined;
}

export interface Api extends Omit<DashboardServer, 'serve'> {
  readonly routes: {
    readonly [Route in keyof Routes]: (call: Call) => Routes[Route]['response'] | Promise<Routes[Route]['response']>;
  };
  /** Each resolves when its stream has ended. */
  readonly streams: {
    readonly [Route in keyof Streams]: (call: Call, stream: EventStream<Streams[Route]['events']>) => Promise<void>;
  };
}

const whole = (min: number, max: number = Number.MAX_SAFE_INTEGER) =>
  v.pipe(v.string(), v.digits(), v.transform(Number), v.minValue(min), v.maxValue(max));
const LIMIT = v.optional(whole(1, 100), '50');
/** This leaves out `_system`, and the addresses of single shards. */
const KEYSPACE = v.optional(v.pipe(v.string(), v.regex(/^[A-Za-z][\w-]*$/)), 'default');
const KEY_ID = v.pipe(v.string(), v.regex(/^[\w-]+$/));
const PLACE = { keyspace: KEYSPACE, prefix: v.optional(v.string(), '') };
const INPUTS = {
  incidents: v.object({ before: v.optional(NAME), limit: LIMIT, subject: v.optional(NAME) }),
  incident: v.object({ id: NAME }),
  operation: v.object({ id: NAME, after: v.optional(whole(0), '0') }),
  component: v.object({ name: NAME }),
  plan: v.object({ revision: v.optional(whole(1)), fleet: v.optional(v.picklist(['true', 'false'])) }),
  charts: v.object({ after: v.optional(whole(0), '0') }),
  login: v.object({ user: v.pipe(v.string(), v.nonEmpty()), password: v.string() }),
  keys: v.object({ ...PLACE, after: v.optional(KEY_ID), limit: LIMIT }),
  key: v.object({ keyspace: KEYSPACE, id: KEY_ID, before: v.optional(whole(2)) }),
  watch: v.object({ ...PLACE, from: v.optional(whole(0)) }),
  logs: v.object({ name: NAME, lines: v.optional(whole(0, 1000), '200') }),
};

const SHARDS = { timeoutMs: 3000, lastMs: 1000 };

export function createApi(sources: DashboardSources, redaction: Redaction, version: string): Api {
  const { config, history, runtime } = sources;
  const { dataDir, clientEndpoints: endpoints, secretFile, tls } = config;
  const cluster: FoundCluster = {
    dataDir,
    secretFile,
    tls,
    // The hosts of a fleet may change.
    get endpoints() {
      return config.clientEndpoints;
    },
  };
  const incidents = new Incidents(sources, cluster);
  const overviews = new Overviews(sources, incidents);
  const logs = new FleetLogs(sources, redaction);
  const actions = new ActionLog(dataDir, runtime.log);
  const shards = new LazyResource((closed) => {
    const client = connectTo(cluster, { timeoutMs: SHARDS.timeoutMs });
    closed.addEventListener('abort', () => client.close());
    return sharedFor(SHARDS.lastMs, () => readShards(client));
  });
  const access = () => ({ endpoints: cluster.endpoints, tls });
  const viewerOf = async ({ storeToken }: Call): Promise<Viewer> => ({
    access: access(),
    storeToken,
    redact: await redaction.current(),
  });
  const detach = attachAgent(dataDir, () => connectInProcess({ ...sources, pid: runtime.processes.self.pid }, 'action'));
  const send = (command: Command & { kind: 'act' | 'operation' }, { canAct }: Grant): Promise<Operation> =>
    sources.dispatch(command, canAct ? 'page' : 'viewer') as Promise<Operation>;

  async function act({ input, grant }: Call): Promise<ActionResult> {
    // A viewer's attempt is not recorded, because it could otherwise push the real actions out of the record.
    const asked = { at: Date.now(), by: actorOf(grant), action: parseAction(input) };
    const record = async (
      rest: Omit<RecordedAction, keyof typeof asked>,
      event: Parameters<ActionLog['add']>[1],
    ): Promise<void> => actions.add(await redaction.toJson({ ...asked, ...rest }), event);
    const operation = await send({ kind: 'act', ...asked }, grant).catch(async (error: unknown) => {
      await record({ outcome: 'refused', message: refusalOf(error).message }, 'was asked for');
      throw error;
    });
    const { message, incident } = operation;
    await record({ outcome: 'accepted', message, operation }, 'was asked for');
    if (operation.state === 'running')
      followOperation(dataDir, operation)
        .then((ended) => record({ outcome: 'accepted', message, operation: ended }, 'has ended'))
        .catch((error: unknown) => runtime.log.log('warn', `cannot record the end of an action: ${refusalOf(error).message}`));
    return { message, incident, operation };
  }

  async function withProgress(record: RecordedAction, grant: Grant): Promise<RecordedAction> {
    if (record.operation?.state !== 'running') return record;
    const operation = await send({ kind: 'operation', id: record.operation.id, after: 0 }, grant).catch(() => undefined);
    return { ...record, operation };
  }

  return {
    routes: {
      'GET /api/session': ({ grant }) => ({
        ...grant,
        host: config.gossip?.host ?? hostname(),
        version,
        isDemo: config.dashboard?.isDemo === true,
      }),
      'GET /api/overview': () => overviews.read(),
      'GET /api/incidents': ({ input }) => incidents.page(checked(INPUTS.incidents, input)),
      'GET /api/incident': async ({ input }) => {
        const incident = await incidents.find(checked(INPUTS.incident, input).id);
        const shown = incident.diagnosis ? { ...incident, diagnosis: withCodedFindings(incident.diagnosis) } : incident;
        return { incident: shown, next: nextCommand(incident), logs: await logs.near(incident) };
      },
      'GET /api/component': ({ input }) => describeComponent(sources, checked(INPUTS.component, input).name),
      'GET /api/rollback-plan': ({ input, grant }) => {
        const { revision, fleet } = checked(INPUTS.plan, input);
        // It makes every host check the revision, which a viewer must not cause.
        const request = { change: { kind: 'rollback', revision }, by: actorOf(grant) } as const;
        return hostsFor(deploymentIn(dataDir), { fleet: fleet === 'true' }).plan(request, 'show');
      },
      'GET /api/store/charts': ({ input }) => chartsOf(history, checked(INPUTS.charts, input).after),
      'GET /api/store/shards': () => (endpoints.length === 0 ? NO_SHARDS : shards.use()()),
      'POST /api/store/login': async ({ input }) => {
        const { user, password } = checked(INPUTS.login, input);
        return { storeToken: await logInToStore(access(), user, password) };
      },
      'GET /api/keys': async (call) => listKeys(await viewerOf(call), checked(INPUTS.keys, call.input)),
      'GET /api/key': async (call) => readKeyHistory(await viewerOf(call), checked(INPUTS.key, call.input)),
      'POST /api/actions': act,
      'GET /api/actions': async ({ grant }) => ({
        actions: await Promise.all((await actions.list()).map((each) => withProgress(each, grant))),
      }),
      'GET /api/operation': ({ input, grant }) =>
        send({ kind: 'operation', ...checked(INPUTS.operation, input) }, grant).catch((error: unknown) => {
          throw new Refused('not-found', refusalOf(error).message);
        }),
    },
    streams: {
      'GET /api/events': (_call, stream) => overviews.follow(stream),
      'GET /api/logs': ({ input }, stream) => {
        const { name, lines } = checked(INPUTS.logs, input);
        return logs.follow(stream, name, lines);
      },
      'GET /api/keys/watch': async (call, stream) => followKeys(stream, await viewerOf(call), checked(INPUTS.watch, call.input)),
    },
    prepareAction: actionPreparer(sources, cluster),
    readLogs: logs.read,
    close: () => {
      detach();
      incidents.close();
      shards.close();
    },
  };
}

/** @throws Refused for a viewer */
function actorOf({ user, canAct }: Grant): string {
  if (!canAct) throw new Refused('read-only', 'this link is read-only; get one that can act with  reknit dashboard');
  return `${user} (dashboard)`;
}

/** @throws Refused */
function describeComponent({ config: { dataDir, gossip }, engine }: DashboardSources, name: string): ComponentDetail {
  const reported = (engine.evidence()?.hosts ?? []).flatMap(({ report }) => report?.subjects ?? []);
  const subject = reported.find((each) => each.subject === name);
  const isComponent =
    reported.some(({ component }) => component === name) ||
    readAgentConfig(dataDir)?.components?.some((each) => each.name === name);
  if (subject === undefined && isComponent !== true) throw new Refused('not-found', `there is no component or member "${name}"`);
  const here = engine.status().subjects.filter(({ state }) => state !== 'elsewhere');
  const history = orElse(() => listRevisions(dataDir), undefined);
  return {
    name,
    kind: subject === undefined ? 'component' : subject.component === undefined ? 'member' : 'instance',
    localSubjects: orElse(() => subjectsNamed(dataDir, name), []).filter((each) => here.some((own) => own.subject === each)),
    reachesOtherHosts: gossip?.remoteCommands === true,
    revision: history?.current ?? 1,
    revisions: history?.revisions.toReversed() ?? [],
    fleetRevisions: gossip?.remoteCommands === true ? fleetRevisions(dataDir) : [],
  };
}
