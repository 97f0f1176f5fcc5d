// The small parts that all views are made of.
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Answer } from '../api/use-answer.js';
import { ago, dateAndClock } from '../text/format.js';
import type { Look, Tone } from '../text/states.js';
import { t } from '../text/translate.js';
import { Icon, type IconName } from './icon.js';

interface Parent {
  readonly children?: ComponentChildren;
}

export function Badge({ look: [tone, word] }: { look: Look }): JSX.Element {
  return (
    <span class={`badge ${tone}`}>
      <Icon name={tone} />
      {t(word)}
    </span>
  );
}

export function Heading({
  title,
  badge,
  about,
  children,
}: Parent & { title: string; badge?: Look | undefined; about?: ComponentChildren }): JSX.Element {
  return (
    <header class="heading">
      <div>
        <div class="row">
          <h1>{title}</h1>
          {badge && <Badge look={badge} />}
        </div>
        {about && <p class="muted">{about}</p>}
      </div>
      <div class="row">{children}</div>
    </header>
  );
}

export function Card({ title, aside, children }: Parent & { title: string; aside?: ComponentChildren }): JSX.Element {
  return (
    <section class="card" aria-label={title}>
      <header>
        <h2>{title}</h2>
        {aside}
      </header>
      {children}
    </section>
  );
}

export function Empty({ icon, title, children }: Parent & { icon: IconName; title: string }): JSX.Element {
  return (
    <div class="empty">
      <Icon name={icon} />
      <strong>{title}</strong>
      {children}
    </div>
  );
}

export function Notice({ tone, children }: Parent & { tone: Tone }): JSX.Element {
  return (
    <div class={`notice ${tone}`}>
      <Icon name={tone} />
      <div>{children}</div>
    </div>
  );
}

export function Fact({ name, children }: Parent & { name: string }): JSX.Element {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

/** A region that the keyboard can scroll. */
export function Scroller({ label, kind = '', children }: Parent & { label: string; kind?: string }): JSX.Element {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: without the focus, the keyboard cannot scroll it.
    <section class={`scroller ${kind}`} tabIndex={0} aria-label={label}>
      {children}
    </section>
  );
}

/** Shows an answer, why there is none, or both if it is old. */
export function Loaded<Value>({
  answer: { value, failure },
  children,
}: {
  answer: Answer<Value>;
  children: (value: Value) => ComponentChildren;
}): JSX.Element {
  return (
    <>
      {failure && (
        <Notice tone="warn">
          {failure.code === 'unavailable'
            ? t('The store does not answer ({reason}).', { reason: failure.message })
            : failure.message}{' '}
          {value !== undefined && t('This is the last answer.')}
        </Notice>
      )}
      {value === undefined ? !failure && <p class="empty">{t('Loading…')}</p> : children(value)}
    </>
  );
}

export function Ago({ at }: { at: number }): JSX.Element {
  const [, setTicks] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTicks((ticks) => ticks + 1), 1000);
    return () => clearInterval(timer);
  }, []);
  return <time title={dateAndClock(at)}>{ago(at)}</time>;
}

export function CopyButton({ text, label, children }: Parent & { text: string; label: string }): JSX.Element {
  const [isCopied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(text);
    setCopied(true);
    setTimeout(() => setCopied(false), 1500);
  };
  return (
    <button
      type="button"
      class={children ? '' : 'quiet'}
      aria-label={isCopied ? t('Copied') : label}
      title={label}
      onClick={() => void copy().catch(() => prompt(label, text))}
    >
      <Icon name={isCopied ? 'ok' : 'copy'} />
      {children}
    </button>
  );
}

/** A command to type, on `host` if that is not the agent's own. */
export function Command({ text, host }: { text: string; host?: string | undefined }): JSX.Element {
  return (
    <span class="command">
      {host !== undefined && <span class="muted">{t('on {host}', { host })}</span>}
      <code>{text}</code>
      <CopyButton text={text} label={t('Copy the command')} />
    </span>
  );
}

/** The colour of the member or line with this index. */
export const seriesColour = (index: number): string => `var(--series-${(index % 6) + 1})`;
