// Generated from the types of the reports by scripts/report-schemas.mjs. Change the type, and run  npm run docs
import type { HostReport } from '@reknit/health';
import type { MemberEvidence } from '@reknit/health';
import type { UpstreamsMemory } from '@reknit/fleet';
import type { Testimony } from '@reknit/diagnosis/causes';
import * as v from 'valibot';
import { CODED } from '../agent/commands/fields.js';
import { list, schemaOf, text, time } from '../agent/gossip/checks.js';
import { BASE_FACT, ROOT_CAUSE, SUBJECT_NOTICE } from './causes.js';

export const CHANGE_REPORT = v.object({
  component: text,
  revision: time,
  fields: list(v.string()),
  agoMs: time,
  isOfFleet: v.optional(v.boolean()),
  isJob: v.optional(v.boolean()),
  isUndo: v.optional(v.boolean()),
});

export const COMPLAINT = v.object({
  caller: text,
  subject: text,
  link: text,
  agoMs: time,
  isInDoubt: v.optional(v.boolean()),
});

export const SCHEDULED_RUN = v.object({
  id: text,
  host: text,
  trigger: v.picklist(['schedule', 'repeat', 'manual']),
  dueAt: v.optional(time),
  by: v.optional(v.string()),
  startedAt: time,
});

export const ENDED_RUN = v.object({
  ...SCHEDULED_RUN.entries,
  endedAt: time,
  outcome: v.picklist(['succeeded', 'failed', 'timed-out', 'stopped', 'unknown', 'missed']),
  problem: v.optional(v.object({ text: v.string(), ...CODED })),
});

export const SCHEDULE_REPORT = v.object({
  component: text,
  cron: text,
  timeZone: text,
  isOwnRecord: v.optional(v.boolean()),
  sequence: time,
  isUnconfirmed: v.optional(v.boolean()),
  hasWrongClock: v.optional(v.boolean()),
  nextAt: v.optional(time),
  running: v.optional(SCHEDULED_RUN),
  last: v.optional(ENDED_RUN),
  succeededAt: v.optional(time),
  problem: v.optional(v.object({ text: v.string(), ...CODED })),
  heldBy: v.optional(v.object({ text: v.string(), ...CODED })),
  maintenanceMs: v.optional(time),
});

export const FALL_BACK_REPORT = v.object({
  component: text,
  fields: list(text),
});

export const PROBLEM = v.object({
  ...v.object({ text: v.string(), ...CODED }).entries,
  next: v.optional(v.string()),
});

export const AGENT_REPORT = v.object({
  problems: list(PROBLEM),
  warning: v.optional(v.string()),
});

export const DECLARATION_REPORT = v.object({
  revision: time,
  stamp: v.optional(v.object({ revision: time, madeAt: time, term: time, sequence: time })),
  isChanging: v.boolean(),
  components: list(v.object({ name: text, mark: text, hosts: list(text) })),
  problem: v.optional(v.string()),
});

export const KEPT_FILES = v.object({
  kind: text,
  paths: list(v.string()),
});

export const SUBJECT_REPORT = v.object({
  subject: text,
  component: v.optional(text),
  activity: v.picklist(['serving', 'impaired', 'failing', 'starting', 'stopped', 'finished', 'elsewhere']),
  problem: v.optional(PROBLEM),
  clients: v.optional(text),
  forMs: v.optional(time),
  heldBy: v.optional(v.object({ text: v.string(), ...CODED })),
  rootCause: v.optional(ROOT_CAUSE),
  facts: v.optional(list(BASE_FACT)),
  notices: v.optional(list(SUBJECT_NOTICE)),
  listens: v.optional(list(text)),
  calls: v.optional(list(text)),
  standsFor: v.optional(text),
  holdsData: v.optional(v.boolean()),
  keepsCrashing: v.optional(v.boolean()),
  isLasting: v.optional(v.boolean()),
  isOwned: v.optional(v.boolean()),
  isBackground: v.optional(v.boolean()),
  isUnprobed: v.optional(v.boolean()),
  isUnknown: v.optional(v.boolean()),
  isUnconfirmed: v.optional(v.boolean()),
  isFenced: v.optional(v.boolean()),
  isUnplaced: v.optional(v.boolean()),
  isDatabase: v.optional(v.boolean()),
  isJob: v.optional(v.boolean()),
  isAwaited: v.optional(v.boolean()),
  refusesWrites: v.optional(v.boolean()),
  fullKeyspaces: v.optional(list(v.string())),
  needs: v.optional(list(text)),
  tracedNeeds: v.optional(list(text)),
  placedOn: v.optional(text),
  files: v.optional(KEPT_FILES),
  isStranded: v.optional(v.boolean()),
  maintenanceMs: v.optional(time),
});

export const STORE_REPORT = v.object({
  ageMs: v.optional(time),
  failure: v.optional(v.string()),
  isStarting: v.optional(v.boolean()),
  external: v.optional(list(text)),
  refusal: v.optional(v.string()),
  next: v.optional(v.string()),
});

export const KEYSPACE_REPORT = v.object({
  name: text,
  shards: v.optional(time),
  down: v.optional(list(time)),
  short: v.optional(list(time)),
  refusing: v.optional(list(time)),
  moving: v.optional(list(time)),
  unavailable: v.optional(list(text)),
  error: v.optional(v.string()),
  code: v.optional(v.string()),
});

export const SHARDS_REPORT = v.object({
  keyspaces: list(KEYSPACE_REPORT),
  ageMs: v.optional(time),
  failure: v.optional(v.string()),
  held: v.optional(v.boolean()),
  holdMs: v.optional(time),
  hasIncident: v.optional(v.boolean()),
  differing: v.optional(list(text)),
});

export const POSITION = v.object({
  history: v.string(),
  offset: time,
});

export const EXTENT = v.object({
  position: POSITION,
  atMost: v.optional(time),
  ancestors: list(POSITION),
  shift: v.optional(time),
  writtenAt: v.optional(time),
});

export const FILE_SCAN = v.object({
  extent: v.optional(EXTENT),
  isDamaged: v.optional(v.boolean()),
  hasOutsideWrites: v.optional(v.boolean()),
});

export const VOLUME = v.object({
  path: v.string(),
  mount: v.string(),
});

export const OBSERVATION = v.object({
  ...FILE_SCAN.entries,
  data: v.picklist(['absent', 'empty', 'present', 'broken']),
  dataset: v.optional(v.string()),
  incarnation: v.optional(v.string()),
  role: v.picklist(['stopped', 'starting', 'replica', 'primary', 'unmanaged']),
  position: v.optional(POSITION),
  forkedFrom: v.optional(POSITION),
  upstream: v.optional(v.string()),
  isStreaming: v.optional(v.boolean()),
  replicas: v.optional(list(v.object({ name: v.string(), offset: time, mayEndInRecord: v.optional(v.boolean()) }))),
  synchronous: v.optional(list(v.string())),
  isRestored: v.optional(v.boolean()),
  hasLog: v.optional(v.boolean()),
  isUnrecorded: v.optional(v.boolean()),
  fault: v.optional(v.string()),
  unappliedBytes: v.optional(time),
  replayBlockedBy: v.optional(v.string()),
  staysReadOnly: v.optional(v.boolean()),
  isVolatile: v.optional(v.boolean()),
  canResume: v.optional(v.boolean()),
  restartsInPlace: v.optional(v.boolean()),
  isDisplaced: v.optional(v.boolean()),
  isCopied: v.optional(v.boolean()),
  volume: v.optional(VOLUME),
  isScanned: v.optional(v.boolean()),
});

export const INSPECTION = v.object({
  problems: list(v.string()),
  notes: v.optional(list(v.string())),
  unreplicated: list(v.string()),
  settings: v.record(v.string(), v.string()),
  declared: v.optional(v.record(v.string(), v.string())),
  survivesRestart: v.optional(v.boolean()),
});

export const ASK = v.object({
  term: text,
  at: time,
  forMs: time,
});

export const TERM_REPORT = v.object({
  serves: v.boolean(),
  isVerified: v.boolean(),
  verifiedAt: v.optional(time),
  refusesWrites: v.optional(v.boolean()),
  mode: v.picklist(['sync', 'strict', 'async']),
  synchronous: list(text),
  whyNoFailover: v.optional(v.string()),
  coded: v.optional(v.object({ whyNoFailover: v.optional(v.object(CODED)) })),
  awaitsPosition: v.optional(v.boolean()),
  ask: v.optional(ASK),
});

export const WATERMARK = v.object({
  dataset: v.string(),
  epoch: time,
  position: POSITION,
  writtenAt: time,
});

export const SERIES = v.object({
  count: time,
  spanMs: time,
  agoMs: time,
});

export const OUTAGES_REPORT = v.object({
  ...SERIES.entries,
  names: list(text),
  last: v.string(),
});

export const KEPT_REPORT = v.object({
  fork: v.optional(POSITION),
  missingMount: v.optional(v.string()),
});

export const COPY_CHOICE = v.object({
  id: text,
  epoch: time,
  name: text,
  action: v.picklist(['promote', 'discard']),
  by: v.string(),
});

export const ROLE_RESTRAINT = v.object({
  ...v.object({ text: v.string(), ...CODED }).entries,
  kind: v.picklist(['off', 'held', 'passive']),
  next: v.optional(v.string()),
  leftMs: v.optional(time),
});

export const SWITCHOVER_REQUEST = v.object({
  id: text,
  epoch: time,
  to: v.optional(v.string()),
  by: v.string(),
  acceptsLoss: v.optional(v.boolean()),
});

export const VERIFICATION = v.object({
  backup: v.string(),
  stamp: v.optional(v.string()),
  dataset: v.string(),
  at: time,
  tookMs: time,
});

export const BACKUP_FAILURE = v.object({
  fault: v.string(),
  message: v.string(),
});

export const BACKUP_MEMORY = v.object({
  version: v.pipe(v.number(), v.safeInteger()),
  to: v.string(),
  origin: v.string(),
  history: v.optional(v.string()),
  place: v.optional(v.string()),
  newest: v.optional(v.object({ id: v.string(), stamp: v.optional(v.string()) })),
  verified: v.optional(VERIFICATION),
  doubt: v.optional(v.object({ backup: v.string(), failure: v.optional(BACKUP_FAILURE) })),
});

export const RUNNER_REPORT = v.object({
  atRiskMs: v.optional(time),
  confirmedAgoMs: v.optional(time),
  newestAt: v.optional(time),
  activity: v.optional(v.string()),
});

export const BACKUP_JOB = v.object({
  kind: v.picklist(['now', 'new-place', 'verify', 'flush', 'trial', 'room']),
  token: v.optional(v.string()),
});

export const JOB_REQUEST = v.object({
  ...BACKUP_JOB.entries,
  id: text,
  to: text,
});

export const JOB_ANSWER = v.object({
  id: text,
  state: v.picklist(['running', 'succeeded', 'failed']),
  text: v.string(),
  fault: v.optional(v.string()),
});

export const INSTANCE_BACKUP_REPORT = v.object({
  to: v.string(),
  encrypted: v.boolean(),
  place: v.optional(v.string()),
  memory: v.optional(BACKUP_MEMORY),
  failures: list(BACKUP_FAILURE),
  runner: v.optional(RUNNER_REPORT),
  requests: list(JOB_REQUEST),
  answers: list(JOB_ANSWER),
});

export const ROLE_REPORT = v.object({
  component: text,
  name: text,
  subject: text,
  address: text,
  port: time,
  declared: list(text),
  epoch: time,
  version: time,
  revision: time,
  observation: v.optional(OBSERVATION),
  observedAgoMs: time,
  inspection: v.optional(INSPECTION),
  disk: v.optional(v.picklist(['working', 'stalled'])),
  term: v.optional(TERM_REPORT),
  watermark: v.optional(WATERMARK),
  outages: v.optional(OUTAGES_REPORT),
  isLoading: v.boolean(),
  hasRestarted: v.boolean(),
  cannotTakeOver: v.optional(v.boolean()),
  kept: v.optional(KEPT_REPORT),
  choice: v.optional(COPY_CHOICE),
  isDiscarded: v.optional(v.boolean()),
  problem: v.optional(v.string()),
  activity: v.optional(v.string()),
  whyNotPromoted: v.optional(v.string()),
  coded: v.optional(v.object({ whyNotPromoted: v.optional(v.object(CODED)), problem: v.optional(v.object(CODED)) })),
  restraint: v.optional(ROLE_RESTRAINT),
  rejectedEpoch: v.optional(time),
  promised: v.optional(ASK),
  request: v.optional(SWITCHOVER_REQUEST),
  refusal: v.optional(v.object({ id: text, text: v.string() })),
  backup: v.optional(INSTANCE_BACKUP_REPORT),
  advice: v.optional(v.object({ text: v.string(), next: v.optional(v.string()) })),
});

export const BACKUP_EVIDENCE = v.object({
  runsHere: v.boolean(),
  hasRunner: v.boolean(),
  keyspaces: v.optional(list(text)),
  atRiskMs: v.optional(time),
  confirmedAgoMs: v.optional(time),
  problem: v.optional(PROBLEM),
});

export const CERTIFICATE_EVIDENCE = v.object({
  expiresInMs: v.optional(time),
  problem: v.optional(v.object({ ...PROBLEM.entries, ...v.object({ kind: text }).entries })),
});

export const DISK_CONSUMER = v.object({
  path: v.string(),
  amount: v.optional(time),
  isGrowing: v.optional(v.boolean()),
  holder: v.optional(v.string()),
});

export const DISK_REPORT = v.object({
  name: text,
  path: text,
  mounts: list(text),
  components: list(text),
  holdsAgent: v.optional(v.boolean()),
  trouble: text,
  forMs: time,
  unit: v.picklist(['bytes', 'inodes']),
  free: time,
  total: time,
  leftMs: v.optional(time),
  consumer: v.optional(DISK_CONSUMER),
});

export const SERVED_CERTIFICATE = v.object({
  component: text,
  name: text,
  address: text,
  endsAt: time,
  leftMs: time,
  lifeMs: time,
  newerFile: v.optional(v.string()),
  unit: v.optional(text),
  isAbsent: v.optional(v.boolean()),
  isTolerated: v.optional(v.boolean()),
});

export const MEMORY_KILLS = v.object({
  component: text,
  agoMs: list(time),
  undated: v.optional(time),
  limitBytes: v.optional(time),
});

export const MACHINE_REPORT = v.object({
  disks: list(DISK_REPORT),
  certificates: list(SERVED_CERTIFICATE),
  kills: list(MEMORY_KILLS),
  isPending: v.optional(v.boolean()),
});

export const BACKEND = v.object({
  id: text,
  subject: text,
  component: text,
  host: text,
  address: text,
  state: v.picklist(['joining', 'ready', 'failing']),
});

export const FILE_REPORT = v.object({
  component: text,
  file: v.string(),
  routes: v.boolean(),
  loaded: list(text),
  reachable: list(text),
  failure: v.optional(v.string()),
});

export const UPSTREAMS_REPORT = v.object({
  backends: list(BACKEND),
  files: list(FILE_REPORT),
});

export const HOLD_REPORT = v.object({
  host: text,
  ask: v.optional(ASK),
  promised: list(ASK),
});

export const DROPOUTS = v.object({
  ...SERIES.entries,
  host: text,
});

export const ALARM = v.object({
  incident: text,
  subject: text,
  alertCode: v.optional(text),
  conditions: list(text),
  isOutage: v.boolean(),
  stage: v.picklist(['proposed', 'sending', 'sent']),
  audiences: v.optional(list(v.object({ severity: v.picklist(['critical', 'warning']), components: list(text) }))),
  of: v.optional(text),
});

export const HOST_REPORT = schemaOf<HostReport>()({
  changes: v.optional(list(CHANGE_REPORT)),
  complaints: v.optional(list(COMPLAINT)),
  schedules: v.optional(list(SCHEDULE_REPORT)),
  fallBacks: v.optional(list(FALL_BACK_REPORT)),
  agent: v.optional(AGENT_REPORT),
  declaration: v.optional(DECLARATION_REPORT),
  subjects: list(SUBJECT_REPORT),
  store: v.optional(STORE_REPORT),
  shards: v.optional(SHARDS_REPORT),
  replicas: v.optional(list(ROLE_REPORT)),
  backup: v.optional(BACKUP_EVIDENCE),
  certificates: v.optional(CERTIFICATE_EVIDENCE),
  machine: v.optional(MACHINE_REPORT),
  maintenanceMs: v.optional(time),
  isStopping: v.optional(v.boolean()),
  upstreams: v.optional(UPSTREAMS_REPORT),
  hold: v.optional(HOLD_REPORT),
  dropouts: v.optional(list(DROPOUTS)),
  canPage: v.boolean(),
  alarms: list(ALARM),
});

export const MEMBER_EVIDENCE = schemaOf<MemberEvidence>()({
  name: v.string(),
  votes: v.boolean(),
  status: v.picklist(['follows-leader', 'no-leader', 'unreachable']),
  leader: v.optional(v.string()),
  alarm: v.optional(v.string()),
  reason: v.optional(v.string()),
  forked: v.optional(v.string()),
  keptFork: v.optional(v.string()),
});

export const UPSTREAMS_MEMORY = schemaOf<UpstreamsMemory>()({
  own: list(v.object({ backend: BACKEND, process: v.optional(v.object({ pid: v.number(), startTime: v.number() })) })),
  remote: list(v.tuple([text, list(BACKEND)])),
});

export const SIGNS = v.object({
  state: v.picklist(['passing', 'slow', 'failing']),
  ownCause: v.optional(text),
  clues: list(text),
  serves: v.optional(text),
  errorProtocol: v.optional(text),
  isWaiting: v.boolean(),
  isPartial: v.optional(v.boolean()),
  troubleMs: v.optional(time),
  errorMs: v.optional(time),
  causeSeenMs: v.optional(time),
  isProxy: v.optional(v.boolean()),
  listensAt: v.optional(list(text)),
  upMs: v.optional(time),
  changedMs: v.optional(time),
  clockOffsetMs: v.optional(time),
  isLoopbackOnly: v.optional(v.boolean()),
  clients: v.optional(time),
  sessions: v.optional(v.object({ blocked: list(time), blocking: list(time), all: list(time) })),
  settings: v.optional(v.record(v.string(), v.string())),
});

export const CALL_SIGNS = v.object({
  sign: v.optional(text),
  namedMs: v.optional(time),
  isKnown: v.boolean(),
  wasAway: v.optional(v.boolean()),
  isDroppedHere: v.optional(v.boolean()),
  connections: time,
  usualConnections: time,
  ports: list(time),
});

export const LEAD = v.object({
  ...CALL_SIGNS.entries,
  subject: text,
  address: v.optional(text),
});

export const RECENT_CHANGE = v.object({
  kind: text,
  what: list(v.string()),
  from: time,
  until: v.optional(time),
  writtenAt: v.optional(time),
  revision: v.optional(time),
  rollback: v.optional(text),
  isRollingOut: v.optional(v.boolean()),
  isProven: v.optional(v.boolean()),
});

export const TIMELINE = v.object({
  now: time,
  changes: list(RECENT_CHANGE),
  wellUntil: v.optional(time),
  probeEveryMs: v.optional(time),
  failedAt: v.optional(time),
  goodStarts: v.optional(list(time)),
});

export const TESTIMONY = schemaOf<Testimony>()({
  signs: SIGNS,
  cause: v.optional(ROOT_CAUSE),
  facts: v.optional(list(BASE_FACT)),
  leads: list(LEAD),
  timeline: v.optional(TIMELINE),
  suspectsOutside: v.optional(v.boolean()),
  callsOutside: v.optional(v.boolean()),
  takesTrial: v.optional(v.boolean()),
  absence: v.optional(v.object({ text: v.string(), ...CODED })),
});
