/** Looks up a name that comes from outside. Plain indexing would find `constructor`, `toString` and `__proto__` in every object. */
export const ownValue = <Value>(table: Readonly<Record<string, Value>>, name: string): Value | undefined =>
  Object.hasOwn(table, name) ? table[name] : undefined;
