// A program can hold several copies of this library: a bundler takes `reknit/client` in and leaves `reknit` outside, or a framework
// reloads its modules while a client lives on. An error of one copy must still be an instance of the class in another.

const isDerived = Function.prototype[Symbol.hasInstance];

/** Makes `instanceof` accept the instances of the class with this name in any copy. Subclasses keep the usual check. */
export function acceptAnyCopy(type: { readonly prototype: object }, name: string): void {
  const mark = Symbol.for(`reknit.${name}`);
  Object.defineProperty(type.prototype, mark, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      return this === type ? mark in Object(value) : isDerived.call(this, value);
    },
  });
}
