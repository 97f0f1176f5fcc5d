// The frozen data sets, and their files.
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { levelOfRelease, RELEASES, type Version } from '../support/releases.ts';

export interface FrozenSet {
  readonly name: string;
  /** README.md describes each. */
  readonly shape: 'machine' | 'fleet' | 'postgres' | 'postgres-backup' | 'typed-values';
  /** The release that has created the data. It decides their level, and which features they use. */
  readonly creator: Version;
  /** The release that has written last. Nobody has finished the upgrade to it. */
  readonly writer: Version;
  readonly level: number;
}

function setOf(shape: FrozenSet['shape'], creator: Version, writer: Version = creator): FrozenSet {
  const level = levelOfRelease(RELEASES[creator]);
  const name = `${writer.replace(' ', '-')}-${shape}${writer === creator ? '' : `-at-level-${level}`}`;
  return { name, shape, creator, writer, level };
}

const VERSIONS = Object.keys(RELEASES) as Version[];

export const MACHINES: readonly FrozenSet[] = VERSIONS.map((version) => setOf('machine', version));
export const UNFINISHED_FLEETS: readonly FrozenSet[] = (['early 0.1.0', '0.3.0', '0.6.0'] as const).map((creator) =>
  setOf('fleet', creator, '0.7.0'),
);
export const POSTGRES: readonly FrozenSet[] = VERSIONS.slice(VERSIONS.indexOf('0.2.0')).map((version) =>
  setOf('postgres', version),
);
/** Backups of PostgreSQL came with 0.3.0, and their histories with 0.4.0. The later releases write them as that one does. */
export const POSTGRES_BACKUPS: readonly FrozenSet[] = (['0.3.0', '0.4.0'] as const).map((version) =>
  setOf('postgres-backup', version),
);
export const TYPED_VALUES: FrozenSet = setOf('typed-values', '0.6.0');
export const SETS: readonly FrozenSet[] = [...MACHINES, ...UNFINISHED_FLEETS, ...POSTGRES, ...POSTGRES_BACKUPS, TYPED_VALUES];

export const dataFile = (name: string): string => fileURLToPath(new URL(`data/${name}`, import.meta.url));

/** What the release has answered before the set was frozen. */
export const recordedIn = <Content>(name: string): Content => JSON.parse(readFileSync(dataFile(`${name}.json`), 'utf8'));

const BYTES_MAX = 1024 ** 3;

/** The logs are mostly zeros. The long window finds what the members have in common. */
export function pack(directory: string, name: string): Buffer {
  const flags = ['--sparse', '--hole-detection=raw', '--sort=name', '--numeric-owner'];
  const archive = execFileSync('tar', ['-c', ...flags, '-C', directory, '.'], { maxBuffer: BYTES_MAX, stdio: 'pipe' });
  const params = { [constants.ZSTD_c_compressionLevel]: 19, [constants.ZSTD_c_windowLog]: 26 };
  writeFileSync(dataFile(`${name}.tar.zst`), zstdCompressSync(archive, { params }));
  return archive;
}

export function unpack(name: string, directory: string): void {
  execFileSync('tar', ['-x', '-C', directory], { input: zstdDecompressSync(readFileSync(dataFile(`${name}.tar.zst`))) });
}

export const stateFilesIn = (directory: string): readonly string[] =>
  globSync('*/n*/**/pages-+([0-9])', { cwd: directory }).map((path) => join(directory, path));

/** Whether a member has flushed this text from its log into its state. */
export const isInStateFiles = (directory: string, text: string): boolean =>
  stateFilesIn(directory).some((path) => readFileSync(path).includes(text));
