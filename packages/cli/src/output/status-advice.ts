// The advice that `reknit status` prints below its tables: why nothing answers, and what to do.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { shellWord } from '@reknit/base';
import { means, type Said } from '@reknit/base/codes';
import { stateOf } from '@reknit/health';
import { type AgentStatus, isStopping } from '@reknit/host/agent';
import { isClosed, isFailover, isPlannedChange } from '@reknit/model';
import {
  commandToStartWatch,
  DATA_DEFAULT,
  type FoundCluster,
  hasCluster,
  hasRunningPrograms,
  isWatch,
  type Layout,
  lastRefusal,
  type MemberView,
} from '@reknit/operations/cluster';
import { formatElapsed, plural } from '@reknit/operations/common';

export interface Asked {
  readonly cluster: FoundCluster;
  /** The layout in the cluster's directory, if there is one. */
  readonly layout: Layout | undefined;
  readonly members: readonly MemberView[];
  readonly agent: AgentStatus | undefined;
  /** All conditions are ok, so an incident that is still open waits only for that to last. */
  readonly isHealthy?: boolean;
  /** The repairs that follow the loss of a host, and are not finished. */
  readonly underWay?: readonly string[];
}

/** Gives the reason why each member is unreachable, if no agent can say more. */
export const whyUnreachable = ({ members, agent }: Asked): readonly string[] =>
  agent !== undefined
    ? []
    : members.flatMap(({ name, reason, code }) =>
        reason === undefined ? [] : [`${name}  ${inPlainWords({ text: reason, code })}`],
      );

/** Commands go to the cluster of the last `reknit up`, which after a trial is not the one in the current folder. */
export function noteOnOtherDirectory({ dataDir }: FoundCluster, nearby: string = resolve(DATA_DEFAULT)): string | undefined {
  if (dataDir === undefined || dataDir === nearby || dataDir.startsWith(`${nearby}/`) || !existsSync(nearby)) return undefined;
  return `this is the status of ${dataDir}; for the one in this folder, set  REKNIT_DATA=${nearby}`;
}

function inPlainWords(reason: Said): string {
  if (means(reason, 'error.connection-refused')) return 'connection refused: nothing listens there';
  // These are the words of Node.js.
  if (reason.text.includes('Protocol error')) return 'something listens there, but it is not a member: is this a client URL?';
  return /ENOTFOUND|EAI_AGAIN/.test(reason.text) ? 'the host name was not found' : reason.text;
}

export function adviceOf({ cluster: { dataDir }, layout, members, agent, isHealthy, underWay = [] }: Asked, now: number): string {
  if (underWay.length > 0) return `Under way: ${underWay.join('; ')}.`;
  if (isHealthy === true && agent?.open.some(isClosed))
    return 'The problem is gone. Its incident will close if it does not recur.';
  if (agent !== undefined) return ofAgent({ ...agent, open: distinctIncidents(agent) }, members, now);
  const isServed = members.some(({ role }) => role !== 'unreachable');
  const isNothingThere = members.every(({ reason = '', code }) => means({ text: reason, code }, 'error.connection-refused'));
  if (dataDir === undefined && isServed) return 'No agent is known here: only the members were asked.';
  if (dataDir === undefined)
    return isNothingThere
      ? 'Start a cluster with  reknit up , or name the client URLs of one that runs with --endpoints.'
      : 'No member could be asked, so the state of the store is unknown. Check the reason above, and the client URLs.';
  if (layout === undefined) return `${dataDir} is empty or missing: start a cluster with  reknit up`;
  if (isWatch(dataDir))
    return `The watch ${isStopping(dataDir) ? 'has ended' : 'is not running'}: start it with  ${commandToStartWatch(dataDir)}`;
  if (!hasCluster(layout) && hasRunningPrograms(dataDir))
    return `Programs of ${dataDir} still run, unsupervised: adopt them with the same  reknit run  or  reknit up -f  command, or stop them with  reknit down`;
  if (!hasCluster(layout))
    return `Reknit ${isStopping(dataDir) ? 'has been stopped' : 'is not running'} in ${dataDir}: start it again with the same  reknit run  or  reknit up -f  command.`;
  const refusal = lastRefusal(dataDir);
  if (refusal !== undefined) return `No agent answers in ${dataDir}, and ${refusal}; then start Reknit again.`;
  return `No agent answers in ${dataDir}: start one with  reknit up --data ${shellWord(dataDir)}`;
}

/** The failure of a unit or a container may have two incidents, its own and its condition's. The one that asks for a human stays. */
export function distinctIncidents({ open, subjects }: Pick<AgentStatus, 'open' | 'subjects'>): AgentStatus['open'] {
  const repeats = subjects.flatMap(({ subject, isOwned }) => {
    const own = isOwned && open.find((each) => each.subject === subject);
    const ofCondition = own && open.find((each) => each.subject === `component/${subject.replace(/-\d+$/, '')}`);
    return own === undefined || ofCondition === undefined ? [] : [isClosed(own) ? ofCondition : own];
  });
  return open.filter((each) => !repeats.includes(each));
}

/** An election needs a majority that is up. */
const FIRST_ELECTION_MS = 10_000;

function ofAgent(
  { process, since, open, subjects, metricsUrl }: AgentStatus,
  members: readonly MemberView[],
  now: number,
): string {
  const isNew = now - since < FIRST_ELECTION_MS;
  const unled = members.filter(({ role }) => isNew && (role === 'unreachable' || role === 'no leader')).map(({ name }) => name);
  const asking = open.find((each) => isFailover(each) && each.phase.kind === 'awaiting-approval');
  if (asking !== undefined) return `The failover of ${asking.subject} waits for an approval: see  reknit incident ${asking.id}`;
  // A retry of a subject that was given up is not a start to wait for.
  const givenUp = open.filter(isClosed);
  const [first] = givenUp;
  if (first !== undefined) {
    const next = givenUp.length === 1 ? `reknit incident ${first.id}` : 'reknit incidents';
    return `A human is needed for ${[...new Set(givenUp.map(({ subject }) => subject))].join(', ')}: see  ${next}`;
  }
  const begins = [
    ...new Set([...subjects.filter((each) => stateOf(each) === 'starting').map(({ subject }) => subject), ...unled]),
  ];
  if (begins.length > 0) return `Still starting: ${begins.join(', ')}. Ask again in a moment.`;
  const { length } = open.filter((each) => !isPlannedChange(each));
  const incidents = length === 0 ? 'no open incident' : plural(length, 'open incident');
  const metrics = metricsUrl === undefined ? '' : ` Its metrics: ${metricsUrl}`;
  return `The agent (pid ${process.pid}) has been running for ${formatElapsed(now - since)}; ${incidents}.${metrics}`;
}
