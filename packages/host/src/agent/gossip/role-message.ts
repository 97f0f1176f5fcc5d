// The part of a health report that describes an instance of a database.

import type { Inspection, Observation, RoleReport, Volume } from '@reknit/recovery';
import * as v from 'valibot';
import { CODE, CODED } from '../commands/fields.js';
import { BACKUP_REPORT } from './backup-message.js';
import { list, schemaOf, text, time } from './checks.js';

/** A component has at most this many instances. */
const PEERS_MAX = 100;

const prose = v.optional(v.string());
const flag = v.optional(v.boolean());
const names = list(text, PEERS_MAX);
const POSITION = v.object({ history: v.string(), offset: v.number() });
const position = v.optional(POSITION);
const amount = v.optional(v.number());
type Watermark = NonNullable<RoleReport['watermark']>;
export const WATERMARK: v.GenericSchema<Watermark> = schemaOf<Watermark>()({
  dataset: v.string(),
  epoch: v.number(),
  position: POSITION,
  writtenAt: v.number(),
});
export const VOLUME = schemaOf<Volume>()({ path: v.string(), mount: v.string() });
export const ASK = v.object({ term: text, at: time, forMs: time });
const ask = v.optional(ASK);

const OBSERVATION = schemaOf<Observation>()({
  data: v.picklist(['absent', 'empty', 'present', 'broken']),
  role: v.picklist(['stopped', 'starting', 'replica', 'primary', 'unmanaged']),
  ...{ dataset: prose, incarnation: prose, upstream: prose, fault: prose },
  ...{ position, forkedFrom: position, isStreaming: flag, isRestored: flag },
  ...{ unappliedBytes: v.optional(v.number()), replayBlockedBy: prose, staysReadOnly: flag, isVolatile: flag, canResume: flag },
  ...{ restartsInPlace: flag, isDisplaced: flag, isDamaged: flag, isScanned: flag, volume: v.optional(VOLUME) },
  extent: v.optional(
    v.object({ position: POSITION, atMost: amount, shift: amount, ancestors: v.array(POSITION), writtenAt: amount }),
  ),
  replicas: v.optional(list(v.object({ name: v.string(), offset: v.number(), mayEndInRecord: flag }), PEERS_MAX)),
  synchronous: v.optional(list(v.string(), PEERS_MAX)),
});

const INSPECTION = schemaOf<Inspection>()({
  problems: v.array(v.string()),
  unreplicated: v.array(v.string()),
  settings: v.record(v.string(), v.string()),
});

const TERM = schemaOf<NonNullable<RoleReport['term']>>()({
  serves: v.boolean(),
  isVerified: v.boolean(),
  verifiedAt: v.optional(v.number()),
  mode: v.picklist(['sync', 'strict', 'async']),
  ...{ synchronous: names, whyNoFailover: prose, refusesWrites: flag, awaitsPosition: flag, ask },
  coded: v.optional(v.object({ whyNoFailover: v.optional(CODE) })),
});

export const ROLE_REPORT = schemaOf<RoleReport>()({
  ...{ component: text, name: text, subject: text, address: text, port: v.number(), declared: names },
  ...{ epoch: v.number(), version: v.number(), revision: v.number(), observedAgoMs: time },
  ...{ problem: prose, activity: prose, whyNotPromoted: prose, promised: ask },
  coded: v.optional(v.object({ whyNotPromoted: v.optional(CODE) })),
  ...{
    watermark: v.optional(WATERMARK),
    isLoading: flag,
    hasRestarted: flag,
    cannotTakeOver: flag,
    kept: v.optional(v.object({ fork: position, missingMount: prose })),
  },
  choice: v.optional(
    v.object({ id: text, epoch: v.number(), name: text, action: v.picklist(['promote', 'discard']), by: v.string() }),
  ),
  backup: v.optional(BACKUP_REPORT),
  rejectedEpoch: v.optional(v.number()),
  observation: v.optional(OBSERVATION),
  inspection: v.optional(INSPECTION),
  disk: v.optional(v.picklist(['working', 'stalled'])),
  term: v.optional(TERM),
  restraint: v.optional(
    v.object({ kind: v.picklist(['off', 'held', 'passive']), text: v.string(), next: prose, ...CODED, leftMs: v.optional(time) }),
  ),
  request: v.optional(v.object({ id: text, epoch: v.number(), to: prose, by: v.string() })),
  refusal: v.optional(v.object({ id: text, text: v.string() })),
});
