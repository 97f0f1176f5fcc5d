// Makes tests run the compiled packages, which Node.js loads itself. vitest turns each imported name of a source into a getter,
// which slows simulations down, and it evaluates the sources again for each test file.
import type { Plugin } from 'vitest/config';

/** The two web pages are bundled, not compiled. */
const SOURCE = /(\/packages\/(?!dashboard|lab)(?:[^/]+\/)?[^/]+)\/src\/(.+)\.ts$/;

export const compiledPackages: Plugin = {
  name: 'compiled packages',
  enforce: 'pre',
  config: () => ({ test: { server: { deps: { external: [/\/packages\/(?:(?:store|recovery|drivers)\/)?[^/]+\/dist\//] } } } }),
  async resolveId(name, importer) {
    const found = await this.resolve(name, importer);
    return found === null ? null : { ...found, id: found.id.replace(SOURCE, '$1/dist/$2.js') };
  },
};
