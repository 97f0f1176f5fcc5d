// `rollout:`, which says how `reknit apply` and a rolling restart treat the instances of a component.
import { hook } from './commands.js';
import { singleProbe } from './detect.js';
import { duration, flag } from './scalars.js';
import { field, map } from './schema.js';

export const rollout = map(
  'a map such as { failAfter: 1m, pause: 15s }',
  {
    failAfter: field(
      duration({ minMs: 100 }),
      'How long a new process may fail its probes, within `start.within`. The default is `start.within` if that is declared and longer, or else 30s of wrong answers.',
      { as: 'failAfterMs' },
    ),
    pause: field(
      duration({ minMs: 0 }),
      'The least time from the return of one instance to the stop of the next. The default is 12s with `ports` and without a `soak`, a `proxy` or the `upstreams` of one, or else 0s.',
      { as: 'pauseMs' },
    ),
    compare: field(
      flag,
      'For ten minutes after a change, compare the program with the time before it, and page if it stays much worse. The default is true.',
    ),
    drain: field(hook, 'It runs before an instance is stopped, to take it out of its proxy. If it fails, the rollout fails.'),
    undrain: field(hook, 'It runs once a started instance passes its probes, to put it into its proxy.'),
    probe: field(singleProbe, 'A probe of the whole service through its proxy. If it keeps failing, the rollout fails.'),
  },
  ({ drain }, given) => {
    if (drain !== undefined && !given.has('undrain'))
      given.get('drain').warn('has no undrain beside it: unless the program registers itself, it stays out of its proxy');
  },
);
