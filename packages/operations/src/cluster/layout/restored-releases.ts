// After a rollback or a failed deploy a component runs from the old target of its link, while its file still names the link.
import { existsSync, realpathSync } from 'node:fs';
import { attempt } from '@reknit/base';
import { agentConfigPath, type Release, readReleases, releasesOf } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { withReleases } from '@reknit/programs';

type Components = readonly ProcessComponent[];

const isPinned = ({ cwd, release }: ProcessComponent): boolean => cwd === release;

const isWithdrawn = (known: readonly Release[], component: string, path: string | undefined): boolean =>
  known.some((each) => each.component === component && each.path === path && each.withdrawn !== undefined);

/** A start follows each link, unless that leads to a withdrawn release and the one that ran last is still there. */
export function withStartReleases(dataDir: string, declared: Components, last: Components): Components {
  const known = readReleases(agentConfigPath(dataDir));
  return withReleases(declared).map((each, at) => {
    if (isPinned(declared[at]!)) return declared[at]!;
    const release = last.find(({ name }) => name === each.name)?.release;
    const isKept = release !== undefined && isWithdrawn(known, each.name, each.release) && existsSync(release);
    return isKept ? { ...each, cwd: release, release } : each;
  });
}

export function notesOfKeptReleases(dataDir: string, configured: Components): readonly string[] {
  const known = readReleases(agentConfigPath(dataDir));
  return releasesOf(configured.filter(isPinned), known).flatMap(({ component, name, link }) => {
    const target = link && attempt(() => realpathSync(link));
    if (!isWithdrawn(known, component, target)) return [];
    return `${component} keeps release ${name}, because ${link} leads to the withdrawn ${target}; only  reknit apply  returns to that`;
  });
}

/** Returns the configured components with their links in place of the restored targets, to compare them with a file. */
export function withDeclaredLinks(dataDir: string, configured: Components, declared: Components): Components {
  const known = readReleases(agentConfigPath(dataDir));
  return configured.map((each) => {
    const { cwd } = declared.find(({ name }) => name === each.name) ?? each;
    return isPinned(each) && known.some(({ component, link }) => component === each.name && link === cwd)
      ? { ...each, cwd }
      : each;
  });
}
