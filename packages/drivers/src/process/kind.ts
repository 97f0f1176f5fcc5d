import { type ComponentKind, defineKind } from '../kinds/kind.js';

/** `driver: process` adds nothing to the fields in ./schema, which every kind has. */
export const processKind: ComponentKind<object> = defineKind({ fields: {}, process: () => ({}) });
