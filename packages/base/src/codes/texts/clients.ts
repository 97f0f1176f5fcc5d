// The texts about how a service treats its clients.
export const CLIENTS = {
  'clients.errors-mostly': 'its successes have fallen since it keeps logging {error}',
  'clients.errors-only': 'its successes have ceased, and it keeps logging {error}',
  'clients.failed-lately': '{count} of its last {total} requests have failed, most with status {status}, the last {age} ago',
  'clients.given-up': 'are given up by their clients',
  'clients.path-fails': 'the requests for one of its paths {outcome}',
  'clients.refused': 'it keeps logging that no connection is left',
  'clients.requests-fail': 'its requests {outcome}',
  'clients.some-requests-fail': 'about {percent} % of its requests {outcome}',
  'clients.stalled-call': 'its regular output has ceased, and its call to {address} gets no answer',
  'clients.stalled-input': 'its regular output has ceased, and it does not read what {address} sends',
  'clients.stalled-lock': 'its regular output has ceased, and it waits for a file lock',
  'clients.status': 'fail with status {status}',
  'clients.none-served-since': 'no client has been served since',
  'component.serving': 'serving',
  'instance.fails-clients': '{reason}',
} as const;
