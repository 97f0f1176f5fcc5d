// What the browser remembers between visits. A browser may refuse storage; the page then works until it is reloaded.

type Name = 'token' | 'language' | 'theme';

export function recall(name: Name): string | undefined {
  try {
    return window.localStorage.getItem(`reknit.${name}`) ?? undefined;
  } catch {
    return undefined;
  }
}

export function remember(name: Name, value: string | undefined): void {
  try {
    if (value === undefined) window.localStorage.removeItem(`reknit.${name}`);
    else window.localStorage.setItem(`reknit.${name}`, value);
  } catch {
    // See above.
  }
}
