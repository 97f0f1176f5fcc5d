// Log lines. The newest stay in view, unless the viewer has scrolled up.
import type { LogLine } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { clock } from '../text/format.js';
import { t } from '../text/translate.js';
import { Scroller } from './basics.js';

export function Log({ lines }: { lines: readonly LogLine[] }): JSX.Element {
  const list = useRef<HTMLOListElement>(null);
  const before = list.current?.parentElement;
  const isAtEnd = !before || before.scrollHeight - before.scrollTop - before.clientHeight < 24;
  useLayoutEffect(() => {
    const box = list.current?.parentElement;
    if (box && isAtEnd) box.scrollTop = box.scrollHeight;
  }, [lines]);
  const hasSeveral = lines.some(({ subject }) => subject !== lines[0]?.subject);
  return (
    <Scroller label={t('Log lines')} kind="log">
      <ol ref={list}>
        {lines.map(({ at, subject, text }, index) => (
          <li key={index}>
            {at !== undefined && <time>{clock(at)}</time>}
            {hasSeveral && <b>{subject}</b>}
            <span>{text}</span>
          </li>
        ))}
      </ol>
      {lines.length === 0 && <p class="muted">{t('No log lines.')}</p>}
    </Scroller>
  );
}
