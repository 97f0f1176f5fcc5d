// `schedule:`, which makes a component a job that runs at certain times.
import type { Schedule } from '@reknit/model';
import { isTimeZone, objectionToCron } from '@reknit/model/cron';
import type { Field } from '../yaml/reader.js';
import { didYouMean, duration, flag, text } from './scalars.js';
import { convert, field, map, refine, type Schema, shorthand } from './schema.js';

const cron = refine(text('a cron expression in quotes, such as "30 3 * * *" or "@daily"'), (written, given) => {
  const expression = written.trim().split(/\s+/).join(' ');
  const objection = objectionToCron(expression);
  if (objection !== undefined) return given.fail(`is "${expression}", which ${objection}`);
  if (/^\* [^* ]\S*(?: \S+){3}$/.test(expression))
    given.warn(`runs in every minute of those hours: for one run in each, write "0${expression.slice(1)}"`);
  return expression;
});

/** Node.js takes CST for Chicago, BST for Dhaka, and EST for Panama, which has no summer time. */
const isAmbiguous = (zone: string): boolean => /^(?!utc|gmt|[cew]et)[a-z]{2}t$/i.test(zone);

const timeZone = refine(text('a time zone such as Europe/Berlin'), (name, given) => {
  if (isAmbiguous(name))
    return given.fail(
      `is "${name}", but such an abbreviation may mean several zones: name a city, such as Asia/Shanghai or America/New_York`,
    );
  if (isTimeZone(name)) return name;
  const known = Intl.supportedValuesOf('timeZone');
  const ofCity = known.find((each) => each.toLowerCase().endsWith(`/${name.toLowerCase().replaceAll(' ', '_')}`));
  const hint = ofCity === undefined ? didYouMean(given, known) : ` (did you mean "${ofCity}"?)`;
  return given.fail(`is "${name}", which is no known time zone: expected UTC, or a name such as Europe/Berlin${hint}`);
});

const mark = refine(flag, (isSet) => isSet || undefined) as Schema<true>;

export const schedule: Schema<Schedule> = shorthand(
  'cron',
  cron,
  convert(
    map('a cron expression, or a map such as { cron: "30 3 * * *", timeZone: Europe/Berlin }', {
      cron: field(
        cron,
        'The minute, hour, day, month and weekday, as in a crontab, or `@daily` and the like. A sixth field in front is the second.',
        {
          required: true,
        },
      ),
      timeZone: field(timeZone, 'The time zone in which `cron` is read, such as `Europe/Berlin`.', { default: 'UTC' }),
      timeout: field(duration({ minMs: 1000 }), 'The time after which a run is stopped and paged.', {
        default: '1h',
        as: 'timeoutMs',
      }),
      catchUp: field(
        duration({ minMs: 0, maxDays: 31 }),
        'For how long a run that could not start on time is still made up. After that it is paged as missed.',
        { default: '1h', as: 'catchUpMs' },
      ),
      everyHost: field(mark, 'Each due time starts a run on each of its hosts, instead of one in the whole fleet.'),
      safeToRepeat: field(mark, 'A run that was cut off, or whose outcome is unknown, is repeated once.'),
    }),
    (values): Schedule => values,
    (form) => form,
  ),
);

const OF_SERVICES = [
  'ports',
  'proxy',
  'upstreams',
  'detect',
  'verify',
  'reload',
  'check',
  'rollout',
  'replication',
  'backup',
  'state',
];

/** Refuses the fields that would have no effect on a scheduled job. */
export function checkScheduled(
  given: Field,
  { instances, restart = 'never' }: { readonly instances: number; readonly restart: string | undefined },
): void {
  const service = OF_SERVICES.find((name) => given.has(name));
  if (service !== undefined)
    given.failAt(
      'schedule',
      `makes this a job that runs to its end, but  ${service}:  is for a service: remove one of them. To restart a service at certain times, schedule a job with  command: reknit restart NAME`,
    );
  const refusals: readonly (readonly [name: string, isRefused: boolean, cure: string])[] = [
    ['instances', instances > 1, 'for a run on each host, write  everyHost: true  in the schedule'],
    ['restart', restart !== 'never', 'a failed run is paged, and the next one starts at its due time; remove it'],
    ['start', given.has('start'), 'the time limit of a run is  timeout:  in the schedule'],
    ['oncePerFleet', given.has('oncePerFleet'), 'each due time starts one run in the fleet anyway; remove it'],
    ['hooks', given.has('hooks'), 'put these commands into the script of the job'],
  ];
  for (const [name, isRefused, cure] of refusals) if (isRefused) given.failAt(name, `cannot be combined with schedule: ${cure}`);
  const zone = given.get('env').has('TZ') ? given.get('env').get('TZ').source : undefined;
  if (zone !== undefined && !/^(?:Etc\/)?(?:UTC|GMT)$/.test(zone) && !given.get('schedule').has('timeZone'))
    given.get('schedule').warn('is read in UTC, whatever  TZ  under  env:  says: write  { cron: …, timeZone: … }');
  const recover = given.get('recover');
  for (const name of recover.names.filter((each) => each !== 'dependsOn'))
    recover.failAt(name, 'cannot be combined with schedule, because a run is not repaired: remove it');
}
