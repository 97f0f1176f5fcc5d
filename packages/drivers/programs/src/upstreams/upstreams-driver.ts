// Writes upstream files and runs the reload commands of proxies. Both happen as the agent's user, not as that of the component.
import { createHash } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import { attempt, createRedactor, readJson } from '@reknit/base';
import type { Instruments } from '@reknit/diagnosis';
import type { ReloadProgress, UpstreamsDriver, UpstreamsMemory } from '@reknit/fleet';
import { createProcessGroups, keep, readStateFile } from '@reknit/linux';
import { createDirectory, guardedFs, readBytes } from '@reknit/linux/guarded-fs';
import { overwrite, type Receipt, receiptPathOf } from '@reknit/proxy';
import type { Runtime } from '@reknit/runtime';
import * as v from 'valibot';
import { CommandRunner } from '../process/command-runner.js';
import type { ProcessPlatform } from '../process/process-platform.js';
import { watchWorkers } from './workers.js';

interface UpstreamsDriverOptions {
  readonly runtime: Runtime;
  readonly instruments: Pick<Instruments, 'ask'>;
  /** A directory of its own, which is created when it is first needed. */
  readonly directory: string;
  /** The default is the real machine. */
  readonly platform?: ProcessPlatform | undefined;
  readonly isMemory: (value: unknown) => value is UpstreamsMemory;
}

/** A failure goes to every host each second. */
const FAILURE_SHOWN_MAX = 500;

const read = (file: string): string | undefined => attempt(() => readBytes(file).toString());

export function createUpstreamsDriver(options: UpstreamsDriverOptions): UpstreamsDriver {
  const { runtime, instruments, directory, platform, isMemory } = options;
  const runner = new CommandRunner({ runtime, directory, groups: platform?.groups ?? createProcessGroups(runtime.processes) });
  const memoryFile = join(directory, 'backends.json');
  return {
    read,
    write: (file, text, format) => (format === 'reknit' ? writeList(file, text) : write(file, text)),
    run: async ({ command, cwd, timeoutMs }) => {
      const slot = `${createHash('sha256').update(command.join('\0')).digest('hex').slice(0, 12)}.reload`;
      // The file may have been applied from a checkout that is gone by now.
      const prepare = () => ({ cwd: guardedFs.existsSync(cwd) ? cwd : '/', env: {} });
      const { ok, detail } = await runner.run({ command, timeoutMs, slot, input: '', prepare, redact: createRedactor([]) });
      return ok ? undefined : `${command[0]}: ${detail}`.slice(0, FAILURE_SHOWN_MAX);
    },
    watchWorkers: (main) =>
      platform === undefined
        ? watchWorkers(() => ('pid' in main ? main.pid : Number.parseInt(read(main.pidFile) ?? '', 10)))
        : undefined,
    watchList: (file) => (platform === undefined ? watchList(file) : undefined),
    accepts: async (address, timeoutMs) =>
      (await instruments.ask({ kind: 'tcp', name: 'upstream', address }, timeoutMs)).outcome === 'good',
    recall: () => readStateFile(runtime.disk, memoryFile, v.custom<UpstreamsMemory>(isMemory)),
    remember: (memory) => void attempt(() => keep(runtime.disk, memoryFile, memory)),
    end: () => runner.end(),
  };
}

/** The proxy keeps its list while the file is half written, and the agent writes it again after a loss of power. */
function writeList(file: string, text: string): void {
  createDirectory(dirname(file), 0o700);
  overwrite(file, text);
}

const RECEIPT: v.GenericSchema<unknown, Receipt> = v.object({ list: v.string(), isDrained: v.boolean() });

function watchList(file: string): () => ReloadProgress {
  const written = read(file);
  let progress: ReloadProgress = 'pending';
  return () => {
    const receipt = readJson(RECEIPT, () => read(receiptPathOf(file)) ?? '');
    if (receipt !== undefined && receipt.list === written) progress = receipt.isDrained ? 'drained' : 'switched';
    return progress;
  };
}

/** The draft is hidden, so that no `include DIRECTORY/*` reads it. It is synced, because nginx would not start with an empty file. */
function write(file: string, text: string): void {
  const draft = join(dirname(file), `.${basename(file)}.tmp`);
  createDirectory(dirname(file), 0o755);
  guardedFs.rmSync(draft, { force: true });
  const descriptor = guardedFs.openSync(draft, 'wx');
  try {
    guardedFs.writeFileSync(descriptor, text);
    guardedFs.fchmodSync(descriptor, 0o644);
    guardedFs.fsyncSync(descriptor);
    guardedFs.renameSync(draft, file);
  } finally {
    guardedFs.closeSync(descriptor);
    guardedFs.rmSync(draft, { force: true });
  }
}
