// The instances of a database on all hosts: their roles, their lag, and whether one could take over.

import type { HealthCondition } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { useFleet } from '../fleet.js';
import { ActionButton } from '../parts/action-button.js';
import { Badge, Card, Notice } from '../parts/basics.js';
import { componentLink } from '../route.js';
import { reasonOf, translated } from '../text/coded.js';
import { ago, duration, size } from '../text/format.js';
import { conditionLook, type Look } from '../text/states.js';
import { t } from '../text/translate.js';

type Role = NonNullable<HealthCondition['roles']>[number];

const ROLES: Readonly<Record<Role['role'], Look>> = {
  primary: ['ok', 'Primary'],
  replica: ['ok', 'Replica'],
  starting: ['busy', 'Starting'],
  stopped: ['plain', 'Stopped'],
  unknown: ['plain', 'Unknown'],
};

const lookOf = ({ role, isStreaming }: Role): Look =>
  role === 'replica' && isStreaming !== true ? ['warn', 'Not streaming'] : ROLES[role];

/** It shows nothing for a condition that is not a database's. */
export function Database({
  condition: { name, roles, whyNoFailover, coded, unreplicated = [] },
}: {
  condition: HealthCondition;
}): JSX.Element | null {
  if (roles === undefined) return null;
  const hasPrimary = roles.some(({ role }) => role === 'primary');
  return (
    <Card
      title={t('Database {name}', { name })}
      aside={hasPrimary && <SwitchOver name={name} roles={roles} unreplicated={unreplicated} />}
    >
      {!hasPrimary && <Notice tone="bad">{t('No primary is known to take writes.')}</Notice>}
      {whyNoFailover !== undefined && (
        <Notice tone="warn">
          {t('It could not fail over now, because {reason}.', { reason: translated(whyNoFailover, coded?.whyNoFailover) })}
        </Notice>
      )}
      <ul class="rows subjects">
        {roles.map((role) => (
          <Instance key={role.subject} {...role} />
        ))}
        <Backup name={name} />
      </ul>
    </Card>
  );
}

function Backup({ name }: { name: string }): JSX.Element | null {
  const condition = useFleet().overview.conditions.find(({ id }) => id === `backup/${name}`);
  if (condition?.backup === undefined) return null;
  const { lostSeconds, verifiedAt, restoreSeconds } = condition.backup;
  return (
    <li>
      <div class="grow row" title={reasonOf(condition)}>
        <strong>{t('Backup')}</strong>
        <span class="muted">
          {lostSeconds === null
            ? t('No restore is known to work.')
            : t('At most {time} of writes are at risk.', { time: duration(lostSeconds * 1000) })}{' '}
          {verifiedAt !== null &&
            t('Verified {when}; the restore took {time}.', {
              when: ago(verifiedAt),
              time: duration((restoreSeconds ?? 0) * 1000),
            })}
        </span>
      </div>
      <Badge look={conditionLook(condition)} />
    </li>
  );
}

function Instance(role: Role): JSX.Element {
  const { subject, host, isSynchronous, lagBytes } = role;
  return (
    <li>
      <div class="grow row">
        <a href={componentLink(subject)}>{subject}</a>
        {host !== undefined && <span class="muted">{t('on {host}', { host })}</span>}
        {isSynchronous && <span class="tag busy">{t('Synchronous')}</span>}
      </div>
      {lagBytes !== undefined && <span class="muted">{t('{size} behind', { size: size(lagBytes) })}</span>}
      <Badge look={lookOf(role)} />
    </li>
  );
}

/** Only an agent that has an instance of the database can ask its primary. */
function SwitchOver({
  name,
  roles,
  unreplicated,
}: {
  name: string;
  roles: readonly Role[];
  unreplicated: readonly string[];
}): JSX.Element | null {
  const own = useFleet().overview.hosts.find(({ isLocal }) => isLocal);
  const targets = roles.filter(({ isStreaming }) => isStreaming);
  if (targets.length === 0 || !own?.subjects.some(({ component }) => component === name)) return null;
  return (
    <ActionButton
      label={t('Switch over')}
      kind="small"
      question={t('Change the primary of {name}?', { name })}
      action={(fields) => ({
        kind: 'switchover',
        component: name,
        ...(fields.get('to') && { to: String(fields.get('to')) }),
        ...(fields.has('acceptsLoss') && { acceptsLoss: true }),
      })}
    >
      <p>{t('Writes pause until a replica has all of them and is promoted. Clients must reconnect.')}</p>
      {unreplicated.map((what) => (
        <Notice key={what} tone="warn">
          {t('The next primary will not have {what}.', { what })}
        </Notice>
      ))}
      {unreplicated.length > 0 && (
        <label class="check">
          <input type="checkbox" name="acceptsLoss" required />
          {t('I accept this loss')}
        </label>
      )}
      <label>
        {t('New primary')}
        <select name="to">
          <option value="">{t('The most advanced replica')}</option>
          {targets.map(({ subject, host }) => (
            <option key={subject} value={subject}>
              {host === undefined ? subject : `${subject} (${host})`}
            </option>
          ))}
        </select>
      </label>
    </ActionButton>
  );
}
