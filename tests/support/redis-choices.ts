// The fields with which a declaration of Redis is accepted. Its directory is often one that only the tests' own user can enter.

/** Redis as the user of the tests. */
export const OWN_REDIS = { driver: 'redis', ...(process.getuid?.() === 0 && { user: 'root' }) } as const;

/** The same without a password. */
export const OPEN_REDIS = { ...OWN_REDIS, env: { REDIS_PASSWORD: '' } } as const;
