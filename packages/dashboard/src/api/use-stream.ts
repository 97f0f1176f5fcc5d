// Reads a stream of server-sent events, notices when it ends or falls silent, and opens it again. `EventSource` cannot send a token.
import type { Refusal, Streams } from '@reknit/operations/dashboard-api';
import { useEffect, useRef, useState } from 'preact/hooks';
import { setAgentTime } from '../text/format.js';
import { Failure, failureOf, send } from './client.js';

/** The agent sends a beat every 2 s. */
const SILENCE_MS_MAX = 5000;
const RETRY_MS = 1000;

export interface Connection {
  readonly state: 'connecting' | 'live' | 'lost';
  readonly failure?: Failure | undefined;
}

type Handlers<Events> = { readonly [Name in keyof Events]: (data: Events[Name]) => void } & {
  /** It is called before the first event of each connection. */
  readonly open?: () => void;
};

/** Never returns: it throws why the stream has ended. */
async function read(route: string, request: object, end: AbortController, take: (name: string, data: unknown) => void) {
  let silence = setTimeout(() => end.abort(), SILENCE_MS_MAX);
  try {
    const reader = (await send(route, request, end.signal)).body!.pipeThrough(new TextDecoderStream()).getReader();
    take('open', undefined);
    let rest = '';
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      clearTimeout(silence);
      silence = setTimeout(() => end.abort(), SILENCE_MS_MAX);
      const blocks = (rest + chunk.value).split('\n\n');
      rest = blocks.pop()!;
      for (const block of blocks) {
        // A `.` would stop at U+2028, which JSON may contain.
        const [, name, data] = /^event: ?(\S+)\ndata: ?([^\n]*)/m.exec(block) ?? [];
        if (name !== undefined) take(name, JSON.parse(data!));
      }
    }
    throw new Error('the stream has ended');
  } finally {
    clearTimeout(silence);
    end.abort();
  }
}

function useIsVisible(): boolean {
  const [isVisible, setVisible] = useState(!document.hidden);
  useEffect(() => {
    const update = (): void => setVisible(!document.hidden);
    document.addEventListener('visibilitychange', update);
    return () => document.removeEventListener('visibilitychange', update);
  }, []);
  return isVisible;
}

/** A hidden page holds no stream, and its state is `connecting`. */
export function useStream<Name extends keyof Streams>(
  route: Name,
  request: Streams[Name]['request'],
  handlers: Handlers<Streams[Name]['events']>,
): Connection {
  const [connection, setConnection] = useState<Connection>({ state: 'connecting' });
  const isVisible = useIsVisible();
  const latest = useRef(handlers);
  latest.current = handlers;

  useEffect(() => {
    setConnection({ state: 'connecting' });
    if (!isVisible) return undefined;
    let end: AbortController;
    let retry: ReturnType<typeof setTimeout> | undefined;
    let isEnded = false;
    const take = (name: string, data: unknown): void => {
      if (name === 'refusal') throw new Failure(data as Refusal);
      if (name === 'beat') setAgentTime((data as { now: number }).now);
      if (name === 'open') setConnection({ state: 'live' });
      (latest.current as Record<string, ((data: unknown) => void) | undefined>)[name]?.(data);
    };
    const connect = (): void => {
      end = new AbortController();
      read(route, request, end, take).catch((error) => {
        if (isEnded) return;
        const failure = failureOf(error);
        setConnection({ state: 'lost', failure });
        if (failure.isTemporary) retry = setTimeout(connect, RETRY_MS);
      });
    };
    connect();
    return () => {
      isEnded = true;
      clearTimeout(retry);
      end.abort();
    };
  }, [route, JSON.stringify(request), isVisible]);

  return connection;
}
