// The work of the copy thread. It runs the same code that reads and loads a snapshot in the serving thread, and does not load LMDB.
import type { MessagePort } from 'node:worker_threads';
import { assert, ByteWriter, crc32c } from '@reknit/base';
import type { LeaseRow } from '../../leases/lease-rows.js';
import { LongKeys } from '../../long-keys.js';
import { ReadView, SharedView } from '../../read-view.js';
import { ViewSnapshot } from '../../snapshot.js';
import { PieceLoader } from '../../snapshot-loader.js';
import { VersionCache } from '../../version-cache.js';
import { FileBuilder } from '../build/file-builder.js';
import { copyBytes } from '../copy-bytes.js';
import { PageReader } from '../page-reader.js';
import { FileView } from './file-view.js';
import { type Call, failureOf, type LoadTask, type ReadTask, type Reply, type Request, type Result } from './messages.js';

type Answer = (result: Result | Error) => void;

interface Job {
  /** It may throw instead of answering. */
  call(call: Call, answer: Answer): void;
  end(): void;
}

/** Serves the `CopyThread` at the other end of the port, until that tells it to exit. */
export function serveCopies(port: MessagePort): void {
  const jobs = new Map<number, Job>();
  /** After its first error a job does nothing more, because a snapshot with a gap must not go on. */
  const failures = new Map<number, unknown>();
  const onCall = ({ job, id, call }: Request & { kind: 'call' }): void => {
    const fail = (error: unknown): void => {
      if (jobs.has(job) && !failures.has(job)) failures.set(job, error);
      port.postMessage({ job, id, failure: failureOf(failures.get(job) ?? error) } satisfies Reply);
    };
    const answer: Answer = (result) =>
      result instanceof Error ? fail(result) : port.postMessage({ job, id, result } satisfies Reply);
    try {
      if (failures.has(job)) fail(failures.get(job));
      else jobs.get(job)?.call(call, answer);
    } catch (error) {
      fail(error);
    }
  };
  port.on('message', (request: Request) => {
    if (request.kind === 'exit') return port.close();
    if (request.kind === 'call') return onCall(request);
    if (request.kind === 'begin') {
      const { task } = request;
      return void jobs.set(request.job, task.kind === 'read' ? reading(task) : loading(task));
    }
    jobs.get(request.job)?.end();
    jobs.delete(request.job);
    failures.delete(request.job);
  });
}

/** All pieces are put together here, because many small writes to shared memory would be slow. */
const writer = new ByteWriter();

function reading({ file, head, tables, salt, state, bytes }: ReadTask): Job {
  const pages = new SharedView(new FileView(new PageReader(file, salt, head), tables));
  // A state whose compaction has finished is read without a look-up, so neither long keys nor the cache are asked.
  const unused = { layers: [], longKeys: new LongKeys(), newest: new VersionCache() };
  const readView = new ReadView({ ...unused, pages, flushedRevision: state.revision, salt });
  let snapshot: ViewSnapshot | undefined;
  return {
    call: (call, answer) => {
      assert(call.kind === 'next', 'a snapshot that is read takes no pieces');
      snapshot ??= new ViewSnapshot(readView, state, bytes);
      const read = snapshot.next(call.bytesMax, writer.reset());
      if (read === undefined) return answer({ piece: undefined, checksum: 0 });
      const piece = new Uint8Array(
        read.length <= call.into.byteLength ? call.into : new SharedArrayBuffer(read.length),
        0,
        read.length,
      );
      copyBytes(piece, read);
      answer({ piece, checksum: crc32c(read) });
    },
    end: () => snapshot?.close(),
  };
}

function loading({ file, path, salt, position }: LoadTask): Job {
  const nothing = (): undefined => undefined;
  const known = new LongKeys();
  let added = { leases: [] as LeaseRow[], longKeys: [] as string[] };
  const loader = new PieceLoader(new FileBuilder({ file, path, kind: 'beside-log', open: nothing, remove: nothing }), {
    position,
    salt,
    lease: (row) => added.leases.push(row),
    longKeys: {
      idFor: (key) => {
        if (known.idOf(key) === undefined) added.longKeys.push(key);
        return known.idFor(key);
      },
    },
  });
  return {
    call: (call, answer) => {
      assert(call.kind !== 'next', 'a snapshot that is loaded gives no pieces');
      if (call.kind === 'finish')
        return loader.finish((loaded) => answer(loaded instanceof Error ? loaded : { state: loaded.state }));
      const rows: typeof added = { leases: [], longKeys: [] };
      added = rows;
      loader.add(call.piece, (error) => answer(error ?? rows));
    },
    end: () => loader.abort(),
  };
}
