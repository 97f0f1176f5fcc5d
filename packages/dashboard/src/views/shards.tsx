// Where the shards of each keyspace lie, and which of them move.
import type { KeyspaceView, ShardView } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { useAnswer } from '../api/use-answer.js';
import { useFleet } from '../fleet.js';
import { Badge, Card, Command, Empty, Heading, Loaded, Notice, Scroller, seriesColour } from '../parts/basics.js';
import { withQuery } from '../route.js';
import { count, size } from '../text/format.js';
import { CONDITIONS, type Look } from '../text/states.js';
import { t } from '../text/translate.js';
import { Ring } from './ring.js';

export function ShardsView(): JSX.Element {
  const answer = useAnswer('GET /api/store/shards', {}, { everyMs: 2000 });
  return (
    <>
      <Heading
        title={t('Shards')}
        about={t('Each circle is a member, each spoke a shard, and each dot a replica. A ringed dot leads its shard.')}
      />
      <Loaded answer={answer}>
        {({ keyspaces, draining, held }) => (
          <div class={answer.failure ? 'stack stale' : 'stack'}>
            {held && <Notice tone="warn">{t('Moves are on hold.')}</Notice>}
            {draining.length > 0 && <Notice tone="busy">{t('Draining: {names}', { names: draining.join(', ') })}</Notice>}
            {keyspaces.map((keyspace) => (
              <Keyspace key={keyspace.name} keyspace={keyspace} />
            ))}
            {keyspaces.length === 0 && (
              <div class="card">
                <Empty icon="shards" title={t('No sharded keyspaces')}>
                  {t('A sharded keyspace spreads its keys over the members.')}
                  <Command text="reknit keyspace create orders --shards 16" />
                </Empty>
              </div>
            )}
          </div>
        )}
      </Loaded>
    </>
  );
}

function lookOf({ error, leader, unavailable, move }: ShardView): Look {
  if (error !== undefined || leader === undefined) return ['bad', 'No leader'];
  if (move !== undefined) return ['busy', 'Moving'];
  return unavailable.length > 0 ? CONDITIONS.degraded : CONDITIONS.ok;
}

function Keyspace({ keyspace }: { keyspace: KeyspaceView }): JSX.Element {
  const { name, shards } = keyspace;
  // A member that holds nothing yet has a track too, so that tracks and colours stay when it gets a replica.
  const known = useFleet().overview.conditions.flatMap(({ kind, name }) => (kind === 'member' ? name : []));
  const holders = shards.flatMap(({ members, move }) => [...members, move?.from ?? [], move?.to ?? []].flat());
  const members = [...new Set([...known, ...holders])].sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  return (
    <Card
      title={t('Keyspace {name}', { name })}
      aside={<a href={withQuery('#/keys', { keyspace: name })}>{t('Browse its keys')}</a>}
    >
      <div class="keyspace">
        <div class="body">
          <Ring keyspace={keyspace} members={members} />
          <ul class="legend">
            {members.map((member, index) => (
              <li key={member}>
                <i style={{ background: seriesColour(index) }} />
                {member}: <strong>{shards.filter((shard) => shard.members.includes(member)).length}</strong>
              </li>
            ))}
          </ul>
        </div>
        <Scroller label={t('Shards of {name}', { name })}>
          <table>
            <thead>
              <tr>
                <th>{t('Shard')}</th>
                <th>{t('State')}</th>
                <th>{t('Replicas')}</th>
                <th class="number">{t('Keys')}</th>
                <th class="number">{t('Size')}</th>
              </tr>
            </thead>
            <tbody>
              {shards.map((shard) => (
                <Row key={shard.index} {...shard} />
              ))}
            </tbody>
          </table>
        </Scroller>
      </div>
    </Card>
  );
}

function Row(shard: ShardView): JSX.Element {
  const { index, members, leader, unavailable, move, keys, bytes, error } = shard;
  return (
    <tr>
      <td>{index}</td>
      <td title={error}>
        <Badge look={lookOf(shard)} /> {move && `${move.from ?? ''} → ${move.to ?? ''}`}
      </td>
      <td>
        {members.toSorted().map((member) =>
          unavailable.includes(member) ? (
            <s key={member} class="tag bad" title={t('Down')}>
              {member}
            </s>
          ) : (
            <span key={member} class={member === leader ? 'tag busy' : 'tag'} title={member === leader ? t('Leader') : undefined}>
              {member}
            </span>
          ),
        )}
      </td>
      <td class="number">{keys === undefined ? '–' : count(keys)}</td>
      <td class="number">{bytes === undefined ? '–' : size(bytes)}</td>
    </tr>
  );
}
