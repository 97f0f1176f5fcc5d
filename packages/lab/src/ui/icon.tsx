import type { JSX } from 'preact';

const PATHS = {
  play: 'M4.5 2.5v11l9-5.5z',
  pause: 'M3.5 2.5h3v11h-3zM9.5 2.5h3v11h-3z',
  back: 'M3 3h2v10H3zM13 3v10L5.5 8z',
  forward: 'M11 3h2v10h-2zM3 3v10l7.5-5z',
  theme: 'M8 1a7 7 0 1 0 0 14A7 7 0 0 0 8 1zm0 1.5a5.5 5.5 0 0 1 0 11z',
};

export function Icon({ name }: { readonly name: 'play' | 'pause' | 'back' | 'forward' | 'theme' }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} fill-rule="evenodd" />
    </svg>
  );
}
