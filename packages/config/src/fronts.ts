// The components that every host runs in front of another, so that clients find a database's primary or a program's ready instances.
import type { ReplicationSettings } from '@reknit/model';
import { proxyNameOf } from './variables.js';

export interface Front {
  /** The first two are also the fields of `replication` that ask for them. A `balancer` is the `proxy` of a program. */
  readonly kind: 'proxy' | 'sentinel' | 'balancer';
  readonly name: string;
  readonly port: number;
}

const sentinelNameOf = (component: string): string => `${component}-sentinel`;

/** The names that the fronts of a component have, if it asks for them. */
export const frontNamesOf = (component: string): readonly string[] => [proxyNameOf(component), sentinelNameOf(component)];

export function frontsOf(component: {
  readonly name: string;
  readonly replication?: ReplicationSettings | undefined;
  readonly proxy?: { readonly port: number } | undefined;
}): readonly Front[] {
  const { proxyPort, sentinelPort } = component.replication ?? {};
  const front = (kind: Front['kind'], name: string, port: number | undefined): readonly Front[] =>
    port === undefined ? [] : [{ kind, name, port }];
  return [
    ...front('proxy', proxyNameOf(component.name), proxyPort),
    ...front('sentinel', sentinelNameOf(component.name), sentinelPort),
    ...front('balancer', proxyNameOf(component.name), component.proxy?.port),
  ];
}
