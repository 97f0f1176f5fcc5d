// The first view: the state of the fleet, its hosts, and its incidents.

import type { HealthCondition, HostView } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { useAnswer } from '../api/use-answer.js';
import { useFleet } from '../fleet.js';
import { ActionButton } from '../parts/action-button.js';
import { Badge, Card, Empty, Loaded, Notice } from '../parts/basics.js';
import { Notices } from '../parts/cause.js';
import { IncidentList } from '../parts/incident-list.js';
import { SubjectList } from '../parts/subject-list.js';
import type { Text } from '../text/chinese.js';
import { reasonOf, translated } from '../text/coded.js';
import { capitalised, clock, withoutCommand } from '../text/format.js';
import { CONDITIONS } from '../text/states.js';
import { t } from '../text/translate.js';
import { CallGraph } from './call-graph.js';
import { Database } from './database.js';
import { Rollout } from './rollout.js';
import { Schedules } from './schedules.js';
import { Summary } from './summary.js';

const RECENT_INCIDENTS = 4;
const WORST_FIRST: readonly HealthCondition['state'][] = ['down', 'degraded', 'unknown', 'ok'];

export function OverviewView(): JSX.Element {
  const { overview, session } = useFleet();
  const underWay = [overview.rollout ?? [], overview.restarts ?? []]
    .flat()
    .filter(({ rollout: { phase } }) => phase === 'applying' || phase === 'restoring');
  return (
    <>
      <Summary />
      {overview.warnings
        .map((text, at) => translated(text, overview.coded?.warnings[at]))
        .map((warning) => (
          <Notice key={warning} tone="warn">
            {capitalised(warning)}
          </Notice>
        ))}
      {overview.pauses.map(({ subject, by, until }) => (
        <Notice key={subject} tone="busy">
          <span>
            {t('{user} has paused the repairs of {name} until {time}.', {
              user: by,
              name: subject ?? t('everything'),
              time: clock(until),
            })}
          </span>
          <ActionButton
            label={t('Resume')}
            kind="small"
            action={{ kind: 'resume', ...(subject !== undefined && { target: subject }) }}
          />
        </Notice>
      ))}
      <Notices conditions={overview.conditions} weak="hidden" />
      <div class="tiles">
        <Tile title="Store" kinds={['store', 'keyspace']} none="This fleet has no store members." />
        <Tile title="Components" kinds={['component']} none="Declare programs in reknit.yaml." />
        <Tile title="Backup" kinds={['backup']} none="No continuous backup is declared." />
        <Tile title="Certificates" kinds={['certificates', 'tls']} none="TLS is not in use." />
      </div>
      <CallGraph />
      <div class="columns">
        <div class="stack">
          {overview.conditions.map((condition) => (
            <Database key={condition.id} condition={condition} />
          ))}
          {overview.hosts.map((host) => (
            <Host key={host.name} host={host} />
          ))}
          <Schedules />
          {session.isDemo && session.canAct && <Faults />}
        </div>
        <div class="stack">
          {overview.open.length > 0 && (
            <Card title={t('Open incidents')}>
              <IncidentList incidents={overview.open} />
            </Card>
          )}
          {underWay.map((view) => (
            <Rollout key={view.rollout.restartOf ?? ''} view={view} />
          ))}
          <Recent />
          <Events />
        </div>
      </div>
    </>
  );
}

function Tile({ title, kinds, none }: { title: Text; kinds: readonly HealthCondition['kind'][]; none: Text }): JSX.Element {
  const conditions = useFleet().overview.conditions.filter(({ kind }) => kinds.includes(kind));
  const [worst] = conditions.toSorted((a, b) => WORST_FIRST.indexOf(a.state) - WORST_FIRST.indexOf(b.state));
  const good = conditions.filter(({ state }) => state === 'ok').length;
  const describe = (condition: HealthCondition): string =>
    condition.kind === 'component'
      ? t('{good} of {all} OK', { good, all: conditions.length })
      : condition.backup || condition.kind === 'tls'
        ? `${condition.name}: ${reasonOf(condition)}`
        : capitalised(withoutCommand(reasonOf(condition)));
  return (
    <Card title={t(title)} aside={<Badge look={worst ? CONDITIONS[worst.state] : ['plain', 'None']} />}>
      <p class="muted clamped" title={worst && reasonOf(worst)}>
        {worst ? describe(worst) : t(none)}
      </p>
    </Card>
  );
}

function Host({ host }: { host: HostView }): JSX.Element {
  const condition = useFleet().overview.conditions.find(({ id }) => id === `host/${host.name}`);
  return (
    <Card title={t('Host {name}', { name: host.name })} aside={<Badge look={CONDITIONS[condition?.state ?? 'unknown']} />}>
      {host.subjects.length > 0 ? <SubjectList host={host} /> : <Empty icon="host" title={t('It has reported no processes')} />}
    </Card>
  );
}

function Recent(): JSX.Element {
  const { incidentVersion, overview } = useFleet();
  const answer = useAnswer('GET /api/incidents', { limit: 5 * RECENT_INCIDENTS }, { version: incidentVersion });
  return (
    <Card title={t('Earlier incidents')} aside={<a href="#/incidents">{t('Show all')}</a>}>
      <Loaded answer={answer}>
        {({ incidents }) => {
          const closed = incidents.filter(({ id }) => !overview.open.some((open) => open.id === id));
          if (closed.length === 0) return <Empty icon="incidents" title={t('None so far')} />;
          return <IncidentList incidents={closed} limit={RECENT_INCIDENTS} />;
        }}
      </Loaded>
    </Card>
  );
}

function Events(): JSX.Element | null {
  const { events } = useFleet();
  if (events.length === 0) return null;
  return (
    <Card title={t('Live events')}>
      <ol class="body lines">
        {events.map(({ sequence, at, subject, text }) => (
          <li key={sequence}>
            <time>{clock(at)}</time>
            <span class="clamped" title={text}>
              <strong>{subject}</strong> {text.replace(`${subject}: `, '')}
            </span>
          </li>
        ))}
      </ol>
    </Card>
  );
}

const FAULTS = [
  ['kill', 'Kill', 'Kill {name}'],
  ['freeze', 'Freeze', 'Freeze {name}'],
  ['cut-off', 'Cut off', 'Cut off {name}'],
] as const;

function Faults(): JSX.Element {
  const members = useFleet().overview.hosts.flatMap(({ subjects }) =>
    subjects.filter(({ component }) => component === undefined),
  );
  return (
    <Card title={t('Break a member, and watch the repair')} aside={<span class="tag busy">{t('Demo')}</span>}>
      <ul class="rows">
        {members.map(({ subject: member }) => (
          <li key={member}>
            <strong class="grow">{member}</strong>
            {FAULTS.map(([fault, label, name]) => (
              <ActionButton
                key={fault}
                label={t(label)}
                name={t(name, { name: member })}
                kind="small"
                action={{ kind: 'fault', fault, member }}
              />
            ))}
          </li>
        ))}
      </ul>
    </Card>
  );
}
