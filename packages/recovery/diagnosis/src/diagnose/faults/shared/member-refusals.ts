// Why a member refuses to run. Its log line has a code, but its exit journal and its last words have only the text.

const refusal = (codes: readonly string[], words: RegExp): RegExp => new RegExp(`"code":"(${codes.join('|')})"|${words.source}`);

export const WRONG_FLAGS: RegExp = refusal(
  ['usage', 'protocol-differs', 'name-not-in-cluster', 'insecure-address'],
  /is not one of the --initial-cluster|but --protocol says|was started with --protocol/,
);

export const DAMAGED_DATA: RegExp = refusal(
  ['log-damaged', 'data-directory-damaged'],
  /were acknowledged and are damaged|(write-ahead log in|log of keyspace) .+ is damaged|state of keyspace .+ cannot be read/,
);

export const FOREIGN_DATA: RegExp = refusal(
  ['data-directory-foreign', 'cluster-already-initialised', 'not-admitted'],
  /data directory .+ (belongs to (cluster|member)|holds .+ but no identity)|already initialised with other data/,
);

export const ACKNOWLEDGED_WRITE_LOST: RegExp = refusal(
  ['lost-write'],
  /disk lost an acknowledged write|lost writes that this member had acknowledged/,
);
