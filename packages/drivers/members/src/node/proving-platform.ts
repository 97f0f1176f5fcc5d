// Adds the proof of the cluster's secret to the HTTP requests for members, whose control routes need it while users are on.
import type { ClusterSecret } from '@reknit/base';
import { CHALLENGES_MAX, SecretProver } from '@reknit/client/proof';
import type { HttpAnswer } from '@reknit/linux';
import type { HttpOutcome, RequestHeaders } from './http-get.js';
import type { NodePlatform } from './node-platform.js';

/** Returns the member's reason if it has refused the proof. */
export const proofRefusal = (answer: HttpOutcome | HttpAnswer): string | undefined =>
  answer.kind === 'answered' && answer.status === 401 ? answer.body : undefined;

export function provingPlatform(platform: NodePlatform, secret: ClusterSecret): NodePlatform {
  const prover = new SecretProver(secret);
  const proving = (method: string, url: string) => {
    const { origin, pathname, search } = new URL(url);
    return async <Answer extends HttpOutcome | HttpAnswer>(
      send: (headers: RequestHeaders) => Promise<Answer>,
    ): Promise<Answer> => {
      for (let challenges = 0; ; challenges++) {
        const answer = await send(prover.header(origin, `${method} ${pathname}${search}`));
        const refusal = proofRefusal(answer);
        if (refusal === undefined || !prover.learn(origin, refusal) || challenges >= CHALLENGES_MAX) return answer;
      }
    };
  };
  // A stream follows an answered probe, which has learned the challenge.
  const stream: NodePlatform['stream'] = (url, handlers) => {
    const { origin, pathname, search } = new URL(url);
    return platform.stream!(url, handlers, prover.header(origin, `GET ${pathname}${search}`));
  };
  return {
    ...platform,
    ...(platform.stream && { stream }),
    secret,
    get: (url, timeoutMs) => proving('GET', url)((headers) => platform.get(url, timeoutMs, headers)),
    line: (url) => {
      const [line, prove] = [platform.line(url), proving('GET', url)];
      return { get: (timeoutMs) => prove((headers) => line.get(timeoutMs, headers)) };
    },
    ask: (question) =>
      proving(
        question.method ?? 'GET',
        question.url,
      )((headers) => platform.ask({ ...question, headers: { ...question.headers, ...headers } })),
  };
}
