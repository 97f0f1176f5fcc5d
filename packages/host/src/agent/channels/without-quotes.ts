// Words a page for a channel that must not get what a program has written. Any free text may quote that, so none is copied:
// the page is built anew from names, and from the fixed texts of the catalogue.

import { CAUSES, withoutQuotedText } from '@reknit/diagnosis/causes';
import { wordFirstLook, wordPage } from '@reknit/health';
import type { RootCause } from '@reknit/model';
import type { Page } from './formats/format.js';

export function withoutQuotes(page: Page): Page {
  if (page.test) return page;
  if (page.code === 'page.first-look') return { ...page, text: wordFirstLook(page.host!, page.components ?? []) };
  const { text: _text, lastWords: _lastWords, rootCause: quoted, facts, ...rest } = page;
  const rootCause = quoted && inGeneralTerms(quoted);
  const names = { ...rest, ...(rootCause && { rootCause }), ...(facts && { facts: withoutQuotedText(facts) }) };
  const { resolved, verdict, code } = names;
  const kind = resolved ? 'end' : code === 'page.approval' || code === 'page.failover-approval' ? 'approval' : 'problem';
  const reason = verdict === undefined ? undefined : { text: `its fault is ${verdict}` };
  return { ...names, text: wordPage({ ...names, kind, reason, incident: undefined, conditions: undefined }) };
}

function inGeneralTerms({ name, code, confidence, location, restartCures, blamed, chain }: RootCause): RootCause {
  const { meaning: summary = name, nextStep = 'see  reknit why' } = CAUSES.find((entry) => entry.name === name) ?? {};
  return {
    name,
    ...(code !== undefined && { code }),
    summary,
    confidence,
    location,
    restartCures,
    ...(blamed?.kind === 'component' && { blamed }),
    ...(chain && {
      chain: chain.map(({ subject, component, host, confidence }) => ({ subject, component, host, confidence, text: '' })),
    }),
    evidence: [],
    nextStep,
  };
}
