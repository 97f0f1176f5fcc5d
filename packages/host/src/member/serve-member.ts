// What a member with a process of its own adds to `openMember`: the log, signals, systemd, the exit journal and the fault switches.
import { join } from 'node:path';
import type { Logger } from '@reknit/runtime';
import { createNodeDisk } from '@reknit/runtime/node';
import { PRIVATE_STORE_VARIABLE } from '@reknit/runtime/save-memory';
import type { StoreMember } from '@reknit/store';
import { takeSystemd } from '../systemd.js';
import { chooseDirectory } from './active-directory.js';
import { announceReady, notifySystemd } from './announce-ready.js';
import { checkDirectory } from './check-directory.js';
import { checkPorts } from './check-ports.js';
import { claimDirectory } from './claim-directory.js';
import { type ExitRecord, writeExitRecord } from './exit-journal.js';
import { exitDueAtStart, faultyRuntime, withFaultSwitches } from './faults/fault-switches.js';
import type { FlagWarning } from './flags/given-flags.js';
import type { MemberSettings } from './flags/settings.js';
import { openLogger } from './logger.js';
import { collectProcessMetrics } from './metrics/process-metrics.js';
import { type MemberHost, type OpenMember, openMember } from './open-member.js';
import { memberPagesHome } from './pages-home.js';
import { PendingWrites, trackedDisk, trackedHome } from './pending-writes.js';
import { SelfHealing } from './self-healing.js';
import { withStopSignal } from './shutdown.js';
import { tuneCompiler } from './tune-compiler.js';
import { tuneHeap } from './tune-heap.js';

export const isLaunchedByAgent = (): boolean => process.env.REKNIT_LAUNCH !== undefined;

/** Resolves to the exit code. Rejects with FlagError or StartError if the member cannot start or cannot go on. */
export async function serveMember(given: MemberSettings, warnings: FlagWarning[], release: string): Promise<number> {
  tuneHeap();
  tuneCompiler();
  // A member that an agent has launched is not the unit's main process.
  const systemd = isLaunchedByAgent() ? undefined : takeSystemd(process.env);
  systemd?.feedWatchdog();
  const log = openLogger(given.log, { member: given.name });
  const dataDirectory = given.directoryRecord
    ? chooseDirectory(given.dataDirectory, given.directoryRecord, log)
    : given.dataDirectory;
  const settings = { ...given, dataDirectory };
  const exitCode = settings.faultSwitches ? exitDueAtStart(dataDirectory) : undefined;
  if (exitCode !== undefined) {
    log.log('error', 'exiting: requested by a fault switch', { exitCode });
    return exitCode;
  }
  checkDirectory(dataDirectory);
  let member: StoreMember | undefined;
  const recordExit = (why: Pick<ExitRecord, 'ending' | 'reason'>): void =>
    writeExitRecord(dataDirectory, { bootId: member?.bootId ?? '', at: member?.runtime.clock.wall() ?? Date.now(), ...why });
  const plain = {
    ...processHost(settings, log),
    release,
    onFatal: (reason: string) => recordExit({ ending: 'fatal', reason: `fatal: ${reason}` }),
  };
  const writes = new PendingWrites();
  const host = settings.membership.selfHeals ? selfHealingHost(plain, writes) : plain;
  let opened: OpenMember | undefined;

  const serve = async (signalled: Promise<string>): Promise<void> => {
    const started = await Promise.race([openMember(settings, warnings.splice(0), host), signalled]);
    if (typeof started === 'string') return;
    opened = started;
    member = started.member;
    collectProcessMetrics(started.metrics.registry);
    void started.ready.then(() => announceReady(log, settings, started.member.self.id));
    void started.shardsCopied().then(() => systemd && notifySystemd(log, systemd));

    const outcome = await Promise.race([started.failed, signalled]);
    if (typeof outcome !== 'string') {
      plain.onFatal(outcome.message);
      throw outcome;
    }
    void systemd?.notify('STOPPING=1');
    await started.stop('graceful');
    recordExit({ ending: outcome, reason: `signal ${outcome}` });
    log.log('info', 'closed etcd server');
  };
  return withStopSignal(log, async (signalled) => {
    for (;;) {
      try {
        await serve(signalled);
        return 0;
      } catch (error) {
        host.healing?.offer(error);
        if (host.healing?.triesAgain() !== true) throw error;
        await Promise.all([opened?.stop('at-once'), host.healing.closeProbes()]);
        opened = undefined;
        await writes.idle();
      }
    }
  });
}

/** The process opens its directory several times, and holds it throughout. */
function selfHealingHost(host: MemberHost, writes: PendingWrites): MemberHost {
  let claimed: Promise<void> | undefined;
  return {
    ...host,
    healing: new SelfHealing(),
    disk: trackedDisk(host.disk, writes),
    storeOptions: {
      ...host.storeOptions,
      pagesHome: (name, path, salt) => trackedHome(memberPagesHome(name, path, salt), writes),
    },
    claim: () => (claimed ??= host.claim()),
  };
}

function processHost(settings: MemberSettings, log: Logger): MemberHost {
  const { dataDirectory, faultSwitches: enabled } = settings;
  const warn = (text: string): void => log.log('warn', text);
  return {
    log,
    warn,
    disk: createNodeDisk(),
    insistsOnToken: isLaunchedByAgent(),
    storeOptions: {
      supervised: isLaunchedByAgent(),
      isPrivate: isLaunchedByAgent() && process.env[PRIVATE_STORE_VARIABLE] !== undefined,
    },
    scratchDirectory: join(dataDirectory, 'backup-scratch'),
    // The member keeps the directory until it exits.
    async claim() {
      try {
        claimDirectory(dataDirectory, warn);
      } catch (error) {
        // If the same command runs twice, the taken port leads to the first process.
        await checkPorts(settings);
        throw error;
      }
    },
    wrap(plain, { secret }) {
      const { runtime: faulty, injectors } = faultyRuntime(plain);
      const runtime = enabled ? faulty : plain;
      const switches = { enabled, clock: runtime.clock, secret, dataDirectory, injectors };
      return { runtime, http: (handler) => withFaultSwitches(switches, handler) };
    },
  };
}
