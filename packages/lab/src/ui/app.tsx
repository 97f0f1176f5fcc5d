// The frame of the page: the scenes, language and theme, and the run that the address names.
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type AddressProblem, formatAddress, parseAddress, startOf } from '../model/address.js';
import { FIRST_SCENE, SCENE_NAMES } from '../model/scenes.js';
import { pressShortcut } from './action.js';
import { chinese } from './chinese.js';
import { english } from './english.js';
import { Icon } from './icon.js';
import { Stage } from './stage.js';
import { TextContext, useText } from './text.js';

/** A browser may deny storage, above all to a page that is opened as a file. The choice then lasts for this visit. */
function usePreference(name: string): [string | undefined, (value: string) => void] {
  const key = `reknit-lab-${name}`;
  const attempt = <Result,>(use: () => Result): Result | undefined => {
    try {
      return use();
    } catch {
      return undefined;
    }
  };
  const [value, setValue] = useState(() => attempt(() => localStorage.getItem(key)) ?? undefined);
  const choose = (chosen: string): void => {
    setValue(chosen);
    attempt(() => localStorage.setItem(key, chosen));
  };
  return [value, choose];
}

export function App(): JSX.Element {
  const [{ visit, address }, setOpened] = useState(() => ({ visit: 0, address: parseAddress(location.hash) }));
  const [language = navigator.language, setLanguage] = usePreference('language');
  const [theme, setTheme] = usePreference('theme');
  const text = language.startsWith('zh') ? chinese : english;
  const scene = 'problem' in address ? undefined : address.scene;

  useEffect(() => {
    const open = ({ newURL }: HashChangeEvent): void =>
      setOpened((before) => ({ visit: before.visit + 1, address: parseAddress(new URL(newURL).hash) }));
    addEventListener('hashchange', open);
    addEventListener('keydown', pressShortcut);
    return () => {
      removeEventListener('hashchange', open);
      removeEventListener('keydown', pressShortcut);
    };
  }, []);

  useEffect(() => {
    document.documentElement.lang = text === chinese ? 'zh-CN' : 'en';
    document.title = `${scene === undefined ? text.labels.badAddress : text.scenes[scene].title} · Reknit ${text.labels.lab}`;
    if (theme !== undefined) document.documentElement.dataset.theme = theme;
  }, [text, theme, scene]);

  const isDark = (): boolean => (theme === undefined ? matchMedia('(prefers-color-scheme: dark)').matches : theme === 'dark');
  return (
    <TextContext.Provider value={text}>
      <header class="top">
        <span class="brand">
          Reknit <span>{text.labels.lab}</span>
        </span>
        <nav aria-label={text.labels.scenes}>
          {SCENE_NAMES.map((name) => (
            <a key={name} href={formatAddress(startOf(name))} aria-current={name === scene ? 'page' : undefined}>
              {text.scenes[name].tab}
            </a>
          ))}
        </nav>
        <button type="button" class="quiet" onClick={() => setLanguage(text === chinese ? 'en' : 'zh')}>
          {text.labels.otherLanguage}
        </button>
        <button type="button" class="quiet" aria-label={text.labels.theme} onClick={() => setTheme(isDark() ? 'light' : 'dark')}>
          <Icon name="theme" />
        </button>
      </header>
      <main>{'problem' in address ? <Refusal key={visit} {...address} /> : <Stage key={visit} first={address} />}</main>
      <footer>
        <p>{text.labels.about}</p>
        <p class="keys">{text.labels.keys}</p>
      </footer>
    </TextContext.Provider>
  );
}

function Refusal({ problem, quote }: AddressProblem): JSX.Element {
  const { labels, problems } = useText();
  return (
    <section class="card refusal" role="alert">
      <h1>{labels.badAddress}</h1>
      <p>{problems[problem](quote)}</p>
      <a href={formatAddress(startOf(FIRST_SCENE))}>{labels.startOver}</a>
    </section>
  );
}
