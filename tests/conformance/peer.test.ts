// Checks the etcd in PATH, which shows that the checks are right, or the endpoint that main.mjs was given.
import { describeConformance } from './suite.js';

const { CONFORMANCE_ENDPOINT } = process.env;

describeConformance(CONFORMANCE_ENDPOINT ? { name: CONFORMANCE_ENDPOINT } : { name: 'etcd', command: ['etcd'] });
