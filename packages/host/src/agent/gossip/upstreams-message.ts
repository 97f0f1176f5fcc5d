// The part of a health report that fills the upstream files. An agent also keeps the backends in a file, for the next one.
import type { Backend, FileReport, UpstreamsMemory, UpstreamsReport } from '@reknit/recovery';
import * as v from 'valibot';
import { schemaOf, text } from './checks.js';

const BACKEND = schemaOf<Backend>()({
  ...{ id: text, subject: text, component: text, host: text, address: text },
  state: v.picklist(['joining', 'ready', 'failing']),
});
const FILE = schemaOf<FileReport>()({
  component: text,
  file: v.string(),
  routes: v.boolean(),
  loaded: v.array(text),
  reachable: v.array(text),
  failure: v.optional(v.string()),
});
const backends = v.array(BACKEND);

export const UPSTREAMS_REPORT = schemaOf<UpstreamsReport>()({ backends, files: v.array(FILE) });

const MEMORY = schemaOf<UpstreamsMemory>()({
  own: v.array(v.object({ backend: BACKEND, process: v.optional(v.object({ pid: v.number(), startTime: v.number() })) })),
  remote: v.array(v.tuple([text, backends])),
});

export const isUpstreamsMemory = (value: unknown): value is UpstreamsMemory => v.is(MEMORY, value);
