// A format is what one service expects of a webhook's request, and how it answers. Formats do no I/O and read no clock.
import { type Millis, parseJson } from '@reknit/base';
import type { HumanPage } from '@reknit/model';

export type Page = HumanPage & { readonly test?: boolean };

export interface Attempt {
  /** The wall time of this attempt. A signature of the page's own time would expire during the retries. */
  readonly now: number;
  readonly secret?: string | undefined;
  readonly chat?: string | undefined;
}

export interface PageRequest {
  /** It is sent as JSON, unless there is a plain `text`. */
  readonly body?: unknown;
  readonly text?: string;
  readonly query?: Readonly<Record<string, string>>;
}

export interface Refusal {
  /** The cause and the cure. It quotes only numbers from the answer, whose text may repeat a secret. */
  readonly reason: string;
  readonly retryAfterMs?: Millis | undefined;
}

export interface PageFormat {
  request(page: Page, attempt: Attempt): PageRequest;
  /** Judges the body of a 2xx answer. Returns undefined if the page was accepted. */
  refusal(answer: string, url: URL): Refusal | undefined;
  /** Says what is wrong with a page that this answer has accepted. Sending it again would not help. */
  objection?(answer: string): string | undefined;
  /** What to do about an HTTP status, where the service means something of its own by it. */
  readonly cures?: Readonly<Record<number, string>>;
  /** The service keeps an alert open until it hears of its end. */
  readonly tracksAlerts?: true;
  /** The service forgets an alert that is not sent again. */
  readonly needsRepeats?: true;
}

/** A notice, such as that of an expiring certificate, has no incident, belongs to its host, and has no end. */
export const isNotice = ({ incident, subject }: Page): boolean => incident === subject;

/** A test page has no severity, and neither has a page in a journal of 0.7.0. */
export const severityOf = (page: Page): NonNullable<Page['severity']> =>
  page.severity ?? (isNotice(page) ? 'warning' : 'critical');

export const unconfirmedBy = (service: string): Refusal => ({
  reason: `its answer is not a confirmation from ${service}; check the URL and  format:`,
});

/** An answer that is not a JSON object has no fields. */
export const fieldsOf = (answer: string): Readonly<Record<string, unknown>> => Object(parseJson(answer));
