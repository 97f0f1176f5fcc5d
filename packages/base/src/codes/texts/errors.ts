// The codes that errors of members, connections and drivers carry as their `detailCode`.
export const ERRORS = {
  'error.certificate-refused': '{reason}',
  'error.connection-refused': 'connection refused',
  'error.keyspace-replaced': '{reason}',
  'error.lock-held': '{reason}',
  'error.needs-secret': '{reason}',
  'error.password-refused': '{reason}',
  'error.shard-restoring': '{reason}',
  'error.store-unavailable': '{reason}',
  'error.tls-authority': '{reason}',
  'error.tls-client-certificate': '{reason}',
  'error.tls-expired': '{reason}',
  'error.tls-name': '{reason}',
  'error.too-many-clients': '{reason}',
  'error.unusable-file': '{reason}',
} as const;
