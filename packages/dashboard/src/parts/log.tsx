// Log lines. The newest stay in view, unless the viewer has scrolled up.
import type { LogLine } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { clock } from '../text/format.js';
import { readLogLine } from '../text/log-line.js';
import { t } from '../text/translate.js';
import { Scroller } from './basics.js';

/** With an `onset`, the first line after it is marked and shown instead. */
export function Log({ lines, onset }: { lines: readonly LogLine[]; onset?: number }): JSX.Element {
  const list = useRef<HTMLOListElement>(null);
  const before = list.current?.parentElement;
  const isAtEnd = !before || before.scrollHeight - before.scrollTop - before.clientHeight < 24;
  useLayoutEffect(() => {
    const box = list.current?.parentElement;
    const marked = box?.querySelector<HTMLElement>('.onset');
    if (box && isAtEnd) box.scrollTop = marked ? marked.offsetTop - box.clientHeight / 2 : box.scrollHeight;
  }, [lines]);
  const hasSeveral = lines.some(({ subject }) => subject !== lines[0]?.subject);
  const firstAfter = onset === undefined ? -1 : lines.findIndex(({ at = 0 }) => at >= onset);
  return (
    <Scroller label={t('Log lines')} kind="log">
      <ol ref={list}>
        {lines.map(({ at, subject, text }, index) => {
          const { message, level, fields } = readLogLine(text);
          return (
            <li
              key={index}
              class={index === firstAfter ? 'onset' : ''}
              data-onset={index === firstAfter ? t('Onset') : undefined}
            >
              {at !== undefined && <time>{clock(at)}</time>}
              {hasSeveral && <span class="source">{subject}</span>}
              {level !== undefined && level !== 'info' && (
                <span class={`tag ${{ warn: 'warn', error: 'bad', fatal: 'bad' }[level] ?? 'plain'}`}>{level}</span>
              )}
              <span>
                {message} {fields && <span class="muted">{fields}</span>}
              </span>
            </li>
          );
        })}
      </ol>
      {lines.length === 0 && <p class="muted">{t('No log lines.')}</p>}
    </Scroller>
  );
}
