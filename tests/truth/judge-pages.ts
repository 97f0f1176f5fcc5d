// Compares the pages with what was true: each outage has one, nothing else has, and each is resolved when its outage ends. Pure.
import { say } from '@reknit/base/codes';
import { type Faults, isIsolated, isOff, isRunning, isTroubled } from './faults.js';
import { havePathsFailed } from './judge-clients.js';
import { hasRelapsed, RELAPSE_MS, SERIES_MS } from './relapses.js';
import {
  BACKUP_LAG_MS,
  componentOf,
  hostOf,
  kindOf,
  lagOf,
  lengthOf,
  type Moment,
  openPages,
  PROBE_WINDOW_MS,
  seconds,
  type Timeline,
  type Violation,
} from './timeline.js';
import {
  type Component,
  DECLARED,
  HOSTS,
  type Host,
  instancesOf,
  isCommand,
  isFleet,
  JOB,
  KEYSPACE,
  PROGRAMS,
  type ReceivedPage,
  type Span,
  UNMIGRATED,
} from './world.js';

const OUTAGE_PAGE_MS = 20_000;
/** An outage that heals within about 10 s is not paged. */
const OUTAGE_MIN_MS = 8000;
const HOST_GRACE_MS = 60_000;
const DEGRADED_GRACE_MS = 300_000;
const BACKUP_GRACE_MS = 30_000;
/** A resolution waits for the repair to be verified. */
const RESOLVE_MS = 60_000;
/** This page is a notice, which has no end. */
const SET_ASIDE = 'page.set-aside';
/** An instance that was down so shortly before its promotion has not streamed since. */
const RESTARTED_MS = 15_000;

export function judgePages(timeline: Timeline): Violation[] {
  const { pages } = timeline.history;
  const firsts = pages.filter((page, at) => pages.findIndex(({ key }) => key === page.key) === at);
  return [
    ...dutiesOf(timeline).flatMap((duty) => judgeDuty(timeline, duty)),
    ...firsts.flatMap((page) => (page.resolved ? judgeResolution(timeline, page) : judgeAlarm(timeline, page))),
    ...firsts.flatMap((page) => (page.resolved || page.code === SET_ASIDE ? [] : judgeEnd(timeline, page))),
  ];
}

/** The conditions that a page speaks for. The only member is the store, and a proxy stands for its component. An older version names only a subject. */
function idsOf({ conditions, subject }: ReceivedPage): readonly string[] {
  if (conditions !== undefined && conditions.length > 0)
    return conditions.map((id) => (id === 'member/n1' ? 'store' : id.replace(/-proxy$/, '')));
  const component = PROGRAMS.find((name) => instancesOf(name).includes(subject));
  if (component !== undefined) return [`component/${component}`];
  if (HOSTS.some((host) => host === subject)) return [`member/${subject}`];
  return [subject === 'cluster' ? 'store' : subject];
}

const describe = (page: ReceivedPage): string => `"${page.text}" (${idsOf(page).join(', ')}; from ${page.host})`;
const isLost = (faults: Faults, host: Host): boolean => faults.lost.includes(host) && !faults.inMaintenance.includes(host);

const STORE_IDS = ['store', `keyspace/${KEYSPACE}`, ...HOSTS.map((host) => `member/${host}`)];
const isStoreFull = ({ workload }: Timeline['history'], { strain }: Faults): boolean =>
  workload === 'keyspaces' && strain === 'fill';

/** The conditions whose failure explains that of `id` under these faults, so that one page is enough for both. */
function causesOf({ history }: Timeline, id: string, faults: Faults): string[] {
  const hosts = faults.lost.map((host) => `host/${host}`);
  const isQuorumLost =
    history.store === 'members' && history.hosts.filter((host) => isRunning(faults, host)).length * 2 < history.hosts.length;
  const store = faults.isStoreLost || isQuorumLost ? ['store'] : [];
  if (isStoreFull(history, faults) && STORE_IDS.includes(id)) return [...STORE_IDS, ...hosts];
  if (id === 'store') return isQuorumLost ? hosts : [];
  if (kindOf(id) === 'host') return isQuorumLost ? store : [];
  if (kindOf(id) === 'member') return [...store, ...hosts.filter((host) => hostOf(host) === hostOf(id))];
  return [...store, ...hosts];
}

/** A page for one of `ids` must be open at some time in the span. */
interface Duty extends Span {
  readonly ids: readonly string[];
  readonly what: string;
}

function dutiesOf(timeline: Timeline): Duty[] {
  const duty = (id: string, what: string, { from, to }: Span, withinMs: number): Duty[] => {
    if (to - from < withinMs) return [];
    const span = { from, to: from + withinMs };
    const faults = timeline.faultsDuring(span);
    // An agent that starts in the span has seen less of the outage, so one must run throughout.
    if (!timeline.history.hosts.some((host) => faults.every((each) => isRunning(each, host)))) return [];
    return [{ ...span, what, ids: [id, ...faults.flatMap((each) => causesOf(timeline, id, each))] }];
  };
  const whenever = (id: string, states: readonly string[], withinMs: number): Duty[] =>
    timeline
      .periods((moment) => states.includes(timeline.stateOf(id, moment)) && !mayBePlanned(timeline, id, moment))
      .flatMap(({ surely }) => duty(id, `${id} was ${states.join(' or ')} for ${seconds(lengthOf(surely))}`, surely, withinMs));
  const sampled = timeline.ids.flatMap((id) => {
    if (id === 'store') return whenever(id, ['down'], OUTAGE_PAGE_MS);
    if (kindOf(id) === 'host') return whenever(id, ['down'], HOST_GRACE_MS + lagOf(id));
    const lasting = whenever(id, ['degraded', 'down'], DEGRADED_GRACE_MS + lagOf(id));
    return kindOf(id) === 'member' ? lasting : [...lasting, ...whenever(id, ['down'], OUTAGE_PAGE_MS + PROBE_WINDOW_MS)];
  });
  const backup = timeline
    .backupOutages()
    .flatMap((span) => duty('backup', `no restore worked for ${seconds(lengthOf(span))}`, span, BACKUP_LAG_MS + BACKUP_GRACE_MS));
  const data = timeline.history.workload === 'keyspaces' ? `keyspace/${KEYSPACE}` : 'component/db';
  const refusals = timeline
    .periods((moment) => moment.data?.serves === 'reads' && !mayBePlanned(timeline, data, moment))
    .flatMap(({ surely }) =>
      duty(data, `${data} refused writes for ${seconds(lengthOf(surely))}`, surely, OUTAGE_PAGE_MS + PROBE_WINDOW_MS),
    );
  return [...sampled, ...backup, ...refusals];
}

/** Whether maintenance, an orderly stop, a start, a command, or the lost store that has a page of its own, may explain a failure. */
function mayBePlanned(timeline: Timeline, id: string, moment: Moment): boolean {
  const isPlannedOn = (host: Host | undefined): boolean =>
    moment.faults.some(({ stopped, inMaintenance }) =>
      [...(mustHandOver(timeline, id, moment) ? [] : stopped), ...inMaintenance].some((each) => each === host),
    );
  if (kindOf(id) === 'host') return isPlannedOn(hostOf(id));
  const starting = { from: moment.from - DECLARED.startWithinMs, to: moment.to };
  const isStarting = timeline.history.steps.some(
    ({ step, from, to }) => step.kind.startsWith('start-') && to >= starting.from && from <= starting.to,
  );
  if (isStarting) return true;
  // A quorum that is gone because of a stop and a loss is an outage: the stop alone would not have caused it.
  if (id === 'store' || kindOf(id) === 'keyspace')
    return HOSTS.filter(isPlannedOn).length >= (isFleet(timeline.history) ? 2 : 1) && timeline.history.store === 'members';
  if (kindOf(id) === 'member') return isPlannedOn(hostOf(id));
  if (isCommanded(timeline, id, moment) || isDeployedBroken(timeline, id, moment)) return true;
  if (!moment.stored && moment.faults.some((faults) => causesOf(timeline, id, faults).includes('store'))) return true;
  if (!HOSTS.some(isPlannedOn)) return false;
  const missing = instancesOf(componentOf(id)).filter((instance) => !(instance in moment.serving));
  // An instance may have moved to a host where its program is broken, and where it was therefore never seen.
  const mayHaveMoved = missing.length === 1 && moment.faults.some(({ broken }) => broken[componentOf(id)].some(isPlannedOn));
  return mayHaveMoved || missing.every((instance) => isPlannedOn(timeline.homeOf(instance, moment.from)));
}

/** While the fleet goes on, the stop of a host is no reason for a program to be down. */
const mustHandOver = (timeline: Timeline, id: string, { from, to }: Moment): boolean =>
  PROGRAMS.includes(componentOf(id)) &&
  timeline
    .faultsDuring({ from: from - DECLARED.startWithinMs, to })
    .every(({ stopped }) => stopped.length < timeline.history.hosts.length);

const commandsAround = (timeline: Timeline, id: string, { from, to }: Span) =>
  timeline.commandsDuring({ from: from - DECLARED.startWithinMs, to }, componentOf(id));

/** A broken version does fail, so it may be paged. It need not be, because the command tells the operator. */
const isDeployedBroken = (timeline: Timeline, id: string, span: Span): boolean =>
  commandsAround(timeline, id, span).some((step) => 'how' in step);

const REPLACES = ['start', 'scale-back', 'restart', 'apply', 'rollback', 'restart-instance', 'recreate', 'switchover'];

/** An operator has turned the component off, or replaces its processes with sound ones. */
const isCommanded = (timeline: Timeline, id: string, moment: Moment): boolean =>
  moment.faults.some((faults) => isOff(faults, componentOf(id))) ||
  timeline.commandsDuring(moment, componentOf(id)).some(({ kind }) => REPLACES.includes(kind));

function judgeDuty({ history: { pages } }: Timeline, { from, to, ids, what }: Duty): Violation[] {
  const arrived = pages.filter(({ receivedAt, resolved }) => !resolved && receivedAt > from && receivedAt <= to);
  if ([...openPages(pages, from), ...arrived].some((page) => idsOf(page).some((id) => ids.includes(id)))) return [];
  return [{ kind: 'missing-page', at: from, text: `${what}, and nobody was paged within ${seconds(to - from)}` }];
}

/** Whether a condition had failed for long enough, and not by plan, when a page arrived. */
function deservesPage(timeline: Timeline, id: string, at: number): boolean {
  const lasted = (minMs: number, until: 'page' | 'end', holds: (moment: Moment) => boolean): boolean =>
    timeline
      .periods(holds)
      .map(({ possibly }) => possibly)
      .filter(({ from, to }) => from <= at && at <= to + lagOf(id))
      .some(({ from, to }) => (until === 'page' ? Math.min(at, to) : to) - from >= minMs);
  if (id === 'backup') {
    const faults = timeline.faultsDuring({ from: at - BACKUP_LAG_MS - BACKUP_GRACE_MS, to: at });
    const around = [timeline.restores.findLast(({ to }) => to <= at), timeline.restores.find(({ from }) => from >= at)];
    const isBad = around.some((restore) => restore !== undefined && restore.completeUntil < restore.from - BACKUP_GRACE_MS);
    return isBad || faults.some(({ backup }) => backup !== undefined);
  }
  const recent = { from: at - lagOf(id), to: at };
  if (id === `component/${JOB}`) return hasJobFailed(timeline, id, at);
  if (!timeline.ids.includes(id)) return false;
  if (hasRelapsed(timeline, id, at, RELAPSE_MS)) return true;
  // Only a person can make room.
  const isFull = timeline.faultsDuring(recent).some(({ strain }) => strain === 'fill');
  if (isFull && (timeline.history.workload === 'keyspaces' ? STORE_IDS : ['component/db']).includes(id)) return true;
  if (kindOf(id) === 'host')
    return lasted(HOST_GRACE_MS - lagOf(id), 'page', ({ faults }) => faults.some((each) => isLost(each, hostOf(id))));
  const fails = (moment: Moment): boolean => timeline.stateOf(id, moment) !== 'ok' && !isSurelyPlanned(timeline, id, moment);
  if (id === 'store') return lasted(OUTAGE_MIN_MS, 'end', fails);
  if (lasted(DEGRADED_GRACE_MS - lagOf(id), 'page', fails)) return true;
  // A member serves no reads while its link to the leader is cut, although the samples see it answer.
  const isAtCutLink = ({ cutLink }: Faults): boolean => [cutLink?.from, cutLink?.to].includes(hostOf(id));
  if (kindOf(id) === 'member') return lasted(DEGRADED_GRACE_MS - lagOf(id), 'page', ({ faults }) => faults.some(isAtCutLink));
  const isOutage = (moment: Moment): boolean =>
    timeline.stateOf(id, moment) === 'down' || (id === 'component/db' && moment.data?.serves === 'reads');
  if (lasted(OUTAGE_MIN_MS, 'end', (moment) => fails(moment) && isOutage(moment))) return true;
  // An outage that outlasts a maintenance has had its grace period.
  const isResumed = timeline.stepsDuring(recent).some(({ kind }) => kind === 'end-maintenance');
  if (isResumed && lasted(OUTAGE_MIN_MS, 'page', isOutage)) return true;
  if (kindOf(id) === 'keyspace') return false;
  if (havePathsFailed(timeline, componentOf(id), at)) return true;
  if (lasted(OUTAGE_MIN_MS, 'end', (moment) => isUnwatched(componentOf(id), moment) || (fails(moment) && isOutage(moment))))
    return true;
  // An instance that Reknit cannot repair pages by itself, without a grace period.
  return lasted(0, 'page', (moment) => fails(moment) && needsPerson(timeline, id, moment));
}

/** If its host or its agent is lost around the failure of a job, the next agent delivers that page, or repeats the job and pages then. */
function hasJobFailed(timeline: Timeline, id: string, at: number): boolean {
  const { hosts, steps } = timeline.history;
  const host = hosts.at(-1)!;
  const onHost = steps.filter(
    ({ step, from }) => from <= at && ('hosts' in step ? step.hosts.includes(host) : 'host' in step && step.host === host),
  );
  const startedAt = onHost.findLast(({ step }) => step.kind === 'start-hosts')?.to ?? Number.NEGATIVE_INFINITY;
  const loss = onHost.findLast(({ step }) => step.kind === 'lose-hosts' || step.kind === 'kill-agent');
  const lostAt = startedAt >= at - lagOf(id) ? loss?.from : undefined;
  return [at, lostAt ?? at].some((to) =>
    timeline.stepsDuring({ from: to - lagOf(id), to }).some((step) => 'how' in step && step.how === UNMIGRATED),
  );
}

/** All that serves is on hosts whose agents are gone, so nobody can know that it does. */
function isUnwatched(component: Component, { serving, data, faults }: Moment): boolean {
  const hosts = (component === 'db' ? [data?.primary ?? ''] : instancesOf(component)).flatMap((name) => serving[name] ?? []);
  return hosts.length > 0 && hosts.every((host) => faults.some(({ lost }) => lost.includes(host)));
}

/** Its program or its new version is broken, its repair needs an approval, or an instance has nowhere to run. */
function needsPerson(timeline: Timeline, id: string, moment: Moment): boolean {
  const component = componentOf(id);
  if (moment.faults.some(({ broken, passive }) => broken[component].length > 0 || passive === component)) return true;
  return isDeployedBroken(timeline, id, moment) || isStranded(timeline, component, moment);
}

/** An instance is missing whose host is still away, and has missed a change of the component that the others have got. */
function isStranded(timeline: Timeline, component: Component, moment: Moment): boolean {
  const changes = timeline.history.steps.filter(
    ({ step, from }) =>
      from <= moment.to && isCommand(step) && step.component === component && ('version' in step || 'how' in step),
  );
  const behind = changes.flatMap(({ to, unfinished = [] }) => {
    const since = timeline.faultsDuring({ from: Math.min(to, moment.from) + 1, to: moment.to });
    return unfinished.filter((host) => since.every(({ lost }) => lost.includes(host)));
  });
  const missing = instancesOf(component).filter((instance) => !(instance in moment.serving));
  return missing.some((instance) => behind.includes(timeline.homeOf(instance, moment.from)!));
}

/** Whether only maintenance, an orderly stop or a command explains a failure. */
function isSurelyPlanned(timeline: Timeline, id: string, moment: Moment): boolean {
  // A host that was stopped in order is still expected while it starts again.
  const recent = timeline.faultsDuring({ from: moment.from - DECLARED.startWithinMs, to: moment.to });
  const isPlannedOn = (host: Host | undefined): boolean =>
    host !== undefined &&
    ((!mustHandOver(timeline, id, moment) && recent.some(({ stopped }) => stopped.includes(host))) ||
      moment.faults.every(({ inMaintenance }) => inMaintenance.includes(host)));
  if (id === 'store' || kindOf(id) === 'keyspace') return false;
  if (kindOf(id) === 'member') return isPlannedOn(hostOf(id));
  const component = componentOf(id);
  // A fault may meet a command.
  const isUndisturbed = (faults: Faults): boolean =>
    !(isTroubled(faults, component) || faults.passive === component) ||
    (isOff(faults, component) && timeline.isSurelyOff(component, moment.to));
  if (isCommanded(timeline, id, moment) && moment.faults.every(isUndisturbed) && !isDeployedBroken(timeline, id, moment))
    return true;
  const missing = instancesOf(component).filter((instance) => !(instance in moment.serving));
  const mayHaveMoved = recent.some(({ broken, lost }) => [...broken[component], ...lost].some((host) => !isPlannedOn(host)));
  // A database that takes no writes may be paged during a maintenance too.
  if (component === 'db' && moment.data?.serves !== 'writes') return false;
  return moment.stored && !mayHaveMoved && missing.every((instance) => isPlannedOn(timeline.homeOf(instance, moment.from)));
}

/** A copy is set aside only after a promotion that rests on a replica which had just restarted, or whose agent had. */
function hasPromotedRestarted(timeline: Timeline, until: number): boolean {
  const { moments } = timeline;
  const led = moments.filter(({ data, to }) => data?.primary !== undefined && to <= until);
  return led.some(({ data, from, processes, serving }, at) => {
    const [primary, last] = [data!.primary!, led[at - 1]];
    if (last === undefined || last.data!.primary === primary) return false;
    // Without a primary nothing streams, however long ago the restart was.
    const since = Math.min(from - RESTARTED_MS, last.to);
    const orphaned = timeline.faultsDuring({ from: last.to, to: from }).flatMap((faults) => faults.orphaned);
    const hasRestarted = (replica: string): boolean =>
      orphaned.includes(timeline.homeOf(replica, from)) ||
      moments.some((moment) => moment.to <= from && moment.to >= since && !(replica in moment.serving)) ||
      last.processes?.[replica] !== processes?.[replica];
    // The promoted one may only have been ahead of the synchronous replica.
    return Object.keys(serving).some((instance) => instance !== last.data!.primary && hasRestarted(instance));
  });
}

/** A program falls back only if it fails after a change. An instance whose host was away may first start with that change much later. */
function mayHaveFallenBack(timeline: Timeline, { code, subject, receivedAt: to }: ReceivedPage): boolean {
  const [component, span] = [subject.replace('revision/', '') as Component, { from: to - OUTAGE_PAGE_MS, to }];
  const changed = timeline.faultsDuring(span).some(({ lost }) => lost.length > 0) ? { from: to - DEGRADED_GRACE_MS, to } : span;
  return (
    code?.startsWith('revision.fallen-back') === true &&
    timeline.stepsDuring(changed).some((step) => isCommand(step) && 'component' in step && step.component === component) &&
    timeline.faultsDuring(span).some(({ broken }) => (broken[component] ?? []).length > 0)
  );
}

function judgeAlarm(timeline: Timeline, page: ReceivedPage): Violation[] {
  const at = page.receivedAt;
  // A host that is cut off cannot tell that from the loss of all others, nor agree with them on one page.
  if (timeline.faultsDuring({ from: at - OUTAGE_MIN_MS, to: at }).some((faults) => isIsolated(faults, page.host))) return [];
  if (page.code === SET_ASIDE ? hasPromotedRestarted(timeline, at) : mayHaveFallenBack(timeline, page)) return [];
  const deserved = idsOf(page).filter((id) => deservesPage(timeline, id, at));
  // A plan asks for a decision, which is news beside the page of the outage.
  const asksForApproval = page.code?.endsWith('approval') || /(waits for|needs) an approval/.test(page.text);
  if (asksForApproval && (deserved.length > 0 || deservesPage(timeline, 'store', at))) return [];
  const { pages } = timeline.history;
  // A cause that was found after the page is news, once.
  const same = pages.slice(0, pages.indexOf(page)).filter(({ incident }) => incident === page.incident);
  const isLateCause = page.rootCause !== undefined && same.every(({ rootCause }) => rootCause?.name !== page.rootCause?.name);
  if (isLateCause && same.length > 0 && deserved.length > 0) return [];
  // An outage is news beside the page of something that was only degraded.
  const was = (state: string, time: number): boolean =>
    deserved.every(
      (id) =>
        kindOf(id) === 'component' &&
        timeline.ids.includes(id) &&
        timeline.stateOf(id, timeline.moments.findLast(({ from }) => from <= time)!) === state,
    );
  const isMilder = ({ text, receivedAt, outage }: ReceivedPage): boolean =>
    (text.includes(wordsFor('degraded')) &&
      (page.text.includes(wordsFor('down')) || (page.outage === true && outage !== true))) ||
    (outage !== true && was('degraded', receivedAt) && was('down', at));
  const earlier = openPages(pages.slice(0, pages.indexOf(page)), at).filter((each) => !isMilder(each));
  if (deserved.length > 0 && takesBackMove(page, earlier)) return [];
  const first = earlier.find((each) => deserved.length > 0 && deserved.every((id) => hasSameCause(timeline, id, each, at)));
  if (first !== undefined)
    return [
      { kind: 'duplicate-page', at, text: `${describe(page)} came ${seconds(at - first.receivedAt)} after ${describe(first)}` },
    ];
  return deserved.length > 0 ? [] : [{ kind: 'needless-page', at, text: `nothing called for ${describe(page)}` }];
}

/** Whoever was told that an instance is moving must learn, once, that the move needs their decision. */
function takesBackMove({ text }: ReceivedPage, earlier: readonly ReceivedPage[]): boolean {
  const [command, name] = /reknit resume (\S+)/.exec(text) ?? [];
  if (command === undefined) return false;
  const hasSaid = (words: string): boolean => earlier.some((each) => each.text.includes(words));
  return hasSaid(say('loss.moving', { name: name! }).text) && !hasSaid(command);
}

/** Returns words such as " is down: ", also while the texts are nonsense. */
function wordsFor(name: 'degraded' | 'down'): string {
  const state = say('term.state', { noun: '|', state: say(`term.${name}`) });
  return say('incident.condition', { state, reason: '|', effects: '', rest: '' }).text.split('|')[1]!;
}

/** Whether an earlier page that is still open already told of the cause for which `id` fails at a time. */
function hasSameCause(timeline: Timeline, id: string, earlier: ReceivedPage, at: number): boolean {
  const faults = timeline.faultsDuring({ from: earlier.receivedAt - OUTAGE_PAGE_MS, to: at });
  const since = timeline.faultsDuring({ from: earlier.receivedAt, to: at });
  // The other hosts are another group once the sender is gone.
  if (HOSTS.some((host) => host === earlier.host && since.some((each) => !isRunning(each, host)))) return false;
  // Each member has a disk of its own, which stops the writes of all groups.
  if (isStoreFull(timeline.history, since.at(-1)!) && kindOf(id) === 'member') return idsOf(earlier).includes(id);
  if (isStoreFull(timeline.history, since.at(-1)!) && kindOf(id) === 'keyspace' && since.every(({ lost }) => lost.length === 0))
    return idsOf(earlier).some((each) => STORE_IDS.includes(each));
  const ownFault = (each: Faults): string => {
    if (id === 'backup') return each.backup ?? '';
    if (kindOf(id) === 'host') return each.lost.includes(hostOf(id)) ? 'lost' : '';
    return kindOf(id) === 'component' ? (each.broken[componentOf(id)] ?? []).join() : '';
  };
  const isUnchanged = (read: (each: Faults) => string): boolean => since.every((each) => read(each) === read(since[0]!));
  const causes = (each: Faults): string => causesOf(timeline, id, each).join();
  const blocked = ({ firewall }: Faults): string => `${firewall !== undefined && `component/${firewall.ports}` === id}`;
  if (![ownFault, causes, blocked].every(isUnchanged)) return false;
  const ids = idsOf(earlier);
  const isExplained = causesOf(timeline, id, since[0]!).some((cause) => ids.includes(cause));
  // A fault of its own is another cause than the lost store or host, even if that page listed the condition.
  const hasBrokenVersion = kindOf(id) === 'component' && isDeployedBroken(timeline, id, { from: earlier.receivedAt, to: at });
  const hasOwnFault = hasBrokenVersion || faults.some((each) => ownFault(each) !== '');
  if (hasOwnFault && kindOf(id) !== 'host') return ids.includes(id) && !isExplained;
  return ids.includes(id) || (isExplained && id !== 'store' && kindOf(id) !== 'host');
}

function judgeResolution(timeline: Timeline, page: ReceivedPage): Violation[] {
  const at = page.receivedAt;
  const alarm = timeline.history.pages.find(({ incident, resolved }) => incident === page.incident && !resolved);
  if (alarm === undefined || alarm.receivedAt > at)
    return [{ kind: 'needless-page', at, text: `${describe(page)} resolves what was never paged` }];
  if (page.alertCode !== alarm.alertCode)
    return [
      { kind: 'missing-resolved', at, text: `${describe(page)} has the alert code ${page.alertCode}, not ${alarm.alertCode}` },
    ];
  const isStillDown = (id: string): boolean =>
    id === 'backup'
      ? timeline.backupOutages().some(({ from, to }) => from <= at - BACKUP_LAG_MS && to >= at)
      : timeline.ids.includes(id) &&
        timeline.held({ from: at - lagOf(id), to: at }, (moment) => timeline.stateOf(id, moment) === 'down');
  if (!idsOf(alarm).every(isStillDown)) return [];
  // An instance of a database may be repaired while another page still tells of the missing primary.
  const isRepaired = timeline.held({ from: at, to: at }, ({ serving }) => alarm.subject in serving);
  if (isRepaired && openPages(timeline.history.pages, at).some((each) => idsOf(each).includes('component/db'))) return [];
  return [{ kind: 'false-resolved', at, text: `${describe(alarm)} was resolved while it was still true` }];
}

/** An alarm is resolved soon after all serves again, and at the latest when the run ends. */
function judgeEnd(timeline: Timeline, alarm: ReceivedPage): Violation[] {
  const { pages } = timeline.history;
  const ids = idsOf(alarm);
  const mayRelapse = (at: number): boolean => hasRelapsed(timeline, ids[0]!, at, SERIES_MS);
  const isClear = (moment: Moment): boolean =>
    moment.from > alarm.receivedAt &&
    !mayRelapse(moment.from) &&
    moment.stored &&
    moment.faults.every((faults) => HOSTS.every((host) => host !== alarm.host || isRunning(faults, host))) &&
    ids.every((id) => timeline.ids.includes(id) && timeline.stateOf(id, moment) === 'ok') &&
    !ids.some((id) => kindOf(id) === 'component' && havePathsFailed(timeline, componentOf(id), moment.from));
  const clear = timeline.periods(isClear).find(({ surely }) => lengthOf(surely) >= RESOLVE_MS);
  const at = clear === undefined ? Number.POSITIVE_INFINITY : clear.surely.from + RESOLVE_MS;
  if (!openPages(pages, at).includes(alarm) || (clear === undefined && mayRelapse(timeline.moments.at(-1)!.to))) return [];
  const when = clear === undefined ? 'by the end' : `${seconds(RESOLVE_MS)} after it had cleared`;
  return [
    {
      kind: 'missing-resolved',
      at: Math.min(at, timeline.moments.at(-1)!.to),
      text: `${describe(alarm)} was not resolved ${when}`,
    },
  ];
}
