// Incidents as rows that lead to their pages.

import type { IncidentRow } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { incidentLink } from '../route.js';
import { summaryOf, translated } from '../text/coded.js';
import { duration } from '../text/format.js';
import { PHASES } from '../text/states.js';
import { t } from '../text/translate.js';
import { Ago, Badge, Command } from './basics.js';

export function IncidentList({ incidents }: { incidents: readonly IncidentRow[] }): JSX.Element {
  return (
    <ul class="rows incidents">
      {incidents.map(({ id, subject, phase, verdict, request, evidence, coded, onset, times, next, rootCause }) => (
        <li key={id}>
          <div class="grow">
            <a href={incidentLink(id)}>{[subject, verdict ?? request?.action].filter(Boolean).join(' · ')}</a>
            <p class="muted clamped">
              {rootCause ? summaryOf(rootCause) : translated(evidence, coded?.evidence).replace(`${subject}: `, '')}
            </p>
          </div>
          <div class="when muted">
            <Ago at={onset} />
            {times.mttr !== undefined && <p>{t('took {time}', { time: duration(times.mttr) })}</p>}
          </div>
          <Badge look={PHASES[phase.kind]} />
          {next !== undefined && phase.kind !== 'resolved' && (
            <div class="whole">
              <Command text={next} />
            </div>
          )}
        </li>
      ))}
    </ul>
  );
}
