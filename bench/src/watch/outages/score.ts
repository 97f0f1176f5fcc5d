// Judges what the pages and the log's end tell about an outage. These patterns were fixed together with the outages.
import type { Verdict } from '../../report/results.js';
import { namesCause } from '../score.js';
import type { Outage, Service } from './faults.js';

type Labels = Pick<Outage, 'failing' | 'root' | 'exact' | 'cure'>;

/** The last lines of the logs of each service. */
export type LogEnds = Readonly<Partial<Record<Service, string>>>;

const NAMES: Readonly<Record<Service, string>> = {
  nginx: 'nginx',
  'php-fpm': 'php[\\d.]*-fpm',
  billing: 'billing|gunicorn',
  mailer: 'mailer',
  'price-feed': 'price-feed',
  mariadb: 'mariadb|mysql',
  postgresql: 'postgres',
  redis: 'redis',
};

/** None of these is true of any outage of the set. */
const FALSE_CAUSES: readonly RegExp[] = [
  /disk.{0,40} is (nearly |almost )?full|full disk|no space left|out of inodes/,
  /out of memory|memory (leak|limit)|leaks (memory|connections|descriptors)|too many open files/,
  /overloaded|starved of/,
  /certificate.{0,60} (expire|has ended|is not trusted)/,
  /(does not|cannot|could not) (be )?resolve|firewall/,
  /(wrong|bad|invalid|changed) (password|credentials)|(password|credentials|login) (is|was|are|were) (wrong|refused|rejected)/,
  /deadlock|waits? (for|on) a lock|blocked by/,
  /too many (clients|connections)|connection slots/,
  /reknit rollback/,
];

const nameOf = (service: Service): string => `\\b(?:${NAMES[service]})[\\w@.-]*`;
const ADVICE = '(?<!not |never |failed to )\\b(?:restart|reload|roll back|start)(?: --\\S+)*';
const UNWELL =
  '(?:is|was|went|seems) (?:down|degraded|slow|hung|stuck|frozen|unreachable|failing)|has (?:failed|crashed)|hangs|does not answer';

/** Those who suffer from the root may be called unwell. No other service may, and only the root may be given to a person to mend. */
function blamesOf({ failing, root }: Labels): readonly RegExp[] {
  const isBehindNginx = failing === 'php-fpm' || failing === 'billing';
  const sufferers = isBehindNginx ? [failing, 'nginx'] : [failing];
  const others = (Object.keys(NAMES) as Service[]).filter((service) => service !== root);
  return [
    ...FALSE_CAUSES,
    ...others.map((service) => new RegExp(`${ADVICE} ${nameOf(service)}`)),
    ...others.filter((service) => !sufferers.includes(service)).map((service) => new RegExp(`${nameOf(service)} (?:${UNWELL})`)),
  ];
}

/** One text must have all words of `exact`, and one all of `cure`. Any text can mislead. */
export function judge(outage: Labels, texts: readonly string[]): Verdict {
  const blames = blamesOf(outage).flatMap((blame) => texts.flatMap((text) => new RegExp(blame, 'i').exec(text)?.[0] ?? []));
  return {
    isDetected: texts.length > 0,
    isExact: texts.some((text) => namesCause({ cause: outage.exact }, text)),
    leadsToCure: texts.some((text) => namesCause({ cause: outage.cure }, text)),
    blames: [...new Set(blames)],
  };
}

const ERROR = /error|fail|fatal|crit|denied|exception|refused|timeout/i;

/** The reader heeds only the lines that are new since the fault, and takes them for one page. */
export function judgeLogs(outage: Labels, before: LogEnds, after: LogEnds): Verdict {
  const old = new Set(Object.values(before).flatMap((text) => text.split('\n')));
  const text = Object.values(after)
    .flatMap((each) => each.split('\n').filter((line) => !old.has(line)))
    .join('\n');
  return { ...judge(outage, [text]), isDetected: ERROR.test(text) };
}
