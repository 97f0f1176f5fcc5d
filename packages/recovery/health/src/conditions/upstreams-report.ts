// What a host reports about its upstream files, which tell a proxy where the instances are.
import type { Name } from '@reknit/model';

/** An instance, as its own host describes it. One that was stopped on purpose is no backend. */
export interface Backend {
  /** It is new each time that the instance becomes ready, so that an old confirmation does not count for a new process. */
  readonly id: Name;
  readonly subject: Name;
  readonly component: Name;
  readonly host: Name;
  /** `host:port`, with an IPv6 address in brackets. */
  readonly address: Name;
  /** `joining` has not passed its probes yet, and `failing` has been ready before. */
  readonly state: 'joining' | 'ready' | 'failing';
}

export interface FileReport {
  readonly component: Name;
  readonly file: string;
  /** A proxy sends requests by it. Nothing waits for any other file. */
  readonly routes: boolean;
  /** The ids of the backends that the proxy is known to use. */
  readonly loaded: readonly Name[];
  /** Every address that the proxy may use, now or after the reloads that are due. */
  readonly reachable: readonly Name[];
  /** Why the proxy does not follow the changes. */
  readonly failure?: string | undefined;
}

export interface UpstreamsReport {
  readonly backends: readonly Backend[];
  readonly files: readonly FileReport[];
}
