import type { Mode } from '@reknit/model';

export interface MendRequest {
  /**
   * `repair` sets its data aside and fetches them again from its peers, `replace` lets a spare take its place, and
   * `reload` makes it read its files again.
   */
  readonly action: 'repair' | 'replace' | 'reload';
  readonly by: string;
  /** If true, it is done even if that costs the majority. */
  readonly force: boolean;
}

export interface ModeRequest {
  /** Without a subject the request applies to everything. */
  readonly subject?: string;
  readonly mode: Mode | undefined;
  readonly by: string;
}

export interface PauseRequest {
  /** Without a subject the request applies to everything. */
  readonly subject?: string;
  readonly forMs: number;
  readonly by: string;
}

export interface ResumeRequest extends Omit<PauseRequest, 'forMs'> {
  /** The named instance may start on another host without the files that it keeps on its lost one. */
  readonly acceptLoss?: boolean | undefined;
}
