// Asks for a user of the store, whose permissions then decide which keys the viewer sees.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { call, failureOf, setStoreToken } from '../api/client.js';
import { Card, Notice } from '../parts/basics.js';
import { t } from '../text/translate.js';

export function StoreLogIn({ onLogIn }: { onLogIn: () => void }): JSX.Element {
  const [refusal, setRefusal] = useState<string>();
  const submit = async (fields: FormData): Promise<void> => {
    const { storeToken } = await call('POST /api/store/login', {
      user: String(fields.get('user')),
      password: String(fields.get('password')),
    });
    setStoreToken(storeToken);
    onLogIn();
  };
  return (
    <div class="columns">
      <Card title={t('Log in to the store')}>
        <form
          class="body stack"
          onSubmit={(event) => {
            event.preventDefault();
            submit(new FormData(event.currentTarget)).catch((error) => setRefusal(failureOf(error).message));
          }}
        >
          <p class="muted">{t('The store has users. You see the keys that your user may read.')}</p>
          <label>
            {t('User')}
            <input name="user" autocomplete="username" required />
          </label>
          <label>
            {t('Password')}
            <input name="password" type="password" autocomplete="current-password" required />
          </label>
          {refusal !== undefined && (
            <div role="alert">
              <Notice tone="bad">{refusal}</Notice>
            </div>
          )}
          <button type="submit" class="primary">
            {t('Log in')}
          </button>
        </form>
      </Card>
    </div>
  );
}
