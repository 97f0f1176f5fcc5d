// The interface of a component kind, which `driver:` in reknit.yaml names. A kind says how its own fields become a process.
// Reknit starts, adopts, logs and rolls out that process like any other, and calls the kind to probe, verify and repair it.
import type { Millis } from '@reknit/base';

/** The schema of one field, written with any library that implements https://standardschema.dev, such as valibot or zod. */
export interface FieldSchema<Output = unknown> {
  readonly '~standard': {
    /** It must answer synchronously, and its output must be JSON. An absent field is `undefined`. */
    readonly validate: (value: unknown) => FieldResult<Output> | Promise<FieldResult<Output>>;
  };
}

type FieldResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly { readonly message: string; readonly path?: readonly FieldKey[] | undefined }[] };

type FieldKey = PropertyKey | { readonly key: PropertyKey };

/** Fields of `driver: process`, written as in reknit.yaml. */
export interface ProcessFields {
  readonly command?: string | readonly string[];
  readonly [field: string]: unknown;
}

export interface KindContext {
  /** The name of the component. */
  readonly name: string;
  /** The absolute path of the directory that holds reknit.yaml. */
  readonly directory: string;
}

/** The variable in `env` that holds the address on which an instance of a database listens. */
export const ADDRESS_VARIABLE = 'REKNIT_ADDRESS';

/** The instance that a call is about. */
export interface KindInstance<Settings = unknown> {
  /** Its name, such as `db-1`. */
  readonly subject: string;
  /** The kind's own fields, with `${port}` and the other variables filled in. */
  readonly settings: Settings;
  readonly port: number | undefined;
  readonly cwd: string;
  /** The variables of `env:`, and `PORT`. */
  readonly env: Readonly<Record<string, string>>;
  /** The call must return as soon as this is aborted. */
  readonly signal: AbortSignal;
}

export interface KindResult {
  readonly ok: boolean;
  /** One line for people. */
  readonly detail?: string;
  /** Why the probe fails, if the kind knows. It is shown as the root cause. */
  readonly cause?: KindCause;
}

export interface KindCause {
  /** A short name in kebab case, such as `license-expired`. */
  readonly name: string;
  readonly summary: string;
  readonly nextStep: string;
  /** The default is `likely`. A `confirmed` cause outside the process holds restarts back. */
  readonly confidence?: 'confirmed' | 'likely';
  /** The default is `process`, which means that a restart cures it. */
  readonly location?: 'process' | 'deployment' | 'host' | 'dependency';
  readonly evidence?: readonly string[];
}

/**
 * The instance has failed if the call returns `ok: false`, or throws because its connection failed or `signal` was aborted.
 * A probe that throws anything else or does not return is logged and skipped. Calls may overlap.
 */
export type KindCall<Settings> = (instance: KindInstance<Settings>) => KindResult | Promise<KindResult>;

export const KIND_ACTIONS = ['throttle', 'compact', 'rebuild'] as const;
export type KindAction = (typeof KIND_ACTIONS)[number];

export interface ComponentKind<Settings = Record<string, unknown>> {
  /** The fields that it adds to those of `driver: process`. */
  readonly fields: { readonly [Name in keyof Settings]: FieldSchema<Settings[Name]> };
  /** Returns the process that runs it. A field that reknit.yaml sets itself replaces the one returned here. */
  process(settings: Settings, context: KindContext): ProcessFields;
  /** Decides whether an instance is ready, and then whether it stays healthy. */
  readonly probe?: KindCall<Settings>;
  /** By default the probe runs every second, has a timeout of 5 s, and fails after 3 bad answers in a row. */
  readonly probeTiming?: { readonly everyMs?: Millis; readonly timeoutMs?: Millis; readonly failures?: number };
  /** A deeper check that an instance must pass after a repair and during a rollout. */
  readonly verify?: KindCall<Settings>;
  /** Repair actions for `recover.ladder`. Each must be idempotent. The instance is stopped before `rebuild`. */
  readonly actions?: { readonly [Action in KindAction]?: KindCall<Settings> };
}

/** Returns its argument. It lets TypeScript infer the type of `settings` from `fields`. */
export const defineKind = <Settings>(kind: ComponentKind<Settings>): ComponentKind<Settings> => kind;
