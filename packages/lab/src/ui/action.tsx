// A button that a single key presses too.
import type { ComponentChildren, JSX } from 'preact';

interface ActionProps {
  /** As in `KeyboardEvent.key`, with letters in upper case and `Space` for the space bar. */
  readonly shortcut: string;
  readonly onPress: () => void;
  readonly children: ComponentChildren;
  readonly class?: string;
  readonly label?: string;
  readonly pressed?: boolean;
  /** It keeps the focus while it is unavailable, unlike a disabled button. */
  readonly unavailable?: boolean;
}

export function Action({ shortcut, onPress, children, label, pressed, unavailable, ...rest }: ActionProps): JSX.Element {
  return (
    <button
      type="button"
      class={rest.class}
      aria-keyshortcuts={shortcut}
      aria-label={label}
      title={label}
      aria-pressed={pressed}
      aria-disabled={unavailable}
      onClick={() => unavailable === true || onPress()}
    >
      {children}
      {/^[A-Z]$/.test(shortcut) && (
        <span class="shortcut" aria-hidden="true">
          {shortcut}
        </span>
      )}
    </button>
  );
}

/** Presses the button of a key, unless the focused element has its own use for that key. */
export function pressShortcut(event: KeyboardEvent): void {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  const key = event.key === ' ' ? 'SPACE' : event.key.toUpperCase();
  const users = ['select, input[type=number]'];
  if (key === 'SPACE') users.push('button');
  if (key.startsWith('ARROW')) users.push('input, .log');
  if (event.target instanceof Element && event.target.matches(users.join())) return;
  const buttons = [...document.querySelectorAll<HTMLElement>('[aria-keyshortcuts]')];
  const button = buttons.find((one) => one.getAttribute('aria-keyshortcuts')?.toUpperCase() === key);
  if (button === undefined) return;
  event.preventDefault();
  button.click();
}
