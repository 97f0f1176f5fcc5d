// The only way to an action. A read-only viewer gets no button, and nobody can press one while the connection is lost.
import type { Action } from '@reknit/operations/dashboard-api';
import type { ComponentChildren, JSX } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useFleet } from '../fleet.js';
import { t } from '../text/translate.js';

interface Props {
  readonly label: string;
  /** The name for screen readers, if several buttons have the same label. */
  readonly name?: string;
  readonly kind?: 'primary' | 'danger' | 'small';
  /** A function gets the fields of the dialog. */
  readonly action: Action | ((fields: FormData) => Action);
  /** With a question, a dialog asks first. It shows the children. */
  readonly question?: string;
  readonly children?: ComponentChildren;
}

export function ActionButton(props: Props): JSX.Element | null {
  const { session, isLive, act } = useFleet();
  // The dialog keeps what it was opened with, so that nobody confirms a plan that has changed behind it.
  const [asked, setAsked] = useState<Props>();
  const [isBusy, setBusy] = useState(false);
  if (!session.canAct) return null;
  const run = ({ action }: Props, fields: FormData): void => {
    setBusy(true);
    void act(typeof action === 'function' ? action(fields) : action).then(() => setBusy(false));
  };
  const press = (): void => {
    if (isBusy) return;
    if (props.question === undefined) run(props, new FormData());
    else setAsked(props);
  };
  return (
    <>
      <button type="button" class={props.kind} aria-label={props.name} disabled={!isLive} aria-busy={isBusy} onClick={press}>
        {props.label}
      </button>
      {asked && <Dialog asked={asked} onConfirm={(fields) => run(asked, fields)} onClose={() => setAsked(undefined)} />}
    </>
  );
}

export function Dialog({
  asked,
  onConfirm,
  onClose,
}: {
  asked: Omit<Props, 'action'>;
  /** Without it the question cannot be confirmed. */
  onConfirm: ((fields: FormData) => void) | undefined;
  onClose: () => void;
}): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const title = useId();
  useLayoutEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} aria-labelledby={title} onClose={onClose}>
      <form method="dialog" class="stack" onSubmit={(event) => onConfirm?.(new FormData(event.currentTarget))}>
        <h2 id={title}>{asked.question}</h2>
        {asked.children}
        <div class="row end">
          <button type="button" onClick={() => dialog.current?.close()}>
            {t('Cancel')}
          </button>
          <button type="submit" disabled={onConfirm === undefined} class={asked.kind === 'danger' ? 'danger' : 'primary'}>
            {asked.label}
          </button>
        </div>
      </form>
    </dialog>
  );
}
