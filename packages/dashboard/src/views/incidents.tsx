// All incidents, a page at a time.
import type { JSX } from 'preact';
import { useAnswer } from '../api/use-answer.js';
import { useFleet } from '../fleet.js';
import { Empty, Heading, Loaded, Notice } from '../parts/basics.js';
import { IncidentList } from '../parts/incident-list.js';
import { type Route, withQuery } from '../route.js';
import { count } from '../text/format.js';
import { t } from '../text/translate.js';

export function Incidents({ query: { before, subject } }: Pick<Route, 'query'>): JSX.Element {
  const answer = useAnswer(
    'GET /api/incidents',
    { ...(before && { before }), ...(subject && { subject }) },
    { version: useFleet().incidentVersion },
  );
  return (
    <>
      <Heading
        title={subject ? t('Incidents of {name}', { name: subject }) : t('Incidents')}
        about={answer.value && t('{n} in all, the newest first.', { n: count(answer.value.total) })}
      />
      <Loaded answer={answer}>
        {({ incidents, next, source }) => (
          <>
            {source === 'agent' && (
              <Notice tone="plain">{t('This list comes from the journal of this host, not from the store.')}</Notice>
            )}
            <div class="card">
              {incidents.length > 0 ? (
                <IncidentList incidents={incidents} />
              ) : (
                <Empty icon="incidents" title={t('No incidents')}>
                  {t('When something fails, its diagnosis and its repair are recorded here.')}
                </Empty>
              )}
            </div>
            <div class="row end">
              {before && (
                <a class="button" href={withQuery('#/incidents', { subject })}>
                  {t('Newest')}
                </a>
              )}
              {next && (
                <a class="button" href={withQuery('#/incidents', { subject, before: next })}>
                  {t('Older')}
                </a>
              )}
            </div>
          </>
        )}
      </Loaded>
    </>
  );
}
