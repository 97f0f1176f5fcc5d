/**
 * Fixed words in errors that travel as plain strings: through etcd's API, HTTP, a log or a driver. Like etcd's error texts they are a
 * protocol, which released clients and agents read. Writer and reader both take them from here, and the words around them may change.
 */
export const PHRASES = {
  alarm: 'alarm',
  beingRestored: 'being restored',
  isBeingRestored: 'is being restored',
  wasRestored: 'was restored',
  byRestore: 'by a restore',
  clientCertificate: 'the client certificate',
  clusterSecret: 'cluster secret',
  connectionRefused: 'connection refused',
  handshakeFailed: 'TLS handshake failed',
  renewCertificate: "renew the server's certificate",
  killed: 'killed pid',
  noAnswer: 'no answer',
  refusesConnections: 'refuses new connections',
  refusesPassword: 'refuses the password',
} as const;
