// The sections of reknit.yaml as an agent gets and stores them. They come from the schema of the file, and do not load yaml.
import { backup } from './schema/backup.js';
import { componentFields } from './schema/component.js';
import { pages } from './schema/pages.js';
import type { Schema } from './schema/schema.js';
import { store } from './schema/store.js';
import type { Form } from './schema/stored-form.js';
import { certificateFiles } from './schema/tls.js';
import { watchSettings } from './schema/watch.js';

export * as stored from './schema/stored-form.js';

const formOf = <Value>({ stored }: Schema<Value>): Form<Value> => stored as Form<Value>;

export const SECTIONS = {
  component: formOf(componentFields),
  pages: formOf(pages),
  backup: formOf(backup),
  store: formOf(store),
  tls: formOf(certificateFiles),
  watch: formOf(watchSettings),
};
