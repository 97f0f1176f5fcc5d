// The tables of the monitors: their totals, and what each has made of each fault.
import { MONITORS, type Monitor, type MonitorsResult, type Notice } from './results.js';
import { median } from './statistics.js';
import { fixed, listing, table, whole } from './table.js';

const sum = (values: readonly number[]): number => values.reduce((all, value) => all + value, 0);

function totalsOf(notices: readonly Notice[]): Readonly<Record<string, string>> {
  const seconds = notices.flatMap((notice) => notice.seconds ?? []);
  const share = (count: number): string => `${count} of ${notices.length}`;
  return {
    noticed: share(seconds.length),
    'noticed within a minute': share(seconds.filter((each) => each <= 60).length),
    'right cause': share(notices.filter(({ isCauseRight }) => isCauseRight).length),
    'seconds until the page': seconds.length === 0 ? '' : whole(median(seconds)),
    'pages for a noticed fault, mean':
      seconds.length === 0 ? '' : fixed(sum(notices.map(({ pages }) => pages)) / seconds.length, 1),
    'pages before a fault': `${sum(notices.map(({ falsePages }) => falsePages))}`,
  };
}

function cellOf({ seconds, isCauseRight }: Notice): string {
  if (seconds === undefined) return 'missed';
  return isCauseRight ? `${seconds} s, cause` : `${seconds} s`;
}

export function renderMonitors({ samples, failures, monitVersion, lines }: MonitorsResult): string {
  const titles: Record<Monitor, string> = {
    reknit: 'reknit watch',
    monit: `Monit ${monitVersion}`,
    commands: 'systemctl, docker ps',
  };
  const monitors = MONITORS.filter((monitor) => samples.some(({ notices }) => monitor in notices));
  const head = monitors.map((monitor) => titles[monitor]);
  const totals = monitors.map((monitor) => totalsOf(samples.map(({ notices }) => notices[monitor]!)));
  const rows = Object.keys(totalsOf([])).map((row) => [row, ...totals.map((each) => each[row]!)]);
  return [
    table(['faults', ...head], [...rows, ['lines of configuration', ...monitors.map((monitor) => `${lines[monitor]}`)]]),
    table(
      ['fault', ...head],
      samples.map(({ what, report, notices }) => [
        `[${what}](${report})`,
        ...monitors.map((monitor) => cellOf(notices[monitor]!)),
      ]),
    ),
    ...listing(
      'Not measured',
      failures.map((failure) => failure.split('\n')[0]!),
    ),
  ].join('\n\n');
}
