import { expect, test } from 'vitest';
import { HealingCluster } from '../../../src/healing/healing-cluster.js';

test.each([1, 3])(
  '%i of 3 members cannot start on a full disk: the page says what to free, and room brings them back',
  async (count) => {
    const cluster = new HealingCluster({ seed: 1, agents: 'one', faults: [] });
    const agent = cluster.agents[0]!;
    agent.start();
    expect(await cluster.until(30_000, () => cluster.isWell)).toBe(true);
    await cluster.advance(2000);
    const victims = cluster.supervisedMembers.slice(0, count);
    for (const victim of victims) {
      victim.exitsWith = 1;
      victim.member.kill();
      victim.member.machine.disk.capacityBytes = 0;
    }
    const halted = () => agent.engine!.status().subjects.filter(({ state }) => state === 'halted');
    expect(await cluster.until(60_000, () => halted().length === count)).toBe(true);
    for (const { subject, reason, next } of halted()) {
      expect(next).toBe('df -h');
      expect(reason).toContain(`disk full: 0 bytes are free on the disk of /${subject}/data; free 8 MiB`);
      const incident = [...cluster.incidents.values()].findLast((each) => each.subject === subject)!;
      expect(incident.diagnosis?.verdict).toBe('disk-full');
      expect(incident.runs.map(({ action }) => action)).not.toContain('compact');
    }
    for (const victim of victims) {
      victim.exitsWith = undefined;
      victim.member.machine.disk.capacityBytes = Number.POSITIVE_INFINITY;
    }
    expect(await cluster.until(120_000, () => cluster.isWell)).toBe(true);
    expect(cluster.violations).toEqual([]);
  },
);
