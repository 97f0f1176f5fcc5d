// The lines that name releases. Components with the same release share a line.
import type { AgentStatus, PlannedRelease } from '@reknit/host/agent';
import type { DeployedRelease } from '@reknit/model';
import { dateTime } from '@reknit/operations/common';

function linesOf<Each extends { readonly component: string }>(all: readonly Each[], describe: (each: Each) => string): string[] {
  const componentsWith = (text: string): string[] => all.filter((each) => describe(each) === text).map((each) => each.component);
  return [...new Set(all.map(describe))].map((text) => `  release  ${componentsWith(text).join(', ')}: ${text}`);
}

export const describeRelease = ({ name, by, at, revision }: DeployedRelease): string =>
  `${name}, deployed by ${by} on ${dateTime(at).slice(0, -':00.000'.length)} (revision ${revision})`;

export const releaseLines = (releases: AgentStatus['releases']): readonly string[] =>
  linesOf(
    releases ?? [],
    ({ leadsTo, leadsToWithdrawn, restartFollowsLink, link, insteadOf, ...release }) =>
      `${describeRelease(release)}${insteadOf === undefined ? '' : `; it runs instead of ${insteadOf}, which has failed`}${leadsTo === undefined ? '' : `; ${link} now leads to ${leadsToWithdrawn ? `the withdrawn ${leadsTo}, to which only apply returns` : `${leadsTo}, which the next apply deploys`}`}${restartFollowsLink ? '; an instance that restarts meanwhile runs it already' : ''}`,
  );

export const plannedReleaseLines = (releases: readonly PlannedRelease[]): readonly string[] =>
  linesOf(releases, ({ name, path, from }) => {
    if (from === undefined) return name;
    return from.path === path
      ? `${name} stays, deployed by ${from.by}`
      : `${name} replaces ${from.name}, which ${from.by} deployed`;
  });
