// Name resolution for callers that dial several times a second. An unreachable resolver blocks a thread for seconds on each query,
// so only one query per name is under way. Callers that come meanwhile get the last good answer.

type Callback<Answer extends unknown[]> = (error: Error | null, ...answer: Answer) => void;
type Lookup<Options, Answer extends unknown[]> = (name: string, options: Options, callback: Callback<Answer>) => void;

/** Answers that are remembered: far more than a cluster has hosts. */
const ANSWERS_MAX = 1024;

/** @param later runs its argument after the present call has returned */
export function sharedLookup<Options, Answer extends unknown[]>(
  lookup: Lookup<Options, Answer>,
  later: (run: () => void) => void,
): Lookup<Options, Answer> {
  const asking = new Map<string, Callback<Answer>[]>();
  const answers = new Map<string, Answer>();
  return (name, options, callback) => {
    const key = JSON.stringify([name, options]);
    const waiting = asking.get(key);
    const last = answers.get(key);
    if (waiting !== undefined) {
      if (last === undefined) waiting.push(callback);
      else later(() => callback(null, ...last));
      return;
    }
    const callbacks = [callback];
    asking.set(key, callbacks);
    lookup(name, options, (error, ...answer) => {
      asking.delete(key);
      if (answers.size >= ANSWERS_MAX) answers.clear();
      if (error === null) answers.set(key, answer);
      for (const each of callbacks) each(error, ...answer);
    });
  };
}
