// A failover has an election in place of a diagnosis. It has judged each instance, and names the best first.
import type { Incident } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { Card } from '../parts/basics.js';
import { t } from '../text/translate.js';

export const isFailover = ({ plan }: Incident): boolean => plan?.steps[0]?.action === 'promote';

export function Election({ incident: { kept = [] } }: { incident: Incident }): JSX.Element {
  return (
    <Card title={t('Evidence')}>
      <div class="body stack">
        <p class="muted">{t('The election has judged each instance. The best candidate comes first.')}</p>
        <ol class="plan">
          {kept.map(({ text }) => (
            <li key={text}>{text}</li>
          ))}
        </ol>
      </div>
    </Card>
  );
}
