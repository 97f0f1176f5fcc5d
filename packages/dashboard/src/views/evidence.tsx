// The faults that the engine has weighed, with the evidence for and against each.
import type { Incident } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { Card } from '../parts/basics.js';
import { t } from '../text/translate.js';

type Hypothesis = NonNullable<Incident['diagnosis']>['hypotheses'][number];

export function Evidence({ incident: { diagnosis, kept = [] } }: { incident: Incident }): JSX.Element {
  return (
    <Card title={t('Evidence')}>
      {diagnosis === undefined && <p class="body muted">{t('There is no diagnosis.')}</p>}
      {diagnosis?.hypotheses.map((hypothesis, index) => (
        <details key={hypothesis.fault} open={index === 0}>
          <summary>
            <strong>{hypothesis.fault}</strong>
            {hypothesis.fault === diagnosis.verdict ? (
              <span class="tag busy">{t('Verdict')}</span>
            ) : (
              <span class="muted">{t(hypothesis.ruledOut ? 'Ruled out' : 'Not proven')}</span>
            )}
          </summary>
          <Findings {...hypothesis} />
        </details>
      ))}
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
      {[...supports, ...against].map(({ id, text, weight }, index) => (
        <li key={id}>
          <span class={index < supports.length ? 'tag busy' : 'tag plain'}>{t(index < supports.length ? 'For' : 'Against')}</span>
          <span class="grow">{text}</span>
          <span class="muted">{weight === 'rules-out' ? t('rules it out') : `${weight > 0 ? '+' : ''}${weight}`}</span>
        </li>
      ))}
    </ul>
  );
}
