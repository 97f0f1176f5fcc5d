// What a viewer sees before the agent has accepted a token. The address stays, so a shared link opens after the log-in.
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { tokenIn } from '../api/client.js';
import { Brand } from '../frame.js';
import { Command, Notice } from '../parts/basics.js';
import { t } from '../text/translate.js';

export function Gate({
  title,
  preferences,
  children,
}: {
  title: string;
  preferences: JSX.Element;
  children: ComponentChildren;
}): JSX.Element {
  return (
    <main class="gate stack">
      <Brand />
      <div class="card body stack">
        <h1>{title}</h1>
        {children}
      </div>
      <div class="row">{preferences}</div>
    </main>
  );
}

export function LogIn({
  preferences,
  onToken,
  isRefused,
}: {
  preferences: JSX.Element;
  onToken: (token: string) => void;
  isRefused?: boolean;
}): JSX.Element {
  const [isMalformed, setMalformed] = useState(false);
  const submit = (form: HTMLFormElement): void => {
    const token = tokenIn(String(new FormData(form).get('link')));
    setMalformed(token === undefined);
    if (token !== undefined) onToken(token);
  };
  return (
    <Gate title={t('Log in')} preferences={preferences}>
      <p class="muted">{t('Run this command on the host, and open the link that it prints.')}</p>
      <Command text="reknit dashboard" />
      <form
        class="stack"
        onSubmit={(event) => {
          event.preventDefault();
          submit(event.currentTarget);
        }}
      >
        <label>
          {t('Or paste the link here')}
          <input name="link" type="password" autocomplete="off" required />
        </label>
        {(isMalformed || isRefused) && (
          <div role="alert">
            <Notice tone="warn">
              {t(
                isMalformed
                  ? 'This is not a log-in link.'
                  : 'The link is not valid any more. It has expired, or the agent has restarted.',
              )}
            </Notice>
          </div>
        )}
        <button type="submit" class="primary">
          {t('Log in')}
        </button>
      </form>
    </Gate>
  );
}
