// Judges the kills for memory. A kill is an event, so its warning ends by time: soon after a single one, and later in a series.
import type { Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { explanationOf } from '@reknit/diagnosis';
import {
  describeAge,
  formatBytes,
  type Incident,
  KILL_GAP_MS_MAX,
  KILL_KEPT_MS,
  KILL_LASTS_MS,
  KILLS_MAX,
  type MemoryKills,
  type RootCause,
} from '@reknit/model';
import { type MachineFinding, reasonFrom } from './finding.js';

const CAUSE = 'out-of-memory';
/** The count of a cgroup and an exit that are this close together tell of one kill. */
const SAME_KILL_MS: Millis = 10_000;

/** The cgroup of a process that was killed as a whole is gone before anybody reads its count, so the exits are added. */
export function withKilledProcesses(
  counted: readonly MemoryKills[],
  incidents: readonly Incident[],
  { now, componentOf }: { readonly now: number; readonly componentOf: (subject: string) => string | undefined },
): readonly MemoryKills[] {
  const byComponent = new Map(counted.map((each) => [each.component, each]));
  for (const { subject, patient, moments } of incidents) {
    const agoMs = Math.round(now - moments.onset);
    const component = patient.exit?.oomKilled === true && agoMs < KILL_KEPT_MS ? componentOf(subject) : undefined;
    if (component === undefined) continue;
    if (counted.some((each) => each.component === component && each.agoMs.some((ms) => Math.abs(ms - agoMs) < SAME_KILL_MS)))
      continue;
    const known = byComponent.get(component);
    const all = [...(known?.agoMs ?? []), agoMs].sort((a, b) => a - b).slice(0, KILLS_MAX);
    byComponent.set(component, { ...known, component, agoMs: all });
  }
  return [...byComponent.values()];
}

export function findingsOfKills({ component, agoMs, undated, limitBytes }: MemoryKills): readonly MachineFinding[] {
  const common = { kind: 'memory', name: component, components: [component] } as const;
  const end = agoMs.findIndex((ms, at) => at > 0 && ms - agoMs[at - 1]! > KILL_GAP_MS_MAX);
  const series = end < 0 ? agoMs : agoMs.slice(0, end);
  const [last, first] = [series[0], series.at(-1) ?? 0];
  const gapMs = Math.max(0, ...series.slice(1, 4).map((ms, at) => ms - series[at]!));
  if (last === undefined || last > Math.max(KILL_LASTS_MS, 2 * gapMs))
    return undated
      ? [{ ...common, state: 'ok', reason: say('memory.killed-earlier', { count: undated }), isNamedBy: () => false }]
      : [];
  const age = describeAge(last);
  const reason = reasonFrom(
    series.length === 1 ? say('memory.killed', { age }) : say('memory.killed-often', { count: series.length, age }),
    limitBytes !== undefined && say('memory.limit', { limit: formatBytes(limitBytes) }),
    say('fix.memory'),
  );
  const next = `reknit logs ${component}`;
  return [{ ...common, state: 'degraded', reason, next, forMs: first, isNamedBy: ({ name }) => name === CAUSE }];
}

/** The cause of a failure that has begun with a kill, and for which the examination has found nothing better. */
export const causeOfKills = ({ agoMs }: MemoryKills): RootCause => ({
  ...{ name: CAUSE, confidence: 'likely', location: 'process', restartCures: true },
  evidence: [{ source: 'system', ...say('evidence.memory-kills', { count: agoMs.length }) }],
  ...explanationOf({ summary: say('cause.out-of-memory.workers'), nextStep: say('fix.memory') }),
});
