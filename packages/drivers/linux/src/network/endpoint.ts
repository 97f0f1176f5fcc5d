// The address and the port of a database, or of what leads to one.
import type { Peer } from '@reknit/model';

export type Endpoint = Pick<Peer, 'address' | 'port'>;

export const textOfEndpoint = ({ address, port }: Endpoint): string =>
  `${address.includes(':') ? `[${address}]` : address}:${port}`;

export const isSameEndpoint = (one: Endpoint, other: Endpoint): boolean =>
  one.address === other.address && one.port === other.port;
