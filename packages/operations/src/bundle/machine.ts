// Facts about this machine and its processes. They come from the operating system alone, because a process may be hung.
import { readdirSync, readFileSync, statfsSync } from 'node:fs';
import os from 'node:os';
import { orElse } from '../common/files.js';

export function versions(release: string): object {
  return {
    reknit: release,
    node: process.version,
    v8: process.versions.v8,
    platform: `${os.platform()} ${os.arch()}`,
    kernel: `${os.type()} ${os.release()} ${os.version()}`,
  };
}

/** @param dataDir a directory on the file system to report on */
export function machineFacts(dataDir: string | undefined): object {
  return {
    at: new Date().toISOString(),
    timezone: Intl.DateTimeFormat().resolvedOptions().timeZone,
    uptimeSeconds: os.uptime(),
    loadAverage: os.loadavg(),
    processors: os.cpus().map(({ model, speed }) => `${model} ${speed} MHz`),
    memory: { totalBytes: os.totalmem(), freeBytes: os.freemem() },
    pressure: Object.fromEntries(['cpu', 'io', 'memory'].map((what) => [what, read(`/proc/pressure/${what}`)])),
    cgroup: { cpu: read('/sys/fs/cgroup/cpu.max'), memory: read('/sys/fs/cgroup/memory.max') },
    disk: dataDir === undefined ? null : orElse(() => diskOf(dataDir), null),
  };
}

function diskOf(dataDir: string): object {
  const { bsize, blocks, bavail, files, ffree, type } = statfsSync(dataDir);
  return { totalBytes: blocks * bsize, freeBytes: bavail * bsize, inodes: files, freeInodes: ffree, type };
}

/** The command line and the environment are left out, because both may hold secrets. */
export function processFacts(pid: number): object | undefined {
  const status = read(`/proc/${pid}/status`);
  if (status === null) return undefined;
  return {
    pid,
    status: status.split('\n'),
    limits: read(`/proc/${pid}/limits`)?.split('\n') ?? null,
    io: read(`/proc/${pid}/io`)?.split('\n') ?? null,
    openFiles: countIn(`/proc/${pid}/fd`),
    wchan: read(`/proc/${pid}/wchan`),
  };
}

const countIn = (directory: string): number | null => orElse(() => readdirSync(directory).length, null);

const read = (path: string): string | null => orElse(() => readFileSync(path, 'utf8').trim(), null);
