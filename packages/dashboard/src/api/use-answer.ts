// Keeps the answer of one route up to date while a view shows it.
import type { Routes } from '@reknit/operations/dashboard-api';
import { useEffect, useRef, useState } from 'preact/hooks';
import { call, type Failure, failureOf } from './client.js';

const RETRY_MS = 3000;
/** However fast `version` changes, the agent is not asked more often. */
const PAUSE_MS_MIN = 500;

export interface Answer<Value> {
  /** After a failure, this is the last good answer to the same request. */
  readonly value?: Value | undefined;
  readonly failure?: Failure | undefined;
}

interface Refresh {
  readonly everyMs?: number;
  /** The route is asked again whenever this changes. */
  readonly version?: unknown;
}

export function useAnswer<Name extends keyof Routes>(
  route: Name,
  request: Routes[Name]['request'],
  { everyMs = Number.POSITIVE_INFINITY, version }: Refresh = {},
): Answer<Routes[Name]['response']> {
  const key = route + JSON.stringify(request);
  const [answer, setAnswer] = useState<Answer<Routes[Name]['response']> & { key?: string }>({});
  const wanted = useRef(version);
  wanted.current = version;

  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isEnded = false;
    let asked: unknown;
    let dueAt = 0;
    const ask = async (): Promise<void> => {
      asked = wanted.current;
      const outcome: Answer<Routes[Name]['response']> = await call(route, request).then(
        (value) => ({ value }),
        (error) => ({ failure: failureOf(error) }),
      );
      if (isEnded) return;
      const isTemporary = outcome.failure?.isTemporary === true;
      dueAt = performance.now() + (isTemporary ? RETRY_MS : everyMs);
      setAnswer((last) => ({ key, value: isTemporary && last.key === key ? last.value : undefined, ...outcome }));
    };
    const check = async (): Promise<void> => {
      if (!document.hidden && (asked !== wanted.current || performance.now() >= dueAt)) await ask();
      if (!isEnded) timer = setTimeout(() => void check(), PAUSE_MS_MIN);
    };
    void check();
    return () => {
      isEnded = true;
      clearTimeout(timer);
    };
  }, [key]);

  return answer.key === key ? answer : {};
}
