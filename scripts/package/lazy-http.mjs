// Keeps undici out of the processes that never fetch. An `import` of node:http reads all its exports, and three of
// them load undici. The bundles therefore take the module as `require` would.
const ID = '\0lazy-http';

/** The build fails if a source imports a name that is missing here. */
const CODE = `const http = process.getBuiltinModule('node:http');
export default http;
export const { Agent, METHODS, STATUS_CODES, createServer, get, request } = http;`;

/** This is a plugin of rolldown. */
export const lazyHttp = {
  name: 'lazy http',
  resolveId: {
    filter: { id: /^node:http$/ },
    handler: (_name, importer, { kind }) => (kind === 'import-statement' && !importer.includes('node_modules') ? ID : undefined),
  },
  load: { filter: { id: /^\0lazy-http$/ }, handler: () => CODE },
};
