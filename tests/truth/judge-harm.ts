// Objects when the last serving process or the last copy of some data goes, and no fault, person or fence accounts for it. Pure.
// It reads only the checker's own samples and steps, so Reknit cannot excuse itself.
import { isOff } from './faults.js';
import { hostOf, kindOf, type Timeline, type Violation } from './timeline.js';
import { type Component, componentsOf, type Host, instancesOf, isFleet, type Sample, type Span } from './world.js';

/** A fault or an order has had its effect on a process after this time. It covers a lease, and the probe that finds a hang. */
const EFFECT_MS = 15_000;

/** What a process took with it. */
type Loss = 'service' | 'data';

export function judgeHarm(timeline: Timeline): Violation[] {
  const { history } = timeline;
  const groups = [...componentsOf(history).map(instancesOf), history.hosts.map((host) => `member/${host}`)];
  return [...groups.flatMap((names) => judgeService(timeline, names)), ...judgeData(timeline), ...judgeBreaches(timeline)];
}

/** A process that answers again later was only slow or out of reach. */
function judgeService(timeline: Timeline, names: readonly string[]): Violation[] {
  const { samples } = timeline.history;
  const servingIn = ({ processes = {} }: Sample): string[] => names.filter((name) => name in processes);
  const keyOf = (sample: Sample, name: string): string => `${name} ${sample.processes?.[name]}`;
  const lastSeen = new Map(samples.flatMap((sample) => servingIn(sample).map((name) => [keyOf(sample, name), sample] as const)));
  return samples.slice(0, -1).flatMap((sample, at) => {
    const [serving, next] = [servingIn(sample), samples[at + 1]!];
    const isRelieved = servingIn(next).some((name) => !serving.includes(name) || next.serving[name] !== sample.serving[name]);
    if (serving.length === 0 || isRelieved || serving.some((name) => lastSeen.get(keyOf(sample, name)) !== sample)) return [];
    if (serving.some((name) => isAccountedFor(timeline, name, { from: sample.from, to: next.to }, 'service'))) return [];
    return [{ kind: 'harm', at: next.to, text: `${serving.join(', ')} stopped although nothing else served` }];
  });
}

function judgeData(timeline: Timeline): Violation[] {
  const { samples } = timeline.history;
  const at = samples.findLastIndex(({ data }) => (data?.copies.length ?? 0) > 0);
  const [last, next] = [samples[at], samples[at + 1]];
  // The last sample alone may have met a slow answer.
  if (last === undefined || next === undefined || next === samples.at(-1)) return [];
  const { copies } = last.data!;
  const span = { from: last.from, to: next.to };
  // Only data in memory go with their process.
  if (timeline.history.workload === 'redis' && copies.some((name) => isAccountedFor(timeline, name, span, 'data'))) return [];
  return [{ kind: 'harm', at: next.to, text: `the last copy of the data, in ${copies.join(', ')}, is gone` }];
}

const judgeBreaches = ({ history: { samples } }: Timeline): Violation[] =>
  (samples.at(-1)?.data?.breaches ?? []).map((text) => ({
    kind: 'harm',
    at: samples.find(({ data }) => data?.breaches?.includes(text))!.to,
    text,
  }));

function isAccountedFor(timeline: Timeline, name: string, { from, to }: Span, loss: Loss): boolean {
  const { history } = timeline;
  const isMember = kindOf(name) === 'member';
  const host = isMember ? hostOf(name) : timeline.homeOf(name, from)!;
  const span = { from: from - EFFECT_MS, to };
  const steps = timeline.stepsDuring(span);
  const hasEnded = steps.some(
    (step) =>
      (step.kind === 'lose-hosts' && step.hosts.includes(host)) ||
      step.kind === 'stop-fleet' ||
      (step.kind === 'stop-host' && step.host === host) ||
      (step.kind === 'restart-member' && step.host === host && isMember) ||
      ('instance' in step && step.instance === name && step.kind !== 'reload'),
  );
  if (hasEnded || isMember) return hasEnded;
  const component = componentsOf(history).find((each) => instancesOf(each).includes(name))!;
  const how = timeline.breakageOf(name, host, span);
  if (how === 'crash' || (how !== undefined && loss === 'service')) return true;
  return isDemanded(timeline, component, host, span, loss) || isFenced(timeline, component, host, span);
}

/** Whoever rolls out or moves a single instance asks for its outage. With several, the point of a rollout is that one serves. */
function isDemanded(timeline: Timeline, component: Component, host: Host, span: Span, loss: Loss): boolean {
  const commands = timeline.commandsDuring(span, component);
  if (loss === 'data') return commands.some(({ kind }) => kind === 'approve');
  if (timeline.faultsDuring(span).some((faults) => isOff(faults, component))) return true;
  const rollsOut = commands.some((step) => step.kind === 'restart' || 'version' in step || 'how' in step);
  const moves =
    commands.some(({ kind }) => kind === 'rebalance') ||
    timeline.faultsDuring(span).some(({ drained }) => drained.includes(host));
  return instancesOf(component).length === 1 && (rollsOut || moves);
}

/** What must not run twice is stopped when its agent is gone, or when the store and another agent are away together. */
function isFenced(timeline: Timeline, component: Component, host: Host, span: Span): boolean {
  if (timeline.faultsDuring(span).some(({ lost }) => lost.includes(host))) return true;
  if (component === 'web' || (component === 'orders' && !isFleet(timeline.history))) return false;
  const areAllHeard = timeline.faultsDuring(span).every(({ lost, stopped }) => lost.length + stopped.length === 0);
  if (isFleet(timeline.history) && areAllHeard) return false;
  return timeline.moments.some(({ from, to, stored }) => !stored && to >= span.from && from <= span.to);
}
