// Generated from the types of the reports by scripts/report-schemas.mjs. Change the type, and run  npm run docs
import * as v from 'valibot';
import { CODED, described, list } from '../agent/commands/fields.js';

export const CAUSE_EVIDENCE = v.object({
  ...v.object(CODED).entries,
  source: described(v.string(), "log, probe, system, history, database, driver; a later version may add others"),
  text: v.string(),
});

export const CHAIN_LINK = v.object({
  ...v.object(CODED).entries,
  subject: v.string(),
  component: v.string(),
  host: v.string(),
  text: v.string(),
  confidence: described(described(v.string(), "confirmed, likely; a later version may add others"), "That of this instance's own finding."),
});

export const BLAMED_CHANGE = v.object({
  kind: described(described(v.string(), "deploy, edit, job; a later version may add others"), "`deploy`: a new declaration or release. `edit`: a file was written. `job`: a job has run."),
  component: described(v.string(), "The component that was changed, or the job."),
});

export const ROOT_CAUSE = v.object({
  ...v.object(CODED).entries,
  name: described(v.string(), "A name of the catalogue, such as `disk-full`, or one of a custom driver."),
  summary: described(v.string(), "It completes \"web is down: \", as in \"the disk of /srv/files is full\"."),
  confidence: described(described(v.string(), "confirmed, likely; a later version may add others"), "`confirmed`: the state of the system agrees. `likely`: the program says so, and nothing refutes it."),
  location: described(v.string(), "process, deployment, host, dependency; a later version may add others"),
  blamed: v.optional(described(v.object({ kind: described(v.string(), "component, address, process; a later version may add others"), name: v.string() }), "Who is at fault, if not the subject: a declared component, the address of another service, or a foreign process.")),
  sharedKey: v.optional(described(v.string(), "It is the same in all causes that lie in one disk, or in the refusals of one service. They share a page.")),
  restartCures: described(v.boolean(), "Whether a restart of the subject is known to remove the cause, at least for a while."),
  evidence: list(CAUSE_EVIDENCE),
  nextStep: described(v.string(), "What a person should do, in the imperative."),
  coded: v.optional(v.object({ nextStep: v.optional(v.object(CODED)) })),
  chain: v.optional(described(list(CHAIN_LINK), "The instances from the symptom to the root, if the failure was followed into another one.")),
  change: v.optional(described(BLAMED_CHANGE, "The recent change that has probably brought the failure about.")),
});

export const SUBJECT_NOTICE = v.object({
  ...v.object(CODED).entries,
  subject: v.string(),
  kind: described(v.string(), "memory-growth, descriptor-growth, error-surge, output-stalled, regression, unreachable; a later version may add others"),
  since: v.number(),
  isWeak: v.optional(described(v.literal(true), "No limit is in sight and no work waits, so a healthy program may look the same. `status` leaves it out of its text.")),
  summary: described(v.string(), "It completes \"web-1: \"."),
  evidence: list(CAUSE_EVIDENCE),
  nextStep: v.string(),
  coded: v.optional(v.object({ nextStep: v.optional(v.object(CODED)) })),
  change: v.optional(described(v.object({ revision: v.number(), component: v.string(), host: v.optional(v.string()) }), "The change after which a regression has begun. A revision of the fleet has no host.")),
});

export const HISTORY_SAMPLE = v.object({
  at: v.number(),
  memoryBytes: v.optional(v.number()),
  descriptors: v.optional(v.number()),
  cpuPercent: v.optional(described(v.number(), "100 is one busy processor.")),
  probeMs: v.optional(v.number()),
  errorsPerMinute: v.optional(v.number()),
});

export const BASE_FACT = v.object({
  ...v.object(CODED).entries,
  kind: described(v.string(), "error, output, difference, change, probe, waiting, unchecked; a later version may add others"),
  subject: described(v.string(), "The instance at which it was seen."),
  at: described(v.number(), "When it was last seen, or when the change was made."),
  text: described(v.string(), "Reknit's own words, such as how often an error has come."),
  quote: v.optional(described(list(v.string()), "What the program has written, without secrets: the lines of an error with its message first, or the body of a failed probe.")),
  frames: v.optional(described(list(v.string()), "The frames of an error, the innermost first. Of those in libraries only the innermost is kept.")),
  requests: v.optional(described(list(v.string()), "The paths of the requests during which an error has come, the most frequent first. Clients have chosen them.")),
  isCalm: v.optional(described(v.literal(true), "A line of the log is old, a probe passes in its usual time, or a healthy service may differ as much. Such a fact is told last.")),
  isElsewhere: v.optional(described(v.literal(true), "It was seen at another instance than the failing one, such as the root of its chain.")),
  isBlamed: v.optional(described(v.boolean(), "Whether a program has been worse since this change. It is absent while none is worse.")),
});
