// Lets the questions of one turn share a single request to the owner.

/** @param answer returns one answer for each name, in their order */
export function batched<Answer>(
  answer: (names: readonly string[]) => Promise<readonly Answer[]>,
): (name: string) => Promise<Answer> {
  let open: { readonly places: Map<string, number>; readonly answers: Promise<readonly Answer[]> } | undefined;
  const begin = (): NonNullable<typeof open> => {
    const places = new Map<string, number>();
    const answers = new Promise(setImmediate).then(() => {
      open = undefined;
      return answer([...places.keys()]);
    });
    return { places, answers };
  };
  return async (name) => {
    open ??= begin();
    const place = open.places.getOrInsert(name, open.places.size);
    return (await open.answers)[place]!;
  };
}
