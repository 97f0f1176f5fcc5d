// What surrounds every view: the navigation, the state of the connection, and the viewer's preferences.
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useFleet } from './fleet.js';
import { outagesOf } from './outages.js';
import { Command } from './parts/basics.js';
import { Icon, type IconName } from './parts/icon.js';
import { componentLink, type Route } from './route.js';
import { recall, remember } from './settings.js';
import type { Text } from './text/chinese.js';
import { loadTranslations } from './text/coded.js';
import { agentTime, clock } from './text/format.js';
import { conditionLook } from './text/states.js';
import { language, setLanguage, t } from './text/translate.js';
import { approvalsOf, verdictOf } from './verdict.js';

export interface Theme {
  readonly name: string;
  toggle(): void;
}

/** The system decides until the viewer chooses. */
export function useTheme(): Theme {
  const [system] = useState(() => matchMedia('(prefers-color-scheme: dark)'));
  const [isSystemDark, setSystemDark] = useState(system.matches);
  const [chosen, setChosen] = useState(recall('theme'));
  const name = chosen ?? (isSystemDark ? 'dark' : 'light');
  useEffect(() => system.addEventListener('change', () => setSystemDark(system.matches)), []);
  useLayoutEffect(() => {
    document.documentElement.dataset.theme = name;
  }, [name]);
  const toggle = (): void => {
    const other = name === 'dark' ? 'light' : 'dark';
    remember('theme', other);
    setChosen(other);
  };
  return { name, toggle };
}

export function Preferences({ theme, onLanguage }: { theme: Theme; onLanguage: () => void }): JSX.Element {
  const other = language() === 'en' ? 'zh-CN' : 'en';
  const switchLanguage = (): void => {
    setLanguage(other);
    void loadTranslations().then(onLanguage);
  };
  return (
    <>
      <button type="button" class="quiet" lang={other} onClick={switchLanguage}>
        {other === 'en' ? 'English' : '中文'}
      </button>
      <button
        type="button"
        class="quiet"
        aria-label={t('Dark theme')}
        title={t('Dark theme')}
        aria-pressed={theme.name === 'dark'}
        onClick={theme.toggle}
      >
        <Icon name="theme" />
      </button>
    </>
  );
}

export function Brand(): JSX.Element {
  return (
    <a class="brand" href="#/">
      <Icon name="logo" />
      Reknit
    </a>
  );
}

function Navigation({ route }: { route: Route }): JSX.Element {
  const { overview } = useFleet();
  const current = { '': 'overview', incident: 'incidents' }[route.view] ?? route.view;
  const link = (view: IconName, text: Text, waiting = 0): JSX.Element => (
    <a href={view === 'overview' ? '#/' : `#/${view}`} aria-current={view === current ? 'page' : undefined}>
      <Icon name={view} />
      {t(text)}
      {waiting > 0 && <span class="tag warn">{waiting}</span>}
    </a>
  );
  const bar = useRef<HTMLElement>(null);
  // On a phone the links scroll sideways.
  useEffect(() => {
    bar.current?.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'center' });
  }, [route.view, route.name]);
  const components = overview.conditions
    .filter(({ kind }) => kind === 'component')
    .map((each) => ({ name: each.name, tone: conditionLook(each)[0] }));
  return (
    <nav ref={bar}>
      {link('overview', 'Overview')}
      {link('incidents', 'Incidents', outagesOf(overview.open).length)}
      {link('approvals', 'Approvals', approvalsOf(overview).length)}
      {link('actions', 'Action log')}
      {overview.conditions.some(({ kind }) => kind === 'store') && (
        <>
          <p>{t('Store')}</p>
          {link('charts', 'Charts')}
          {link('shards', 'Shards')}
          {link('keys', 'Keys')}
        </>
      )}
      {components.length > 0 && <p>{t('Components')}</p>}
      {components.map(({ name, tone }) => (
        <a key={name} href={componentLink(name)} aria-current={route.name === name ? 'page' : undefined}>
          <span class={`mark ${tone}`}>
            <Icon name={tone} />
          </span>
          {name}
        </a>
      ))}
    </nav>
  );
}

function Lost(): JSX.Element {
  const { session } = useFleet();
  const [since] = useState(agentTime);
  return (
    <div class="hero bad" role="alert">
      <div class="verdict">
        <Icon name="bad" />
        <div class="grow">
          <strong>{t('Connection lost')}</strong>
          <p>
            {t('The agent on {host} has not answered since {time}. What you see is out of date. Trying again…', {
              host: session.host,
              time: clock(since),
            })}
          </p>
        </div>
        <Command text="reknit status" />
      </div>
    </div>
  );
}

interface Props {
  readonly route: Route;
  readonly isLost: boolean;
  readonly preferences: JSX.Element;
  readonly onLogOut: () => void;
  readonly children: ComponentChildren;
}

export function Frame({ route, isLost, preferences, onLogOut, children }: Props): JSX.Element {
  const { session, overview, isLive } = useFleet();
  const main = useRef<HTMLElement>(null);
  const { tone, title } = isLive
    ? verdictOf(overview)
    : ({ tone: 'plain', title: t(isLost ? 'Connection lost' : 'Connecting…') } as const);
  // A hidden page hears nothing, so its tab makes no claim.
  const tab = isLive || isLost ? `${title} · Reknit` : 'Reknit';
  useLayoutEffect(() => {
    document.title = tab;
    return () => {
      document.title = 'Reknit';
    };
  }, [tab]);
  useLayoutEffect(() => {
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [route.view, route.name]);
  return (
    <div class={isLive ? 'frame' : 'frame stale'}>
      <header class="top">
        <Brand />
        <a class={`badge state ${tone}`} href="#/" aria-live="polite">
          <Icon name={tone} />
          <span>{title}</span>
        </a>
        <div class="row tools">
          {!session.canAct && <span class="tag plain">{t('Read-only')}</span>}
          <span class="muted who" title={`Reknit ${session.version}`}>
            {session.user} · {session.host}
          </span>
          {preferences}
          <button type="button" class="quiet" aria-label={t('Log out')} title={t('Log out')} onClick={onLogOut}>
            <Icon name="leave" />
          </button>
        </div>
      </header>
      <Navigation route={route} />
      <main ref={main} tabIndex={-1} class="stack">
        {isLost && <Lost />}
        {children}
      </main>
    </div>
  );
}
