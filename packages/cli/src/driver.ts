// The entry point `reknit/driver`: the interface of a component kind, and its conformance suite.
export {
  type ComponentKind,
  defineKind,
  type FieldSchema,
  type KindAction,
  type KindCall,
  type KindCause,
  type KindContext,
  type KindInstance,
  type KindResult,
  type ProcessFields,
} from '@reknit/kinds/kind';

export interface KindConformanceOptions {
  /** The path of a reknit.yaml that is meant for tests. The checks kill its program and run every repair action on its data. */
  readonly file: string;
  /** The name of the component whose first instance is run. */
  readonly component: string;
}

/**
 * Defines the checks that every kind must pass. They must run one at a time.
 * @param test the function of node:test or vitest that takes a name and a body
 */
export async function kindConformance(
  { file, component }: KindConformanceOptions,
  test: (name: string, body: () => Promise<void>) => unknown,
): Promise<void> {
  // Every module of a kind imports this file, so the suite is loaded only here.
  const { readSettingsFile } = await import('@reknit/operations/cluster');
  const { componentConformance } = await import('@reknit/programs/conformance');
  const { createNodeRuntime } = await import('@reknit/runtime/node');
  const { components } = await readSettingsFile(file);
  const declared = components.find(({ name }) => name === component);
  if (declared === undefined) throw new Error(`${file} has no component "${component}"`);
  componentConformance(declared, createNodeRuntime({ log: { log: () => undefined } }), test);
}
