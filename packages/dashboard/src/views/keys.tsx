// The read-only key browser: a page of keys, the history of one, and changes as they happen.
import type { Bytes, KeyChange } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useAnswer } from '../api/use-answer.js';
import { useStream } from '../api/use-stream.js';
import { useFleet } from '../fleet.js';
import { Badge, Card, Empty, Heading, Loaded, Notice, Scroller } from '../parts/basics.js';
import { type Route, withQuery } from '../route.js';
import { count, size } from '../text/format.js';
import { t } from '../text/translate.js';
import { StoreLogIn } from './store-log-in.js';

const CHANGES_KEPT = 10;

type Props = Pick<Route, 'query'>;

const show = ({ text, encoding, isCut }: Bytes): string => `${encoding === 'hex' ? '0x' : ''}${text}${isCut ? '…' : ''}`;

export function Keys({ query }: Props): JSX.Element {
  const { keyspace = 'default', prefix = '' } = query;
  const sharded = useFleet().overview.conditions.filter(({ kind }) => kind === 'keyspace');
  const [logIns, setLogIns] = useState(0);
  const search = (form: HTMLFormElement): void => {
    location.hash = withQuery('#/keys', Object.fromEntries(new FormData(form)) as Record<string, string>);
  };
  return (
    <>
      <Heading title={t('Keys')} about={t('You can read here, but not write.')} />
      <form
        key={`${keyspace}/${prefix}`}
        class="row search"
        onSubmit={(event) => {
          event.preventDefault();
          search(event.currentTarget);
        }}
      >
        <label>
          {t('Keyspace')}
          <select name="keyspace" onChange={(event) => search(event.currentTarget.form!)}>
            {[...new Set([keyspace, 'default', ...sharded.map(({ name }) => name)])].map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </label>
        <label class="grow">
          {t('Prefix')}
          <input name="prefix" defaultValue={prefix} autocomplete="off" autocapitalize="off" spellcheck={false} />
        </label>
        <button type="submit">{t('Search')}</button>
      </form>
      <Browser key={`${logIns}/${keyspace}/${prefix}`} query={query} onLogIn={() => setLogIns(logIns + 1)} />
    </>
  );
}

function Browser({ query, onLogIn }: Props & { onLogIn: () => void }): JSX.Element {
  const { keyspace = 'default', prefix = '', after, id } = query;
  const [changes, setChanges] = useState<readonly KeyChange[]>([]);
  const { state } = useStream(
    'GET /api/keys/watch',
    { keyspace, prefix },
    {
      change: (change) => setChanges((earlier) => [change, ...earlier].slice(0, CHANGES_KEPT)),
    },
  );
  // What changed before the stream was open is in no event.
  const version = `${state} ${changes[0]?.id} ${changes[0]?.modRevision}`;
  const page = useAnswer('GET /api/keys', { keyspace, prefix, ...(after && { after }) }, { version });
  const linkTo = (key: string): string => withQuery('#/keys', { keyspace, prefix, after, id: key });
  if (page.failure?.code === 'store-login') return <StoreLogIn onLogIn={onLogIn} />;
  return (
    <div class="columns">
      <Card
        title={keyspace}
        aside={
          page.value?.revision !== undefined && <span class="muted">{t('Revision {n}', { n: count(page.value.revision) })}</span>
        }
      >
        <Loaded answer={page}>
          {({ keys, next }) => (
            <>
              {keys.length === 0 ? (
                <Empty icon="keys" title={t(prefix === '' ? 'No keys' : 'No key has this prefix')} />
              ) : (
                <Scroller label={t('Keys')} kind="keys">
                  {keys.map((row) => (
                    <a key={row.id} href={linkTo(row.id)} aria-current={row.id === id}>
                      <code class="grow">{show(row.key)}</code>
                      <span class="muted">v{row.version}</span>
                    </a>
                  ))}
                </Scroller>
              )}
              {(after || next) && (
                <div class="body row end">
                  {after && (
                    <a class="button" href={withQuery('#/keys', { keyspace, prefix })}>
                      {t('First page')}
                    </a>
                  )}
                  {next && (
                    <a class="button" href={withQuery('#/keys', { keyspace, prefix, after: next })}>
                      {t('Next page')}
                    </a>
                  )}
                </div>
              )}
            </>
          )}
        </Loaded>
      </Card>
      <div class="stack">
        {id !== undefined && <History key={id} keyspace={keyspace} id={id} version={version} />}
        <Card title={t('Live changes')} aside={<Badge look={state === 'live' ? ['ok', 'Live'] : ['plain', 'Not connected']} />}>
          {changes.length === 0 && <p class="body muted">{t('Changes of these keys appear here as they happen.')}</p>}
          <ol class="rows">
            {changes.map((change) => (
              <li key={`${change.id} ${change.modRevision}`}>
                <span class={change.kind === 'put' ? 'tag busy' : 'tag bad'}>{change.kind}</span>
                <a class="grow" href={linkTo(change.id)}>
                  <code>{show(change.key)}</code>
                </a>
                {change.skipped > 0 && <span class="muted">{t('{n} more before it', { n: count(change.skipped) })}</span>}
              </li>
            ))}
          </ol>
        </Card>
      </div>
    </div>
  );
}

function History({ keyspace, id, version }: { keyspace: string; id: string; version: string }): JSX.Element {
  const [before, setBefore] = useState<number>();
  const answer = useAnswer(
    'GET /api/key',
    { keyspace, id, ...(before !== undefined && { before }) },
    { version: before ?? version },
  );
  const key = answer.value?.versions[0]?.key;
  return (
    <Card title={t('History')} aside={key && <code>{show(key)}</code>}>
      <Loaded answer={answer}>
        {({ versions, next, isCompacted }) => (
          <div class="body stack">
            {versions.length === 0 && !isCompacted && <p class="muted">{t('This key does not exist.')}</p>}
            {versions.map(({ version, modRevision, value, lease }) => (
              <div key={modRevision}>
                <p class="row spread">
                  <strong>{t('Version {n}', { n: version })}</strong>
                  <span class="muted">
                    {t('Revision {n}', { n: count(modRevision) })} · {size(value.size)}{' '}
                    {lease && `· ${t('lease {id}', { id: lease })}`}
                  </span>
                </p>
                <pre>{show(value)}</pre>
              </div>
            ))}
            {isCompacted && <Notice tone="plain">{t('Older versions have been compacted.')}</Notice>}
            {(before ?? next) !== undefined && (
              <div class="row end">
                {before !== undefined && (
                  <button type="button" onClick={() => setBefore(undefined)}>
                    {t('Newest')}
                  </button>
                )}
                {next !== undefined && (
                  <button type="button" onClick={() => setBefore(next)}>
                    {t('Older')}
                  </button>
                )}
              </div>
            )}
          </div>
        )}
      </Loaded>
    </Card>
  );
}
