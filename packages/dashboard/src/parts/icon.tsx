// Line icons on a grid of 24. They are decoration: a word beside each says the same.
import type { JSX } from 'preact';

const CIRCLE = 'M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18';

export type IconName =
  | 'ok'
  | 'warn'
  | 'bad'
  | 'busy'
  | 'plain'
  | 'logo'
  | 'overview'
  | 'incidents'
  | 'approvals'
  | 'actions'
  | 'charts'
  | 'shards'
  | 'keys'
  | 'host'
  | 'copy'
  | 'theme'
  | 'leave';

const PATHS: Readonly<Record<IconName, string>> = {
  ok: `${CIRCLE}M8 12.5l3 3 5-6`,
  warn: 'M12 4 2.5 20h19zM12 10v4m0 3v.01',
  bad: `${CIRCLE}M9 9l6 6m0-6-6 6`,
  busy: 'M20 12a8 8 0 1 1-2.5-5.8M20 4v4h-4',
  plain: `${CIRCLE}M8.5 12h7`,
  logo: 'm6 4 6 6 6-6M6 13l6 6 6-6',
  overview: 'M4 4h7v9H4zM15 4h5v5h-5zM15 13h5v7h-5zM4 17h7v3H4z',
  incidents: 'M13 3 5 13h6l-1 8 9-11h-6z',
  approvals: 'M12 3 5 6v6c0 4 3 7 7 9 4-2 7-5 7-9V6zM9 12l2 2 4-4',
  actions: `${CIRCLE}M12 7v5l3 2`,
  charts: 'M4 4v16h16M8 15l4-5 3 3 5-6',
  shards: `${CIRCLE}M12 8a4 4 0 1 0 0 8 4 4 0 0 0 0-8M12 3v5m3.5 6 4.3 2.5M8.5 14l-4.3 2.5`,
  keys: 'M8 11a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9M11.5 12.5 20 4m-3 3 3 3',
  host: 'M4 4h16v7H4zM4 13h16v7H4zM8 7.5v.01M8 16.5v.01',
  copy: 'M9 9h11v11H9zM5 15H4V4h11v1',
  theme: 'M20 14a8 8 0 1 1-10-10 7 7 0 0 0 10 10',
  leave: 'M10 4H5v16h5M15 8l4 4-4 4m4-4H9',
};

export function Icon({ name }: { name: IconName }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
