// Packs what was collected for support into one archive, with a manifest.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import { replaceNodeFile } from '@reknit/runtime/node';
import { createTar } from 'nanotar';
import { type ClusterFlags, clusterOf } from '../cluster/deployment/find-cluster.js';
import { invalidError, OperationError, systemReason } from '../common/operation-error.js';
import { collectBundle } from './collect.js';
import type { Missing, Piece } from './collection.js';
import { checksumOf } from './redact.js';

export interface BundleOptions extends ClusterFlags {
  readonly output?: string;
}

export interface Entry extends Omit<Piece, 'text'> {
  readonly bytes: number;
  readonly sha256: string;
}

export interface Manifest {
  readonly format: 1;
  readonly version: string;
  readonly at: string;
  readonly entries: readonly Entry[];
  readonly missing: readonly Missing[];
  /** The number of redacted values. */
  readonly leftOut: number;
}

export type Bundle = Manifest & { readonly file: string; readonly bytes: number };

export interface PackedBundle {
  readonly manifest: Manifest;
  readonly archive: Buffer;
}

const nameAt = (at: Date): string => `reknit-bundle-${at.toISOString().slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-')}`;

/** Returns the path of the archive. @param host is part of the default name @throws OperationError if it exists */
export function bundleFile(output: string | undefined, host?: string): string {
  const file = resolve(output ?? `${nameAt(new Date())}${host === undefined ? '' : `-${host}`}.tar.gz`);
  if (existsSync(file)) throw invalidError(`${file} already exists`, 'name another with --output');
  return file;
}

export async function packBundle(
  options: ClusterFlags,
  version: string,
  onProgress: (path: string) => void,
): Promise<PackedBundle> {
  const at = new Date();
  const name = nameAt(at);
  const { collection, redact } = await collectBundle(clusterOf(options), version, onProgress);
  const pieces = collection.pieces.map((piece) => ({ ...piece, path: fittingPath(name, piece.path) }));
  const entries = pieces.map(({ path, text, tailOf }) => ({
    path,
    bytes: Buffer.byteLength(text),
    sha256: checksumOf(Buffer.from(text)),
    ...(tailOf === undefined ? {} : { tailOf }),
  }));
  const { missing } = collection;
  const manifest: Manifest = { format: 1, version, at: at.toISOString(), entries, missing, leftOut: redact.taken() };
  const archive = archiveOf(name, [{ path: 'manifest.json', text: `${JSON.stringify(manifest, null, 2)}\n` }, ...pieces], at);
  return { manifest, archive };
}

/** @throws OperationError */
export function saveBundle(file: string, { manifest, archive }: PackedBundle): Bundle {
  try {
    replaceNodeFile(file, archive, { durability: 'cached' });
  } catch (error) {
    throw new OperationError(`cannot write ${file}: ${systemReason(error)}`, 'name another file with --output');
  }
  return { ...manifest, file, bytes: archive.length };
}

/** nanotar silently cuts a longer name. */
const NAME_BYTES_MAX = 100;

/** Replaces the middle of a path that is too long by a checksum, so that two paths stay different. */
export function fittingPath(folder: string, path: string): string {
  const room = NAME_BYTES_MAX - `${folder}/`.length;
  if (Buffer.byteLength(path) <= room) return path;
  const ascii = path.replace(/[^ -~]/g, '_');
  const end = `~${checksumOf(Buffer.from(path)).slice(0, 8)}~${ascii.slice(-16)}`;
  return ascii.slice(0, room - end.length) + end;
}

export function archiveOf(folder: string, pieces: readonly Piece[], at: Date): Buffer {
  const files = pieces.map(({ path, text }) => ({ name: `${folder}/${path}`, data: Buffer.from(text) }));
  const archive = createTar(files, { attrs: { mode: '600', uid: 0, gid: 0, mtime: at.getTime() } });
  // nanotar leaves out the two empty blocks that end an archive if the files happen to fill its last record.
  return gzipSync(Buffer.concat([archive, Buffer.alloc(1024)]));
}
