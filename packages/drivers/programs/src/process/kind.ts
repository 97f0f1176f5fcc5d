import { type ComponentKind, defineKind } from '@reknit/kinds';

/** `driver: process` adds nothing to the fields in ./schema, which every kind has. */
export const processKind: ComponentKind<object> = defineKind({ fields: {}, process: () => ({}) });
