// A component's detectors as plain data, for one instance, with every variable and default filled in. The detectors need
// to know nothing else about the component.
//
// A probe is declared separately from its timing, so that the same probe serves to detect and to verify.
import type { Millis } from '@reknit/base';

/** How the certificate behind an `https:` URL is checked. */
export interface TlsSpec {
  /** Accepts any certificate. By default that holds only on the loopback, and only if nothing else is set here. */
  readonly insecure?: boolean;
  /** The absolute path of a PEM file with the certificates to trust, in place of the usual ones. */
  readonly ca?: string;
  /** This name is sent to the server and expected in its certificate, in place of the URL's host. */
  readonly serverName?: string;
}

/** How a probe logs in to a database, and what it expects there. */
export interface Login {
  readonly server: 'postgres' | 'mysql' | 'mariadb' | 'redis';
  /** `host:port`, or the path of a socket. */
  readonly address: string;
  readonly user: string;
  /** The variable of the agent or the file that holds it. */
  readonly password?: { readonly env: string } | { readonly file: string };
  readonly database?: string;
  readonly tls?: TlsSpec;
  /** Without it a server that is set up as a replica must replicate, and any other must take writes. */
  readonly role?: 'primary' | 'replica' | 'read-only';
  readonly replicas?: number;
  readonly maxLagMs?: Millis;
}

/**
 * One check of a subject, which gives one answer. A `login` takes the place of its kind, which is then `tcp`, or `command` for a
 * socket. An agent that knows no logins goes by the kind, and so does not take a sound database for down.
 */
export type ProbeSpec = PlainProbe & { readonly login?: Login };

type PlainProbe =
  | {
      readonly kind: 'http';
      /** The name of the signal, by default `method url`. */
      readonly name: string;
      /** An `http:` or `https:` URL. */
      readonly url: string;
      readonly method: 'GET' | 'HEAD' | 'POST';
      readonly headers: Readonly<Record<string, string>>;
      /** The good statuses as inclusive ranges, by default 200 to 399. */
      readonly expectStatus: readonly { readonly from: number; readonly to: number }[];
      /** A regular expression that the body's first 64 KiB must match. Without it any body passes. */
      readonly expectBody?: string;
      readonly tls?: TlsSpec;
    }
  /** It passes if a connection is accepted. The address is `host:port`. */
  | { readonly kind: 'tcp'; readonly name: string; readonly address: string }
  | {
      /** It calls grpc.health.v1.Health/Check over HTTP/2 without TLS. */
      readonly kind: 'grpc';
      readonly name: string;
      /** The address as `host:port`. */
      readonly address: string;
      /** An empty name asks about the server as a whole. */
      readonly service: string;
    }
  | {
      /** It passes if the command exits with 0. The command runs without a shell, and OCF exit codes have no special meaning. */
      readonly kind: 'command';
      readonly name: string;
      readonly command: string;
      readonly args: readonly string[];
      readonly cwd?: string;
      readonly env: Readonly<Record<string, string>>;
      /** Where the variables of its program come from. It gets those that it would otherwise lack. */
      readonly program?: {
        readonly env: Readonly<Record<string, string>>;
        readonly envFiles?: readonly string[];
        readonly expandEnv?: boolean;
      };
      /** The user and group as names or numbers. The default is the agent's. */
      readonly runAs?: {
        readonly user?: string | undefined;
        readonly group?: string | undefined;
        readonly programDigest?: string | undefined;
      };
    }
  | {
      /** It calls a function of the component's kind. */
      readonly kind: 'driver';
      readonly name: string;
      /** `probe`, `verify` or the name of an action. */
      readonly call: string;
      /** This is filled in for each instance. */
      readonly target?: DriverTarget;
    };

/** What a kind is told about an instance. */
export interface DriverTarget {
  /** The name of a built-in kind, or the absolute path of a module. */
  readonly driver: string;
  readonly subject: string;
  readonly settings: Readonly<Record<string, unknown>>;
  readonly port?: number | undefined;
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
}

/** How much of a window of time must have failed. */
export interface FailureShare {
  /** The share is above 0 and at most 1. */
  readonly share: number;
  readonly overMs: Millis;
}

/** How often a probe runs, and how many bad answers make it fail. */
export interface ProbeTiming {
  readonly everyMs: Millis;
  readonly timeoutMs: Millis;
  /** The bad answers in a row or, with `window`, the minimum within it. It is at least 1. */
  readonly failures: number;
  readonly window?: FailureShare;
  /** Good answers that take longer are reported as slow, and nothing is done about them. Without it no answer is slow. */
  readonly slowMs?: Millis;
}

export type Comparison = '<' | '<=' | '>' | '>=' | '==' | '!=';

export interface Threshold {
  /** The sample's name, and the labels that it must carry; each series that matches is judged by itself. */
  readonly metric: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly comparison: Comparison;
  readonly limit: number;
  /** If true, the limit applies to the sample's increase per second, as is useful for counters. */
  readonly asRate: boolean;
  /** How long the limit must be broken without a pause. With 0, one reading is enough. */
  readonly forMs: Millis;
}

export type DetectSpec =
  | ({ readonly kind: 'probe'; readonly probe: ProbeSpec } & ProbeTiming)
  | (Threshold & {
      /** One sample of a page in Prometheus's text format, held against a limit. */
      readonly kind: 'metric';
      readonly name: string;
      readonly url: string;
      readonly tls?: TlsSpec;
      readonly everyMs: Millis;
      readonly timeoutMs: Millis;
    })
  | {
      /** A pattern in what the component writes. */
      readonly kind: 'log';
      readonly name: string;
      /** A JavaScript regular expression without flags, tried on each line. */
      readonly pattern: string;
      /** `output` is the instance's own stdout and stderr, which go to its log file under the agent. */
      readonly source: { readonly kind: 'output' } | { readonly kind: 'file'; readonly path: string };
      /** The number of matching lines within `withinMs` that counts as an illness. The default is 1. */
      readonly count: number;
      readonly withinMs: Millis;
    }
  | {
      readonly kind: 'disk';
      readonly name: string;
      /** Any path on the file system in question. */
      readonly path: string;
      /** The space is low if fewer bytes are free. */
      readonly minFreeBytes: number;
      /** The space is low if a smaller share, from 0 to 1, is free. */
      readonly minFreeShare: number;
      readonly everyMs: Millis;
    };

/** The conditions under which a repaired component counts as healthy. */
export interface VerifySpec {
  /** Each must answer well once after the start, and again at the end of the soak. */
  readonly probes: readonly { readonly probe: ProbeSpec; readonly timeoutMs: Millis }[];
  /** How long no detector may complain. Without it the engine's default applies. */
  readonly soakMs?: Millis;
}
