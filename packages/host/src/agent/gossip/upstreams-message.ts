// The part of a health report that fills the upstream files. An agent also keeps the backends in a file, for the next one.
import type { Backend, FileReport, UpstreamsMemory, UpstreamsReport } from '@reknit/recovery';
import * as v from 'valibot';
import { type Fields, text } from './checks.js';

const BACKEND: Fields<Backend> = {
  ...{ id: text, subject: text, component: text, host: text, address: text },
  state: v.picklist(['joining', 'ready', 'failing']),
};
const FILE: Fields<FileReport> = {
  component: text,
  file: v.string(),
  routes: v.boolean(),
  loaded: v.array(text),
  reachable: v.array(text),
  failure: v.optional(v.string()),
};
const backends = v.array(v.object(BACKEND));

export const UPSTREAMS_REPORT: Fields<UpstreamsReport> = { backends, files: v.array(v.object(FILE)) };

const MEMORY: Fields<UpstreamsMemory> = {
  own: v.array(
    v.object({ backend: v.object(BACKEND), process: v.optional(v.object({ pid: v.number(), startTime: v.number() })) }),
  ),
  remote: v.array(v.tuple([text, backends])),
};

export const isUpstreamsMemory = (value: unknown): value is UpstreamsMemory => v.is(v.object(MEMORY), value);
