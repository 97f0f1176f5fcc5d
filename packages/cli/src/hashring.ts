// The entry point `reknit/hashring`. `HashRing` has the interface of npm's `hashring`.
export * from '@reknit/hashring';
export { HashRing } from '@reknit/hashring/ketama';
