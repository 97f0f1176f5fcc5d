// Incidents as rows that lead to their pages. Those of one chain share the row of its root.

import type { IncidentRow } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { bestCauseOf, type Outage, outagesOf } from '../outages.js';
import { incidentLink } from '../route.js';
import { summaryOf, translated } from '../text/coded.js';
import { duration } from '../text/format.js';
import { PHASES } from '../text/states.js';
import { t } from '../text/translate.js';
import { Ago, Badge, Command } from './basics.js';

export function IncidentList({ incidents, limit }: { incidents: readonly IncidentRow[]; limit?: number }): JSX.Element {
  return (
    <ul class="rows incidents">
      {outagesOf(incidents)
        .slice(0, limit)
        .map((outage) => (
          <Row key={outage.lead.id} {...outage} />
        ))}
    </ul>
  );
}

function Row({ lead, effects }: Outage): JSX.Element {
  const { id, subject, verdict, request, evidence, coded, onset } = lead;
  const cause = [lead, ...effects].map(bestCauseOf).find(Boolean);
  // The outage is not over while one of its incidents has a next step.
  const { phase, times, next } = [lead, ...effects].find((each) => each.next !== undefined) ?? lead;
  return (
    <li>
      <div class="grow">
        <a href={incidentLink(id)}>{[subject, verdict ?? request?.action].filter(Boolean).join(' · ')}</a>
        <p class="muted clamped">
          {cause ? summaryOf(cause) : translated(evidence, coded?.evidence).replace(`${subject}: `, '')}
        </p>
        {effects.length > 0 && (
          <p class="effects muted">
            {t('Affected')}
            {effects.map((each) => (
              <a key={each.id} href={incidentLink(each.id)}>
                {each.subject.replace('component/', '')}
              </a>
            ))}
          </p>
        )}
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
  );
}
