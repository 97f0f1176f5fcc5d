// The data of a forked member stay a problem of their host until a person has deleted them.
import { say } from '@reknit/base/codes';
import type { Problem } from '@reknit/health';
import type { Disk } from '@reknit/runtime';
import { keptForks } from '@reknit/store';
import type { AgentConfig } from '../agent-config.js';

export const keptForkProblems = (disk: Disk, members: AgentConfig['nodes']): readonly Problem[] =>
  members.flatMap(({ name, dataDir }) =>
    keptForks(disk, dataDir).map((path) => ({
      ...say('agent.kept-fork', { member: name, path }),
      next: `cat ${path}/forked.json`,
    })),
  );
