// Words a page for a channel that must not get what a program has written. Any free text may quote that, so none is copied:
// the page is built anew from names, and from the fixed texts of the catalogue.

import { CAUSES, withoutQuotedText } from '@reknit/diagnosis/causes';
import type { RootCause } from '@reknit/model';
import type { Page } from './formats/format.js';

export function withoutQuotes(page: Page): Page {
  if (page.test) return page;
  const { text: _text, lastWords: _lastWords, rootCause: quoted, facts, ...rest } = page;
  const names = { ...rest, ...(facts && { facts: withoutQuotedText(facts) }) };
  const { subject, verdict, outage, resolved } = names;
  if (resolved) return { ...names, text: `resolved: ${subject} ${outage ? 'serves again' : 'needs no more attention'}` };
  const state = `${subject} ${outage ? 'is down' : 'needs attention'}${verdict === undefined ? '' : ` (${verdict})`}`;
  if (quoted === undefined) return { ...names, text: state };
  const rootCause = inGeneralTerms(quoted);
  return { ...names, rootCause, text: `${state}; ${rootCause.confidence} cause: ${rootCause.summary}` };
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
