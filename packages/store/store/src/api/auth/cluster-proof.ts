// Decides what the proof of the cluster's secret opens while authentication is on. No user is involved, so neither a lost quorum nor a
// forgotten password locks the agents out. A secret that was derived from the cluster token opens only the routes that report state.
import { challengeText, currentSecret, isDerivedSecret, PROOF_HEADER } from '@reknit/base';
import type { MessageCode } from '@reknit/base/codes';
import { type CallContext, type Failure, type HttpHead, Status } from '@reknit/grpc';
import { agentsIn } from '../../cluster/agents.js';
import { EtcdErrors } from '../../errors.js';
import type { Group } from '../../group/group.js';
import { type ApiMember, KEYSPACE_METADATA } from '../context.js';
import { mayHaveMissedEnabling } from './missed-enabling.js';
import { ProofChecker, type ProofVerdict } from './proof-checker.js';

const DERIVED_CURE = 'give the members a real one with --secret-file; see  reknit secret rotate --help';

const REFUSALS = {
  absent:
    'reknit: while authentication is enabled, this needs the proof of the cluster secret, whatever the user; use the reknit command',
  private:
    "reknit: this is the private store of a deployment, so it needs the proof of the cluster secret; use the reknit command as the agent's user, or add  cluster:  to reknit.yaml to open it",
  systemChange:
    "reknit: the keyspace _system holds the records of the cluster, so a change needs the proof of the cluster secret; use the reknit command as the agent's user, or name the secret's file in REKNIT_SECRET_FILE (in the library, pass the option secret)",
  unsure:
    'reknit: this member cannot tell whether authentication is enabled until it has caught up with a leader, so this needs the proof of the cluster secret; use the reknit command',
  wrong: "reknit: the proof of the cluster secret does not hold; compare the secret file with the member's --secret-file",
  derived: `reknit: while authentication is enabled, a secret that was derived from the cluster token is not accepted; ${DERIVED_CURE}`,
} as const;

const NEEDS_SECRET: MessageCode = 'error.needs-secret';

const checkers = new WeakMap<ApiMember, ProofChecker>();
/** A proof is accepted only once, so the verdict is kept for the whole call, however long a stream lasts. */
const verdicts = new WeakMap<CallContext, ProofVerdict>();

function check(member: ApiMember, proof: string, target: string): ProofVerdict {
  const checker = checkers.get(member) ?? new ProofChecker(member.runtime, member.options.secret);
  checkers.set(member, checker);
  return checker.check(proof, target);
}

/** Checks the proof of a call as it arrives. Returns the failure if it has one that is not valid. */
export function admitProof(member: ApiMember, path: string, context: CallContext): Failure | undefined {
  const proof = context.metadata(PROOF_HEADER);
  if (proof === undefined || verdicts.has(context)) return undefined;
  const verdict = check(member, proof, `${context.metadata(KEYSPACE_METADATA) ?? 'default'} ${path}`);
  if (verdict.kind === 'challenged')
    return { code: Status.unauthenticated, message: challengeText(verdict.challenge), detailCode: NEEDS_SECRET };
  if (verdict.kind === 'wrong') return { code: Status.permissionDenied, message: REFUSALS.wrong, detailCode: NEEDS_SECRET };
  verdicts.set(context, verdict);
  return undefined;
}

export const isProven = (context: CallContext): boolean => verdicts.get(context)?.kind === 'proven';

/** Tells whether the call's proof spares it the wait at a member that may have missed the enabling of users. */
export function passesInDoubt({ options }: ApiMember, context: CallContext): boolean {
  // Agents with a derived secret prevent the enabling, so they must not be locked out for a doubt about it.
  const mayBeAgent = options.supervised === true || context.metadata(KEYSPACE_METADATA) === '_system';
  return isProven(context) || (mayBeAgent && verdicts.has(context));
}

export const PRIVATE: Failure = { code: Status.permissionDenied, message: REFUSALS.private, detailCode: NEEDS_SECRET };

export const SYSTEM_CHANGE: Failure = { code: Status.permissionDenied, message: REFUSALS.systemChange, detailCode: NEEDS_SECRET };

export const UNSURE: Failure = { code: Status.unavailable, message: REFUSALS.unsure, detailCode: NEEDS_SECRET };

/** Returns the reason why a call may not use `_system`, if any. */
export function systemRefusal(context: CallContext): Failure | undefined {
  if (isProven(context)) return undefined;
  if (verdicts.has(context)) return { code: Status.permissionDenied, message: REFUSALS.derived };
  return { code: Status.permissionDenied, message: REFUSALS.absent, detailCode: NEEDS_SECRET };
}

/** Returns the reason why a request may not use a control route, if any. */
export function routeRefusal(member: ApiMember, request: HttpHead, derived: 'opens' | 'refused'): string | undefined {
  const { authEnabled, options } = member;
  const isPrivate = options.isPrivate === true;
  if (!isPrivate && !authEnabled && !mayHaveMissedEnabling(member)) return undefined;
  const proof = request.headers[PROOF_HEADER];
  if (proof === undefined) return isPrivate ? REFUSALS.private : authEnabled ? REFUSALS.absent : REFUSALS.unsure;
  const verdict = check(member, proof, `${request.method} ${request.path}`);
  if (verdict.kind === 'challenged') return challengeText(verdict.challenge);
  // A mere doubt must not block the recovery of a cluster without users, whose agents may have only a derived secret.
  const derivedOpens = !isPrivate && (derived === 'opens' || !authEnabled);
  return verdict.kind === 'proven' || (verdict.kind === 'derived' && derivedOpens) ? undefined : REFUSALS[verdict.kind];
}

/** Returns the group whose read barrier would show whether a refused request needs a proof at all. An agent never waits for it. */
export function barrierBeforeRefusal(member: ApiMember, request: HttpHead): Group | undefined {
  const needsProof = member.authEnabled || member.options.isPrivate === true;
  if (needsProof || member.closed || request.headers[PROOF_HEADER] !== undefined) return undefined;
  const group = member.group('default');
  return group?.hasLeader === true && !group.caughtUpOnce ? group : undefined;
}

/** Answers with the reason why authentication must not be enabled now, if any. */
export function enableVeto(member: ApiMember, done: (refusal: Failure | undefined) => void): void {
  const system = member.group('_system');
  if (system === undefined) return done(EtcdErrors.noLeader);
  system.read({
    ready: () => {
      const reason = whyAgentsWouldBeLockedOut(member, system);
      done(reason === undefined ? undefined : { code: Status.failedPrecondition, message: `reknit: users stay off: ${reason}` });
    },
    failed: done,
  });
}

function whyAgentsWouldBeLockedOut({ options }: ApiMember, system: Group): string | undefined {
  const agents = agentsIn(system);
  // An agent that is restarting, or keeps its records in another etcd, has no record here.
  const isHealed = agents.length > 0 || options.supervised === true;
  return isHealed && isDerivedSecret(currentSecret(options.secret))
    ? `the agents would be locked out, because the cluster secret was derived from the cluster token; ${DERIVED_CURE}`
    : undefined;
}
