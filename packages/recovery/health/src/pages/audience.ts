// Decides how severe a page is, which components it concerns, and so which channels get it. Pure.
import type { HumanPage as Page, PageAudience } from '@reknit/model';
import { causeChain, type HealthCondition } from '../conditions/condition.js';
import type { Alarm } from '../conditions/evidence.js';
import { covers, effectsOf, isPageable, isUrgent } from './paging.js';

/** What a channel has asked for. Without a list it takes all. */
export interface PageFilter {
  readonly severities?: readonly PageAudience['severity'][] | undefined;
  readonly components?: readonly string[] | undefined;
  /** Its service keeps one alert for each incident, so it must hear when a warning becomes critical. */
  readonly tracksAlerts?: boolean | undefined;
}

/** Users fail, or data are at risk now. Anything else will break later, or has lost its redundancy or its backup. */
const isCritical = (condition: HealthCondition): boolean =>
  isUrgent(condition) || condition.keepsCrashing === true || condition.roles?.some(({ isKept }) => isKept) === true;

const componentOf = ({ id, kind, name, components = [] }: HealthCondition): readonly string[] =>
  kind === 'component' || kind === 'schedule' || (kind === 'backup' && id !== kind) || (kind === 'revision' && name !== 'fleet')
    ? [name]
    : components;

/** Returns the components to which a failure was traced. Their teams must hear of it, even if their own probes pass. */
export const rootsOf = (lead: HealthCondition | undefined, all: readonly HealthCondition[]): readonly string[] =>
  (lead === undefined ? [] : causeChain(lead, all)).flatMap((each) => [
    ...(each.kind === 'component' ? [each.name] : []),
    ...(each.rootCause?.chain ?? []).map(({ component }) => component),
  ]);

export const audienceOfConditions = (conditions: readonly HealthCondition[], roots: readonly string[] = []): PageAudience => ({
  severity: conditions.some(isCritical) ? 'critical' : 'warning',
  components: [...conditions.flatMap(componentOf), ...roots],
});

/** The audience of an incident only grows, so whoever has heard of it also hears how it goes on. */
export const joinAudiences = (...all: readonly PageAudience[]): PageAudience => ({
  severity: all.some(({ severity }) => severity === 'critical') ? 'critical' : 'warning',
  components: [...new Set(all.flatMap(({ components }) => components))].sort(),
});

/** A page is critical unless its conditions show that it is not. @param component that of its subject, if that is an instance */
export function audienceOfPage(
  { conditions: ids = [], outage }: { readonly conditions?: readonly string[] | undefined; readonly outage?: true | undefined },
  all: readonly HealthCondition[],
  component: string | undefined,
): PageAudience {
  const named = all.filter(({ id }) => ids.includes(id));
  const roots = named.flatMap((each) => rootsOf(each, all));
  return joinAudiences(audienceOfConditions([...named, ...effectsOf(named[0], all).filter(isPageable)], roots), {
    severity: named.length > 0 && outage !== true ? 'warning' : 'critical',
    components: component === undefined ? [] : [component],
  });
}

const isSame = (one: PageAudience, other: PageAudience): boolean =>
  one.severity === other.severity && one.components.join() === other.components.join();

/** Returns the audiences of an incident's pages, the latest last. */
export function withAudience(earlier: readonly PageAudience[], next: PageAudience): readonly PageAudience[] {
  const joined = joinAudiences(...earlier, next);
  return earlier.some((each) => isSame(each, joined)) ? earlier : [...earlier, joined];
}

/**
 * Returns those of the conditions that this page must add to its audience, because they get no page of their own. Several open
 * pages may cover one, so all hosts leave that to the first.
 */
export function untoldUnder(
  alarm: Alarm,
  lasting: readonly HealthCondition[],
  { open, conditions }: { readonly open: readonly Alarm[]; readonly conditions: readonly HealthCondition[] },
): readonly HealthCondition[] {
  return lasting.filter((condition) => {
    const covering = open.filter((each) => covers(each, condition, conditions));
    const audience = audienceOfConditions([condition]);
    if (covering.some(({ audiences }) => audiences === undefined || withAudience(audiences, audience) === audiences))
      return false;
    const [first] = covering.flatMap(({ incident, of }) => (of === undefined ? incident : [])).sort();
    return first === alarm.incident;
  });
}

const wants = ({ severities, components }: PageFilter, audience: PageAudience): boolean =>
  (severities?.includes(audience.severity) ?? true) && (components?.some((name) => audience.components.includes(name)) ?? true);

/** A page without an audience goes to every channel. */
export function isMeantFor({ audiences, isWidening }: Pick<Page, 'audiences' | 'isWidening'>, filter: PageFilter): boolean {
  if (audiences === undefined) return true;
  if (!audiences.some((each) => wants(filter, each))) return false;
  const earlier = audiences.slice(0, -1);
  if (isWidening !== true || !earlier.some((each) => wants(filter, each))) return true;
  return filter.tracksAlerts === true && earlier.at(-1)?.severity !== audiences.at(-1)?.severity;
}

/** The fields that a channel gets in the place of `audiences`. */
export function describeAudience(audiences: readonly PageAudience[] = []): Pick<Page, 'severity' | 'components' | 'wasWarning'> {
  const latest = audiences.at(-1);
  if (latest === undefined) return {};
  const { severity, components } = latest;
  return {
    severity,
    ...(components.length > 0 && { components }),
    ...(audiences[0]?.severity !== severity && { wasWarning: true }),
  };
}
