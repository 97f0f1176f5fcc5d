// The faults that the engine has weighed, with the evidence for and against each.
import type { Incident } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { Card } from '../parts/basics.js';
import { translated } from '../text/coded.js';
import { t } from '../text/translate.js';

type Hypothesis = NonNullable<Incident['diagnosis']>['hypotheses'][number];

const SHOWN = 3;

export function Evidence({ incident: { diagnosis, kept = [] } }: { incident: Incident }): JSX.Element {
  // The rivals that something speaks for are those that a reader would think of.
  const rank = ({ fault, for: supports, against }: Hypothesis): number =>
    fault === diagnosis?.verdict ? 0 : supports.length > 0 ? 1 : against.length > 0 ? 2 : 3;
  const ranked = (diagnosis?.hypotheses ?? []).toSorted((a, b) => rank(a) - rank(b));
  const weighed = (hypothesis: Hypothesis, index: number): JSX.Element => (
    <details key={hypothesis.fault} open={index < SHOWN}>
      <summary>
        <strong>{hypothesis.fault}</strong>
        {hypothesis.fault === diagnosis?.verdict ? (
          <span class="tag busy">{t('Verdict')}</span>
        ) : (
          <span class="muted">{t(hypothesis.ruledOut ? 'Ruled out' : 'Not proven')}</span>
        )}
      </summary>
      <Findings {...hypothesis} />
    </details>
  );
  return (
    <Card title={t('Evidence')}>
      {diagnosis === undefined && <p class="body muted">{t('There is no diagnosis.')}</p>}
      {ranked.slice(0, SHOWN).map(weighed)}
      {ranked.length > SHOWN && (
        <details class="others">
          <summary class="muted">{t('Other faults that were considered: {n}', { n: ranked.length - SHOWN })}</summary>
          {ranked.slice(SHOWN).map((hypothesis, index) => weighed(hypothesis, index + SHOWN))}
        </details>
      )}
      {diagnosis?.missing?.map(({ text }) => (
        <p key={text} class="body muted">
          {t('Missing evidence: {text}', { text })}
        </p>
      ))}
      {kept.length > 0 && (
        <details>
          <summary>{t('Captured before the process was stopped')}</summary>
          <pre>{kept.map(({ source, text }) => `${source}: ${text}`).join('\n')}</pre>
        </details>
      )}
    </Card>
  );
}

function Findings({ for: supports, against }: Hypothesis): JSX.Element {
  return (
    <ul class="findings">
      {[...supports, ...against].map(({ id, text, weight, ...coded }, index) => (
        <li key={id}>
          <span class={index < supports.length ? 'tag busy' : 'tag plain'}>{t(index < supports.length ? 'For' : 'Against')}</span>
          <span class="grow">{translated(text, coded)}</span>
          <span class="muted">{weight === 'rules-out' ? t('rules it out') : `${weight > 0 ? '+' : ''}${weight}`}</span>
        </li>
      ))}
    </ul>
  );
}
