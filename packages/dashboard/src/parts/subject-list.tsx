// The members and instances of one host.

import type { HostView, SubjectView } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { componentLink } from '../route.js';
import { translated } from '../text/coded.js';
import { capitalised, withoutCommand } from '../text/format.js';
import { lookOf } from '../text/states.js';
import { t } from '../text/translate.js';
import { Badge } from './basics.js';

function details({ component, status }: SubjectView): string {
  return [
    component === undefined ? t('Store member') : t('Instance of {name}', { name: component }),
    status?.process && `pid ${status.process.pid}`,
    status?.restarts && t('restarts: {n}', { n: status.restarts }),
  ]
    .filter(Boolean)
    .join(' · ');
}

export function SubjectList({ host }: { host: HostView }): JSX.Element {
  return (
    <ul class="rows subjects">
      {host.subjects.map((one) => (
        <li key={one.subject}>
          <div class="grow">
            <div class="row">
              <a href={componentLink(one.subject)}>{one.subject}</a>
              {one.isLeader && host.isReporting && <span class="tag busy">{t('Leader')}</span>}
              {one.isPaused && <span class="tag warn">{t('Paused')}</span>}
            </div>
            <p class="muted">{capitalised(withoutCommand(translated(one.problem ?? details(one), one.coded?.problem)))}</p>
          </div>
          <Badge look={lookOf(host, one)} />
        </li>
      ))}
    </ul>
  );
}
