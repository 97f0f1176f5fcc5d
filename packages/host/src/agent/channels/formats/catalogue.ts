import type { PageFormatName } from '@reknit/config';
import { alertmanager, pagerduty } from './alerts.js';
import { discord, slack, teams } from './chats.js';
import { type PageFormat, severityOf } from './format.js';
import { withoutMarkup } from './message.js';
import { ntfy, objectionByNtfy, telegram } from './phones.js';
import { dingtalk, feishu, refusalByAnyRobot, wecom } from './robots.js';

export const FORMATS: Readonly<Record<PageFormatName, PageFormat>> = {
  slack,
  discord,
  teams,
  pagerduty,
  alertmanager,
  dingtalk,
  wecom,
  feishu,
  telegram,
  ntfy,
};

/** Reknit's own JSON, which commands get too. Many chats accept it and show its `text`; the other fields stay exact. */
export const DEFAULT_FORMAT: PageFormat = {
  request: (page) => ({
    body: { format: 1, ...page, severity: severityOf(page), text: withoutMarkup(page.text) },
  }),
  refusal: refusalByAnyRobot,
  objection: objectionByNtfy,
};
