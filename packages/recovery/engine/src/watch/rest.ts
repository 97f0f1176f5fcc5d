// Lets a watch leave out reviews while all is well and nothing changes. A review judges every service, which is most of what an idle watch costs.
import type { Millis } from '@reknit/base';

/** What comes about by time alone, such as an overdue timer or a full disk, is seen within this time. */
const REST_MS: Millis = 11_500;

export class Rest {
  #begun: { readonly at: Millis; readonly marks: readonly unknown[] } | undefined;

  /** @param marks values that are replaced when something changes; undefined while something is in doubt */
  begin(now: Millis, marks: readonly unknown[] | undefined): void {
    this.#begun = marks && { at: now, marks };
  }

  lasts(now: Millis, marksNow: () => readonly unknown[] | undefined): boolean {
    const begun = this.#begun;
    if (begun === undefined || now - begun.at >= REST_MS) return false;
    const marks = marksNow();
    return marks?.length === begun.marks.length && marks.every((mark, at) => mark === begun.marks[at]);
  }
}
