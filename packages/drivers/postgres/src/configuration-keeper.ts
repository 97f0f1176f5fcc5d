// Keeps the configuration of a running server in line with the user's files and with the guarantees, and reports where it is not.
import type { Millis } from '@reknit/base';
import type { Call } from '@reknit/model';
import { readAccessState } from './access-state.js';
import { editedOriginals } from './adoption.js';
import type { Findings, Inspected } from './check.js';
import { isOn, readSettings, type Values } from './config-file.js';
import { cleanAlterSystem, configFile, inheritable, runningSettingsText, startOptions, userSettings } from './configuration.js';
import { type PostgresSettings, whyRefused } from './fields.js';
import { GENERATED, type Generated, isEditedByHand } from './generated-file.js';
import { isLimit } from './limits.js';
import { LocalServer } from './local-server.js';
import { settingLine } from './names.js';
import { fileErrors, regenerate, reload } from './reload.js';
import type { Site } from './site.js';

/** A change that was undone or ignored is reported for this long, so that whoever made it finds out. */
const NOTICE_MS: Millis = 60_000;

export class ConfigurationKeeper {
  readonly #site: Site;
  /** An inspection must not pass on the files that a reload is still trying. */
  #turn: Promise<unknown> = Promise.resolve();
  /** The server's last reload and the state of its access, when the files were last generated without an error. */
  #generatedFor: string | undefined;
  /** An earlier agent may have ended between writing and reloading. */
  #isReloadOwed = true;
  #userSettings: Values | undefined;
  readonly #notices: Map<string, Millis> = new Map();

  constructor(site: Site) {
    this.#site = site;
  }

  reload(previous: PostgresSettings, call: Call): Promise<'done' | 'needs-restart'> {
    const server = new LocalServer(this.#site.layout);
    return this.#inTurn(() => reload({ site: this.#site, server, call }, previous).finally(() => server.close()));
  }

  check(inspected: Inspected): Promise<Findings> {
    return this.#inTurn(() => this.#check(inspected));
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#turn.then(work);
    this.#turn = result.catch(() => undefined);
    return result;
  }

  async #check(inspected: Inspected): Promise<Findings> {
    const { server, call } = inspected;
    const { layout } = this.#site;
    this.#undoAlterSystem();
    const edited = GENERATED.filter((name) => isEditedByHand(layout, name) && !this.#mustUndoEdit(name));
    const refusal = await this.#followFiles(inspected, edited);
    if (this.#isReloadOwed) await server.reload(call);
    this.#isReloadOwed = false;
    const errors = await fileErrors(inspected);
    const error = refusal ?? errors.find(({ needsRestart }) => !needsRestart)?.text;
    if (error !== undefined || edited.length > 0) this.#generatedFor = undefined;
    // The command line overrides the files, also at the next start.
    const isPending = (setting: string): boolean => !isLimit(setting) && !startOptions(layout).has(setting);
    const pending = errors.flatMap(({ needsRestart, setting = '' }) => (needsRestart && isPending(setting) ? [setting] : []));
    for (const [text, at] of this.#notices) if (performance.now() - at > NOTICE_MS) this.#notices.delete(text);
    const problems = [
      ...(error === undefined ? [] : [`${error}, and may not start again: correct it in ${layout.data} or in reknit.yaml`]),
      ...edited.map(
        (name) =>
          `${layout.inOwn(name)} was edited, but Reknit will generate it anew: make the change in ${layout.inData(name)} on every host, and then delete the edited file`,
      ),
      ...editedOriginals(layout),
      ...(pending.length === 0 ? [] : [awaitingRestart(this.#site, pending)]),
      ...this.#notices.keys(),
    ];
    return { problems };
  }

  /** As without Reknit, an edit waits for a reload. @returns why the settings were not taken */
  async #followFiles(inspected: Inspected, edited: readonly Generated[]): Promise<string | undefined> {
    const loaded = await inspected.server.query('select pg_conf_load_time()::text', inspected.call);
    const { layout } = this.#site;
    const missing = GENERATED.filter((name) => layout.read(layout.inOwn(name)) === undefined);
    const state = JSON.stringify([loaded, readAccessState(layout)]);
    if (state === this.#generatedFor && missing.length === 0) return undefined;
    this.#noteIgnoredEdits();
    const names = GENERATED.filter((name) => !edited.includes(name));
    const { hasChanged, refusal } = await regenerate(inspected, names);
    this.#isReloadOwed ||= hasChanged;
    this.#generatedFor = state;
    return refusal;
  }

  #undoAlterSystem(): void {
    const { layout } = this.#site;
    for (const [name, value] of cleanAlterSystem(this.#site)) {
      const own = readSettings(layout, configFile(layout)).get(name);
      this.#isReloadOwed = true;
      if (value !== own && !(isOn(value) && isOn(own))) this.#note(`Reknit has undone ALTER SYSTEM SET ${name}`, name, value);
    }
  }

  /** An edit of a generated file stays for now, because it may shut somebody out. One that could break a guarantee does not. */
  #mustUndoEdit(file: Generated): boolean {
    if (file !== 'postgresql.conf') return false;
    const { layout } = this.#site;
    const wanted = runningSettingsText(this.#site);
    const [name, value = ''] =
      [...readSettings(layout, configFile(layout), () => false)].find(
        (each) => whyRefused(...each) !== undefined && !wanted.includes(settingLine(...each)),
      ) ?? [];
    if (name === undefined) return false;
    this.#generatedFor = undefined;
    this.#note(`Reknit has undone the edits of ${configFile(layout)}, which set ${name}`, name, value);
    return true;
  }

  /** An adopted file names its old port and the like, so only a change is reported. */
  #noteIgnoredEdits(): void {
    const now = userSettings(this.#site.layout);
    const taken = inheritable(now, this.#site.instance.settings);
    for (const [name, value] of now)
      if (!taken.has(name) && (this.#userSettings ?? now).get(name) !== value)
        this.#note(`the edit of ${name} in postgresql.conf has no effect`, name, value);
    this.#userSettings = now;
  }

  #note(what: string, name: string, value: string): void {
    const why = whyRefused(name, value)?.replace(/: remove it$/, '') ?? 'change it under  settings:  in reknit.yaml';
    this.#notices.set(`${what}: ${why}`, performance.now());
  }
}

export const awaitingRestart = ({ instance }: Site, names: readonly string[]): string =>
  `the change of ${[...new Set(names)].join(', ')} takes effect only at a restart: run  reknit restart ${instance.component}`;
