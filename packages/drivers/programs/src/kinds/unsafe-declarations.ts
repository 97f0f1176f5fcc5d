// The rules that find what a component would lose or leak, unless its declaration asks for that in so many words.
//
// Commands refuse a new or changed component that breaks a rule, and list a deployed one. No agent asks, so a restart, a failover and
// a rollback run what is deployed. To add a rule, write a `DeclarationRule`, and list it in `RULES`.

import type { DeclarationRule, Objection, ProcessComponent, TargetHost } from '@reknit/kinds';
import { lacksPassword, runsAsRoot } from '@reknit/redis';
import { escapesFencing } from '../docker-run/objections.js';
import { hasUnexpandedVariables } from '../process/unexpanded-variables.js';

const RULES: readonly DeclarationRule[] = [lacksPassword, runsAsRoot, escapesFencing, hasUnexpandedVariables];

export const objectionsTo = (component: ProcessComponent, host: TargetHost): readonly Objection[] =>
  RULES.flatMap((rule) => rule(component, host) ?? []);
