// Node.js parses the certificates of NODE_EXTRA_CA_CERTS at every start, which doubles its cost, and tests start thousands of
// processes. So the variable is set aside, and only what reaches a package registry gets it back.

export function setCertificatesAside(): void {
  if (process.env.NODE_EXTRA_CA_CERTS === undefined) return;
  process.env.TESTS_REGISTRY_CA_CERTS = process.env.NODE_EXTRA_CA_CERTS;
  delete process.env.NODE_EXTRA_CA_CERTS;
}

export function registryEnvironment(): NodeJS.ProcessEnv {
  return { ...process.env, NODE_EXTRA_CA_CERTS: process.env.TESTS_REGISTRY_CA_CERTS };
}
