// The base facts of a failure: the error, the change, the probe and the waiting.

export const FACTS = {
  'fact.at-frames': '{quote} at {frames}',
  'fact.at-start': 'when it was started',
  'fact.awaits-lock': 'it waits for a lock on {path}, which {holder} holds',
  'fact.before-exit': 'before it exited',
  'fact.blocking-session':
    'session {session} of {database} ({client}) holds a lock, and has been {state} for {duration} (blocked sessions: {count})',
  'fact.blocking-session.likely':
    'session {session} of {database} ({client}) has the only open transaction, and has been {state} for at least {duration} (blocked sessions: {count})',
  'fact.for-requests': '{quote} for {requests}',
  'fact.logged': '{quote} ({about})',
  'fact.new': '{count} times in {span}, not while it was healthy',
  'fact.new-line': 'a new line, {count} so far',
  'fact.older-line': 'from the end of its log',
  'fact.once': 'once',
  'fact.probe-fails': 'it fails after {took}',
  'fact.probe-finds': 'its probe is answered in {took}, and finds a problem',
  'fact.probe-passes': 'it passes in {took}',
  'fact.probe-silent': 'no answer within {took}',
  'fact.probe-slow': 'it passes, but takes {took}, usually {usual}',
  'fact.probe-status': 'status {status} after {took}',
  'fact.rare': '{count} times in {span}, seldom before',
  'fact.revision': 'the deploy of {components} in revision {revision}',
  'fact.rollback': 'the rollback of {components} in revision {revision}',
  'fact.seen': '{fact}, last seen {age} ago',
  'fact.unblamed': '{change} was {age} ago (no link to it is known)',
  'fact.unchecked': 'the examination did not finish, and has not checked {parts}',
  'fact.unexamined': 'the examination did not finish, and has checked nothing',
  'fact.unquoted': 'a new error, whose text is left out',
  'fact.with-quote': '{about}: {quote}',
} as const;
