// Builds the dashboard and the lab for browsers, if their sources have changed.
import { buildSites } from './package/sites.mjs';

await buildSites();
