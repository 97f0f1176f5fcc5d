// PagerDuty's Events API v2 and Alertmanager's API v2. Both keep one alert for each incident. Its identity has neither the host
// nor the verdict, because these may differ between the page that opens it and the one that ends it.
import { createHash } from 'node:crypto';
import type { Millis } from '@reknit/base';
import { fieldsOf, isNotice, type Page, type PageFormat, severityOf, unconfirmedBy } from './format.js';
import { fitted, headlineOf, withoutMarkup } from './message.js';

const SUMMARY_BYTES_MAX = 1024;
const DEDUP_KEY_BYTES_MAX = 255;
/** Both services pass the text on to chats, so it has their size and mentions nobody. */
const DESCRIPTION_BYTES_MAX = 4000;

/** An alert that expires looks resolved, so it outlives a long absence of its agent. */
const ALERT_LIFETIME_MS: Millis = 24 * 3_600_000;
/** This outlasts the usual `group_wait`, so that a test reaches the receiver. */
const TEST_LIFETIME_MS: Millis = 5 * 60_000;
/** Alertmanager ignores an end that lies in its future, so the end is dated back by as much as this clock may be ahead. */
const CLOCK_AHEAD_MS_MAX: Millis = 60_000;

const summaryOf = (page: Page): string => fitted(headlineOf(page), SUMMARY_BYTES_MAX, withoutMarkup);
const descriptionOf = ({ text }: Page): string => fitted(text, DESCRIPTION_BYTES_MAX, withoutMarkup);
const isoTime = (at: number): string => new Date(at).toISOString();

function dedupKeyOf(page: Page): string {
  const key = `reknit/${isNotice(page) ? page.key : page.incident}`;
  return Buffer.byteLength(key) <= DEDUP_KEY_BYTES_MAX ? key : createHash('sha256').update(key).digest('hex');
}

export const pagerduty: PageFormat = {
  tracksAlerts: true,
  request(page, { secret }) {
    const alert = { routing_key: secret, dedup_key: dedupKeyOf(page) };
    if (page.resolved) return { body: { ...alert, event_action: 'resolve' } };
    const payload = {
      summary: summaryOf(page),
      source: page.host ?? 'reknit',
      severity: severityOf(page),
      timestamp: isoTime(page.at),
      component: page.subject,
      class: page.verdict,
      custom_details: { description: descriptionOf(page), outage: page.outage, code: page.alertCode },
    };
    return { body: { ...alert, event_action: 'trigger', payload } };
  },
  refusal: (answer) => (fieldsOf(answer).status === 'success' ? undefined : unconfirmedBy('PagerDuty')),
};

export const alertmanager: PageFormat = {
  tracksAlerts: true,
  needsRepeats: true,
  request(page, { now }) {
    const { incident, subject, host, verdict } = page;
    const lifetimeMs = page.test ? TEST_LIFETIME_MS : ALERT_LIFETIME_MS;
    const endsAt = page.resolved ? Math.min(page.at, now - CLOCK_AHEAD_MS_MAX) : now + lifetimeMs;
    const alert = {
      labels: {
        alertname: 'ReknitPage',
        severity: severityOf(page),
        subject,
        incident: isNotice(page) ? page.key : incident,
        code: page.alertCode,
      },
      annotations: { summary: summaryOf(page), description: descriptionOf(page), host, verdict },
      startsAt: isoTime(Math.min(page.at, now, endsAt)),
      endsAt: isoTime(endsAt),
    };
    if (page.wasWarning !== true) return { body: [alert] };
    // The severity is a label, so the warning is another alert, which has to end.
    const endedAt = isoTime(now - CLOCK_AHEAD_MS_MAX);
    return { body: [alert, { ...alert, labels: { ...alert.labels, severity: 'warning' }, startsAt: endedAt, endsAt: endedAt }] };
  },
  refusal: (answer) =>
    answer.trim() === '' || fieldsOf(answer).status === 'success' ? undefined : unconfirmedBy('Alertmanager'),
};
