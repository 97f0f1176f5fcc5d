// Runs the checks of an inspection on a connection of their own, and joins their findings.
import { messageOf } from '@reknit/base';
import type { Call, Inspection } from '@reknit/model';
import type { Check, Findings, Inspected } from './check.js';
import { ANSWER_MS, LocalServer, NotUp } from './local-server.js';
import { NoAnswer } from './session.js';
import type { Site } from './site.js';

/** A session that the agent has given up stays while its statement hangs, and takes a place that a replica may need. */
const HANGING = `select from pg_stat_get_activity(null) where application_name = 'reknit' and client_port = -1 and state = 'active'
  and query_start < now() - interval '${ANSWER_MS} ms'`;
const HANGING_MAX = 2;
/** These checks find what a change of primary would lose. */
const OF_LOSS = ['the settings', 'the slots', 'the unlogged tables'];

export class Inspector {
  readonly #site: Site;
  readonly #server: LocalServer;
  readonly #checks: Readonly<Record<string, Check>>;
  readonly #last: Map<string, Findings> = new Map();
  #mayHang = false;

  /** @param checks by their topic, such as `the archive` */
  constructor(site: Site, checks: Readonly<Record<string, Check>>) {
    this.#site = site;
    this.#server = new LocalServer(site.layout);
    this.#checks = checks;
  }

  async inspect(call: Call, isFresh: boolean = false): Promise<Inspection> {
    const status = await this.#server.statusIfUp(call);
    if (status === undefined) throw new NotUp('PostgreSQL takes no connections now');
    const inspected = { site: this.#site, server: this.#server, status, call, isFresh };
    const all: Findings[] = [];
    for (const [topic, check] of Object.entries(this.#checks)) all.push(await this.#run(topic, check, inspected));
    return {
      problems: all.flatMap(({ problems = [] }) => problems),
      unreplicated: all.flatMap(({ unreplicated = [] }) => unreplicated),
      settings: Object.fromEntries(all.flatMap(({ settings = {} }) => Object.entries(settings))),
      declared: Object.fromEntries(Object.keys(this.#site.instance.settings.settings ?? {}).map((name) => [name, ''])),
      survivesRestart: true,
    };
  }

  close(): void {
    this.#server.close();
  }

  /** A check that fails hides neither the others nor what it found before. A slow answer is no problem. */
  async #run(topic: string, check: Check, inspected: Inspected): Promise<Findings> {
    try {
      this.#mayHang &&= (await this.#server.query(HANGING, inspected.call)).length >= HANGING_MAX;
      if (this.#mayHang) throw new NoAnswer('earlier statements of the agent still hang: check the disks of PostgreSQL');
      const findings = await check(inspected);
      this.#last.set(topic, findings);
      return findings;
    } catch (error) {
      const last = this.#last.get(topic);
      if (error instanceof NotUp || inspected.call.signal.aborted) throw error;
      this.#mayHang ||= error instanceof NoAnswer;
      if (inspected.isFresh === true && OF_LOSS.includes(topic)) throw error;
      if (!(error instanceof NoAnswer))
        return { ...last, problems: [`Reknit cannot inspect ${topic} (${messageOf(error)}): look at the server's log`] };
      if (last === undefined) throw error;
      return last;
    }
  }
}
