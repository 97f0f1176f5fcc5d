// A task is the part of a command that needs the files of its host. It takes and returns data, so it can run here or on another host.
// That one sends a line of JSON for each note and warning, and one for the result or the error.
import { parseJson } from '@reknit/base';
import * as v from 'valibot';
import { OperationError } from '../../common/operation-error.js';
import { warnings } from '../../common/progress.js';
import type { RemoteHost } from './site.js';

export interface TaskLine {
  readonly note?: unknown;
  readonly warning?: unknown;
  readonly end?: { readonly result?: unknown; readonly error?: Pick<OperationError, 'code' | 'message'> };
}

/** @param schema names all that another host may choose; a caller on this host may pass more, such as a data directory */
export function task<Input extends object, Result, Note = never>(
  name: string,
  schema: v.GenericSchema<unknown, NoInfer<Input>>,
  run: (input: Input, onNote: (note: Note) => unknown) => Result | Promise<Result>,
) {
  return {
    name,
    serve: async (input: unknown, onNote: (note: unknown) => unknown): Promise<unknown> =>
      await run(v.parse(schema, input), onNote),
    async run(
      input: Input & { readonly remote?: RemoteHost | undefined },
      onNote: (note: Note) => void = () => undefined,
    ): Promise<Result> {
      if (input.remote === undefined) return await run(input, onNote);
      // Both hosts have the same task under this name.
      return (await runOn(input.remote, name, v.parse(schema, input), (note) => onNote(note as Note))) as Result;
    },
  };
}

async function runOn(host: RemoteHost, name: string, input: unknown, onNote: (note: unknown) => void): Promise<unknown> {
  let pending = '';
  let end: TaskLine['end'];
  await host.runTask(name, input, (text) => {
    const lines = text.split('\n');
    lines[0] = pending + lines[0];
    pending = lines.pop()!;
    for (const line of lines.map((each): TaskLine => Object(parseJson(each)))) {
      if (line.note !== undefined) onNote(line.note);
      if (line.warning !== undefined) warnings.publish(line.warning);
      end ??= line.end;
    }
  });
  if (end === undefined) throw new OperationError(`host ${host.name} has sent no result`, 'see the log of its agent');
  if (end.error !== undefined) throw Object.assign(new OperationError('', ''), end.error);
  return end.result;
}
