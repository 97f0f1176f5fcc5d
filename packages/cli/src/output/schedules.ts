// Scheduled jobs in `reknit status` and `reknit up`.
import type { HealthCondition, ScheduleFigures } from '@reknit/health';
import type { ProcessComponent } from '@reknit/kinds';
import { describeAge, describeMoment, type Run } from '@reknit/model';
import type { Paint } from './sanitize.js';
import { titledTable } from './table.js';

export function paintOutcome(paint: Paint, outcome: Run['outcome']): string {
  if (outcome === undefined) return paint.blue('running');
  return (outcome === 'succeeded' ? paint.green : outcome === 'stopped' ? paint.yellow : paint.red)(outcome.replace('-', ' '));
}

function describeLast(paint: Paint, { running, last }: ScheduleFigures, now: number): string {
  if (running !== null) return `${paintOutcome(paint, undefined)} for ${describeAge(now - running.startedAt)} on ${running.host}`;
  if (last === null) return 'none yet';
  return `${paintOutcome(paint, last.outcome)} ${describeAge(now - last.endedAt)} ago${last.outcome === 'missed' ? '' : ` on ${last.host}`}`;
}

function describeNext({ nextAt }: ScheduleFigures, now: number): string {
  if (nextAt === null) return '–';
  return nextAt > now ? `in ${describeAge(nextAt - now)}, ${describeMoment(nextAt)}` : `due for ${describeAge(now - nextAt)}`;
}

export function scheduleTable(paint: Paint, conditions: readonly HealthCondition[], now: number): readonly string[] {
  const rows = conditions.flatMap(({ name, schedule }) => {
    if (schedule === undefined) return [];
    const held = schedule.heldBy === null ? '' : paint.yellow(`held back: ${schedule.heldBy}`);
    return [
      [
        paint.bold(name),
        `${schedule.cron} ${schedule.timeZone}`,
        describeLast(paint, schedule, now),
        describeNext(schedule, now),
        held,
      ],
    ];
  });
  return rows.length === 0 ? [] : titledTable(paint, ['job', 'schedule', 'last run', 'next run', ''], rows);
}

/** A start runs none of them, so it only says when they will run. */
export const scheduledLines = (paint: Paint, components: readonly ProcessComponent[]): readonly string[] =>
  components.flatMap(({ name, schedule }) =>
    schedule === undefined ? [] : `  ${paint.dim('–')} ${paint.bold(name)}  runs at ${schedule.cron} ${schedule.timeZone}`,
  );
