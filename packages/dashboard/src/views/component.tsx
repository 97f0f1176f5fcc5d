// One component, instance or member: its processes, rollout, revisions, incidents and live log, and what can be done to it.

import type { ComponentDetail, HostView, LogLine } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useAnswer } from '../api/use-answer.js';
import { useStream } from '../api/use-stream.js';
import { useFleet } from '../fleet.js';
import { ActionButton } from '../parts/action-button.js';
import { Ago, Badge, Card, Command, Empty, Heading, Loaded, Notice } from '../parts/basics.js';
import { CauseCard, Notices } from '../parts/cause.js';
import { IncidentList } from '../parts/incident-list.js';
import { Log } from '../parts/log.js';
import { SubjectList } from '../parts/subject-list.js';
import { componentLink, withQuery } from '../route.js';
import { reasonOf, summaryOf } from '../text/coded.js';
import { clock, duration } from '../text/format.js';
import { CONDITIONS, conditionLook, lookOf, ROLLOUTS } from '../text/states.js';
import { t } from '../text/translate.js';
import { Database } from './database.js';
import { RollBack } from './roll-back.js';
import { Rollout } from './rollout.js';

const LINES_KEPT = 500;
const REVISIONS_SHOWN = 6;
const PAUSES_MS = [900_000, 3_600_000, 14_400_000];

export function ComponentView({ name }: { name: string }): JSX.Element {
  const { rollout } = useFleet().overview.rollout ?? {};
  const answer = useAnswer('GET /api/component', { name }, { version: `${rollout?.revision} ${rollout?.phase}` });
  return <Loaded answer={answer}>{(detail) => <Detail {...detail} />}</Loaded>;
}

function Detail(detail: ComponentDetail): JSX.Element {
  const { name, kind, localSubjects, reachesOtherHosts } = detail;
  const { overview } = useFleet();
  const hosts = overview.hosts
    .map((host) => ({
      ...host,
      subjects: host.subjects.filter(({ subject, component }) => subject === name || component === name),
    }))
    .filter(({ subjects }) => subjects.length > 0);
  const first = hosts[0]?.subjects[0];
  const condition = overview.conditions.find(({ id }) => id === `${kind}/${name}`);
  const own = first ? lookOf(hosts[0]!, first) : CONDITIONS.unknown;
  const reached = hosts.filter(({ isLocal }) => isLocal || reachesOtherHosts);
  const isReached = localSubjects.length + reached.length > 0;
  const parent = first?.component;
  const ofComponent = overview.conditions.find(({ id }) => id === `component/${parent ?? name}`);
  return (
    <>
      <Heading
        title={name}
        badge={condition ? conditionLook(condition) : own}
        about={
          kind === 'instance' && parent ? (
            <a href={componentLink(parent)}>{t('Instance of {name}', { name: parent })}</a>
          ) : (
            condition && reasonOf(condition)
          )
        }
      >
        {isReached && <Actions {...detail} hosts={reached} />}
      </Heading>
      <CauseCard of={{ rootCause: condition?.rootCause ?? first?.status?.rootCause, facts: condition?.facts }} />
      {ofComponent && <Notices conditions={[ofComponent]} />}
      {condition?.next && (
        <Notice tone={conditionLook(condition)[0]}>
          <strong>{t('What you should do')}</strong>
          <Command text={condition.next} host={condition.nextOn} />
        </Notice>
      )}
      {reached.length < hosts.length && (
        <Notice tone="plain">
          {t('For its logs and actions on another host, use the dashboard there, or set fleet.remoteCommands.')}
        </Notice>
      )}
      <div class="columns">
        <div class="stack">
          {ofComponent && <Database condition={ofComponent} />}
          {hosts.map((host) => (
            <Card key={host.name} title={t('Host {name}', { name: host.name })}>
              <SubjectList host={host} />
            </Card>
          ))}
          {[overview.restarts ?? [], overview.rollout ?? []]
            .flat()
            .filter(({ rollout }) => rollout.steps?.some(({ subject }) => localSubjects.includes(subject)))
            .map((view) => (
              <Rollout key={view.rollout.restartOf ?? ''} view={view} />
            ))}
        </div>
        <div class="stack">
          <OwnIncidents name={name} />
          {kind !== 'member' && detail.revisions.length > 0 && <Revisions {...detail} />}
        </div>
      </div>
      {isReached && <LiveLog name={name} />}
    </>
  );
}

function Actions({ name, kind, localSubjects, hosts }: ComponentDetail & { hosts: readonly HostView[] }): JSX.Element {
  const others = hosts.filter(({ isLocal }) => !isLocal);
  const isPausedElsewhere = others.some(({ subjects }) => subjects.some(({ hasOwnPause }) => hasOwnPause));
  const ofComponent =
    others.length === 0
      ? t('Its instances on this host restart one after the other.')
      : t('All its instances restart one after the other, on these hosts: {hosts}.', {
          hosts: hosts.map((host) => host.name).join(', '),
        });
  const pause = useFleet().overview.pauses.find(({ subject }) => subject === name || localSubjects.includes(subject ?? ''));
  return (
    <>
      {pause && <span class="tag warn">{t('Paused until {time}', { time: clock(pause.until) })}</span>}
      {pause || isPausedElsewhere ? (
        <ActionButton key="resume" label={t('Resume')} action={{ kind: 'resume', target: name }} />
      ) : (
        <ActionButton
          key="pause"
          label={t('Pause')}
          question={t('Pause the repairs of {name}?', { name })}
          action={(fields) => ({ kind: 'pause', target: name, forMs: Number(fields.get('for')) })}
        >
          <p>{t('It keeps running. During the pause it is not repaired, and nobody is paged for it.')}</p>
          <label>
            {t('Duration')}
            <select name="for">
              {PAUSES_MS.map((ms) => (
                <option key={ms} value={ms}>
                  {duration(ms)}
                </option>
              ))}
            </select>
          </label>
        </ActionButton>
      )}
      <ActionButton
        label={t('Restart')}
        kind="primary"
        question={t('Restart {name}?', { name })}
        action={{ kind: 'restart', target: name }}
      >
        <p>{kind === 'component' ? ofComponent : t('It is stopped, started and verified.')}</p>
      </ActionButton>
    </>
  );
}

function OwnIncidents({ name }: { name: string }): JSX.Element {
  const answer = useAnswer('GET /api/incidents', { subject: name, limit: 3 }, { version: useFleet().incidentVersion });
  return (
    <Card title={t('Incidents')} aside={<a href={withQuery('#/incidents', { subject: name })}>{t('Show all')}</a>}>
      <Loaded answer={answer}>
        {({ incidents }) =>
          incidents.length > 0 ? <IncidentList incidents={incidents} /> : <Empty icon="incidents" title={t('None so far')} />
        }
      </Loaded>
    </Card>
  );
}

function Revisions({ name, revisions, fleetRevisions, revision: inForce }: ComponentDetail): JSX.Element {
  return (
    <Card title={t('Revisions')}>
      <ul class="rows">
        {revisions.slice(0, REVISIONS_SHOWN).map(({ revision, at, by, outcome, changes, releases = [], regressions = [] }) => (
          <li key={revision}>
            <div class="grow">
              <div class="row">
                <strong>{t('Revision {n}', { n: revision })}</strong>
                {revision === inForce && <span class="tag busy">{t('Current')}</span>}
              </div>
              {releases
                .filter(({ component }) => component === name.replace(/-\d+$/, ''))
                .map((release) => (
                  <p key={release.name}>
                    {t('Release {name}, deployed by {user}', { name: release.name, user: release.by })}{' '}
                    {release.withdrawn && <span class="tag">{t('Withdrawn')}</span>}
                  </p>
                ))}
              {regressions.map((each) => (
                <p key={each.component}>
                  <a href={componentLink(each.component)}>{each.component}</a>: <strong>{summaryOf(each)}</strong>
                </p>
              ))}
              <p class="muted">
                {changes.map(({ component, kind, causes }) => `${component ?? causes.join()} ${kind} · `)}
                {by} · <Ago at={at} />
              </p>
            </div>
            {revision !== inForce && outcome === 'applied' && (
              <RollBack revision={revision} isOfFleet={fleetRevisions.includes(revision)} />
            )}
            <Badge look={ROLLOUTS[outcome]} />
          </li>
        ))}
      </ul>
    </Card>
  );
}

function LiveLog({ name }: { name: string }): JSX.Element {
  const [lines, setLines] = useState<readonly LogLine[]>([]);
  const { state, failure } = useStream(
    'GET /api/logs',
    { name },
    {
      // Each connection begins with the last lines again.
      open: () => setLines([]),
      lines: (more) => setLines((earlier) => [...earlier, ...more].slice(-LINES_KEPT)),
    },
  );
  return (
    <Card title={t('Log')} aside={<Badge look={state === 'live' ? ['ok', 'Live'] : ['plain', 'Not connected']} />}>
      {failure && <Notice tone="warn">{failure.message}</Notice>}
      <Log lines={lines} />
    </Card>
  );
}
