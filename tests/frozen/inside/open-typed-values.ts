// Starts this version on a deployment with values that it would refuse in a new one, and then applies the cures that it names.
import { readFileSync, writeFileSync } from 'node:fs';
import { Deployment, eventually, execute, PORTS } from './deployment.ts';

export interface TypedFindings {
  /** The fields that `apply` warns of, before and after their cure. */
  readonly warned: readonly (readonly string[])[];
  readonly kept: readonly string[];
  /** What the private store answers without the secret. */
  readonly answerToStranger: string;
}

const deployment = new Deployment(process.argv[2]!, process.argv[3]!);

const read = (): Promise<string> => eventually(() => execute('redis-cli', '-e', '-p', `${PORTS.cache}`, 'get', 'kept'));

async function apply(): Promise<readonly string[]> {
  const { code, output, errors } = await deployment.start('data', 'apply', '-f', 'reknit.yaml').ended();
  if (code !== 0) throw new Error(output + errors);
  return [...(output + errors).matchAll(/warning: (?:\S+ +)?components\.cache\.(\S+)/g)].map(([, field]) => field!);
}

function cure(): void {
  const [head] = readFileSync('reknit.yaml', 'utf8').split('data: ');
  const fields = ['data: ./~/cache', 'backup: ./ann@nas.invalid:/cache', 'user: root', 'env: { REDIS_PASSWORD: "" }'];
  writeFileSync('reknit.yaml', head + fields.join('\n    '));
}

await deployment.report(async (): Promise<TypedFindings> => {
  await deployment.up();
  const [kept, warned] = [await read(), await apply()];
  const { members } = await deployment.json<{ members: { endpoint: string }[] }>('data', 'status');
  const answer = await fetch(`${members[0]!.endpoint}/v3/cluster/member/list`, { method: 'POST', body: '{}' });
  const answerToStranger = await answer.text();
  cure();
  return { warned: [warned, await apply()], kept: [kept, await read()], answerToStranger };
});
