// Chooses the view that an address names.
import type { JSX } from 'preact';
import { Heading } from '../parts/basics.js';
import type { Route } from '../route.js';
import { t } from '../text/translate.js';
import { ActionLog } from './action-log.js';
import { Approvals } from './approvals.js';
import { ChartsView } from './charts.js';
import { ComponentView } from './component.js';
import { IncidentView } from './incident.js';
import { Incidents } from './incidents.js';
import { Keys } from './keys.js';
import { OverviewView } from './overview.js';
import { ShardsView } from './shards.js';

export function View({ route: { view, name, query }, theme }: { route: Route; theme: string }): JSX.Element {
  switch (view) {
    case '':
      return <OverviewView />;
    case 'incidents':
      return <Incidents query={query} />;
    case 'incident':
      return <IncidentView id={name} theme={theme} />;
    case 'approvals':
      return <Approvals />;
    case 'actions':
      return <ActionLog />;
    case 'component':
      return <ComponentView name={name} />;
    case 'charts':
      return <ChartsView theme={theme} />;
    case 'shards':
      return <ShardsView />;
    case 'keys':
      return <Keys query={query} />;
    default:
      return <Heading title={t('There is no such page')} about={<a href="#/">{t('Overview')}</a>} />;
  }
}
