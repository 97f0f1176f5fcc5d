// Compose and shells expand `${NAME}` in an env file. A program that got it as it stands would use it as a password or an address.
import { attempt } from '@reknit/base';
import { subjectsOf } from '@reknit/config';
import { asRunnable, type DeclarationRule } from '@reknit/kinds';
import { hasReference, instantiate, readEnvFile } from '@reknit/launch';

export const hasUnexpandedVariables: DeclarationRule = (component, { isHere }) => {
  if (!isHere || component.envFiles === undefined || component.expandEnv !== undefined) return undefined;
  const paths = subjectsOf(asRunnable(component)).flatMap(
    (_, at) => instantiate(component, { instance: at + 1, port: component.ports[at] }).envFiles ?? [],
  );
  for (const path of new Set(paths)) {
    const names = namesWithReferences(path).join(', ');
    const cure = 'write  expandEnv: true  to expand it, or  expandEnv: false  to keep it';
    if (names !== '')
      return { field: 'expandEnv', text: `is not set, and ${path} has \${…} in ${names}, which is passed on as it is: ${cure}` };
  }
  return undefined;
};

function namesWithReferences(path: string): readonly string[] {
  const marked = attempt(() => readEnvFile(path, (assignment) => `${hasReference(assignment)}`)) ?? {};
  return Object.keys(marked).filter((name) => marked[name] === 'true');
}
