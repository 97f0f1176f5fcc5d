// Answers a wanted change with its plan, and begins it on request: find the target, let the hosts preview it, and run the checks.
import { hash } from 'node:crypto';
import { say } from '@reknit/base/codes';
import { AgentError, detailOf } from '../agent-error.js';
import { agentConfigPath } from '../desired/config-file.js';
import { readHistory } from '../desired/history.js';
import { checkPlan, whyUnchangedFails } from './checks.js';
import {
  type ChangePlan,
  type Finding,
  isRefusal,
  type PlanRefusal,
  type PlanRequest,
  refusal,
  type Target,
} from './contract.js';
import { refusalsOfPlaces } from './places.js';
import { plannedReleases } from './releases.js';
import { targetOfRollback } from './rollback.js';
import { targetOfScale } from './scale.js';
import { changedSettings } from './settings.js';
import { askHosts, componentsIn, type HostsAnswer, type OwnAgent, type Scope } from './shares.js';

const NO_CHANGE = { changes: [], settings: [], releases: [], warnings: [], hosts: [], behind: [], fingerprint: '' };

/** With `begin` the plan has its rollout, unless it is refused or has nothing to do. */
export async function planChange(agent: OwnAgent, request: PlanRequest, aim: 'show' | 'begin'): Promise<ChangePlan> {
  const scope = { ...agent, isFleet: request.fleet === true };
  let plan: ChangePlan = { ...NO_CHANGE, revision: agent.config.revision ?? 1, refusals: [] };
  try {
    const present = await askHosts(scope, { kind: 'read' });
    const target = targetOf(scope, request, present);
    if (isRefusal(target)) return { ...plan, refusals: [target] };
    const refusals = await refusalsOfPlaces(scope, request.change, target.declared ?? componentsIn(target.shares));
    if (refusals.length > 0) return { ...plan, refusals };
    const order = orderFor(request, target, present);
    const preview = await askHosts(scope, { ...order, dryRun: true });
    plan = describePlan(scope, request, { present, target, preview });
    if ((request.fingerprint ?? plan.fingerprint) !== plan.fingerprint)
      return { ...plan, refusals: [refusal('impossible', say('change.plan-outdated'))] };
    if (aim === 'begin' && plan.refusals.some(({ kind }) => kind !== 'not-now')) return plan;
    // Only the hosts know whether a hindrance still holds, and whether this change is under way already.
    const answer = aim === 'begin' ? await askHosts(scope, { ...order, dryRun: false }) : preview;
    const { revision, changes, hosts, behind, rollout } = answer;
    if (changes.length === 0 && rollout === undefined)
      return { ...plan, changes, refusals: [...plan.refusals, ...(await whyUnchangedFails(scope, request.change, answer))] };
    return aim === 'begin' ? { ...plan, revision, changes, hosts, behind, rollout, refusals: [] } : plan;
  } catch (error) {
    const isRefused = error instanceof AgentError ? error.code === 'refused' : Object(error).name === 'RequestRefused';
    if (!isRefused) throw error;
    return { ...plan, refusals: [refusal('impossible', detailOf(error))] };
  }
}

function targetOf(scope: Scope, { change }: PlanRequest, present: HostsAnswer): Target | PlanRefusal {
  if (change.kind === 'scale') return targetOfScale(scope, change, present);
  if (change.kind === 'rollback') return targetOfRollback(scope, change.revision, present);
  return { shares: change.shares, ...(change.kind === 'apply' && { declared: change.declared }) };
}

/** A file stands for itself, unless its plan was confirmed. Any other target is derived from a revision, which must still be in force. */
function orderFor(
  { change, by, confirm, fingerprint }: PlanRequest,
  { shares, declared, earlier }: Target,
  present: HostsAnswer,
) {
  const readsLinks = change.kind === 'apply';
  const basedOn = change.kind === 'configure' ? change.basedOn : present.revision;
  const author = earlier === undefined ? undefined : say('revision.rollback', { by, revision: earlier });
  return {
    ...({ kind: 'apply', scope: declared === undefined ? 'instances' : 'everything' } as const),
    ...{ shares, readsLinks, confirm, by: author?.text ?? by, code: author?.code },
    ...(!(readsLinks && fingerprint === undefined) && { basedOn }),
  };
}

function describePlan(
  scope: Scope,
  request: PlanRequest,
  { present, target, preview }: { readonly present: HostsAnswer; readonly target: Target; readonly preview: HostsAnswer },
): ChangePlan {
  const { revision, changes, hosts, behind, preview: { steps, hindrance } = {} } = preview;
  const history = readHistory(agentConfigPath(scope.config.dataDir));
  const releases = plannedReleases(scope, preview);
  const settings = changedSettings(present.shares, preview.shares);
  const findings: readonly Finding[] = [
    ...checkPlan({ ...preview, scope, request, present, target, history, releases, settings }),
    ...(target.findings ?? []),
    ...(hindrance === undefined ? [] : [refusal('not-now', say('command.change-refused', { reason: hindrance }))]),
  ];
  const warnings = changes.length === 0 ? [] : findings.filter((each) => !isRefusal(each));
  // The revisions stand for the declarations, whose secrets must not be guessable from the fingerprint. A warning may quote a figure that moves.
  const basis = [
    scope.isFleet,
    target.earlier,
    hosts.map((each) => [each.host, each.revision]),
    warnings.map(({ code }) => code),
  ];
  const fingerprint = hash('sha256', JSON.stringify([basis, changes, settings, releases, steps])).slice(0, 16);
  const refusals = findings.filter(isRefusal);
  const returnsTo = target.earlier;
  return { revision, returnsTo, changes, settings, releases, steps, warnings, refusals, hosts, behind, fingerprint };
}
