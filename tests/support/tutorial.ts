// Types the commands of docs/tutorial.md as a user who is not root, and compares what they print with the page.
import { execFile } from 'node:child_process';
import { chownSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { freePorts } from './ports.js';

const NOBODY = 65_534;
const STEP = /^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```$)?/gms;
/** A reader takes some seconds before typing these, so the test repeats them until the agent has done its work. */
const ONLY_READS = /^(?:(?:curl -s \S+|npx reknit (?:status|why|logs|incidents).*)\n)+$/;

/** `…` stands for any text, and columns may have any width. */
const patternOf = (shown: string): RegExp =>
  new RegExp(
    shown
      .trim()
      .replace(/[.*+?^${}()|[\]\\]/g, '\\$&')
      .replace(/\s+/g, '\\s+')
      .replaceAll('…', '.*?'),
    's',
  );

/** @param project has the package installed, which replaces the page's first step. Every user must be able to read it. */
export async function followTutorial(project: string): Promise<void> {
  const ports = await freePorts(3);
  const page = readFileSync(join(project, 'node_modules/reknit/docs/tutorial.md'), 'utf8');
  const [install, ...steps] = page.replace(/\b800([012])\b/g, (_, at) => `${ports[at]}`).matchAll(STEP);
  expect(install?.[1]).toContain('npm install');

  const cwd = join(project, 'shop');
  const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : undefined;
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'package.json'), '{}');
  symlinkSync('../node_modules', join(cwd, 'node_modules'));
  if (user !== undefined) chownSync(cwd, user.uid, user.gid);
  const env = { PATH: process.env.PATH, HOME: cwd, npm_config_update_notifier: 'false', npm_config_offline: 'true' };
  const type = (script: string): Promise<{ code: number | null; output: string }> =>
    new Promise((resolve) => {
      const child = execFile('bash', ['-ec', `exec 2>&1\n${script}`], { cwd, env, ...user }, (_error, output) =>
        resolve({ code: child.exitCode, output }),
      );
    });

  expect((await type('id -u')).output).toMatch(/^[1-9]/);
  try {
    for (const [, script = '', shown = ''] of steps) {
      const expected = { code: script.includes('# exits with 1') ? 1 : 0, output: expect.stringMatching(patternOf(shown)) };
      if (ONLY_READS.test(script)) await expect.poll(() => type(script), { interval: 1000, message: script }).toEqual(expected);
      else expect(await type(script), script).toEqual(expected);
    }
  } finally {
    await type('npx reknit down');
  }
}
