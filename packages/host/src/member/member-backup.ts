// The continuous backup of members that have no agent. They share the agents' duty: the one that holds its lease runs the processes
// that store and verify. There are no incidents here, so a lasting problem is a warning and a metric.
import { currentSecret, type Millis, messageOf, toHex } from '@reknit/base';
import type { BoundGrpcServer } from '@reknit/grpc/node';
import { createEtcdStoreClient } from '@reknit/members';
import { BACKUP_KEY } from '@reknit/model';
import type { StoreMember } from '@reknit/store';
import type { Registry } from 'prom-client';
import { BackupDuty, type BackupReport } from '../agent/backup/duty.js';
import { jobLauncher } from '../agent/backup/launcher.js';
import type { Job } from '../agent/backup/messages.js';
import { addBackupGauges } from '../agent/observe/state-gauges.js';
import { splitUrl } from './flags/flag-values.js';
import type { MemberSettings } from './flags/settings.js';

const CHECK_EVERY_MS: Millis = 30_000;
/** This outlasts an election. */
const CHECK_WITHIN_MS: Millis = 10_000;

export interface MemberBackup {
  report(): BackupReport | undefined;
  /** Never rejects. */
  end(): Promise<void>;
}

interface MemberBackupOptions {
  readonly settings: MemberSettings;
  readonly member: StoreMember;
  readonly server: BoundGrpcServer;
  readonly registry: Registry;
  readonly scratchDirectory: string;
  readonly warn: (text: string) => void;
}

export function startMemberBackup(options: MemberBackupOptions): MemberBackup {
  const { settings, member, warn } = options;
  const { clock, log } = member.runtime;
  const { secret } = member.options;
  const { secretFile } = settings.membership;
  const { endpoints, tls } = ownListener(options);
  const store = createEtcdStoreClient(endpoints, { tls, secret });
  const access = {
    endpoints,
    tls,
    secret: secretFile === undefined ? { hex: toHex(currentSecret(secret)) } : { file: secretFile },
  };
  let warned: readonly string[] = [];
  const duty = new BackupDuty(
    {
      ...{ clock, log, store, agentId: `member ${settings.name}` },
      launch: jobLauncher(() => access, options.scratchDirectory, clock),
      get hasOtherAgents() {
        return member.cluster.members.length > 1;
      },
      engine: {
        reportBackup(problems) {
          for (const { kind, text } of problems) if (!warned.includes(kind)) warn(`the backup has a problem: ${text}`);
          warned = problems.map(({ kind }) => kind);
        },
      },
    },
    settings.backup,
  );
  addBackupGauges(options.registry, () => duty.report());

  // The duty says nothing while it cannot take the lease, for example because the member refuses its own certificate.
  let ended: Promise<void> | undefined;
  let lastCause: string | undefined;
  const checkAccess = async (): Promise<void> => {
    const cause = await store.get('_system', BACKUP_KEY, { timeoutMs: CHECK_WITHIN_MS }).then(() => undefined, messageOf);
    if (ended !== undefined) return;
    if (cause !== undefined && lastCause === undefined) warn(`member ${settings.name} cannot run the backup: ${cause}`);
    lastCause = cause;
    timer = clock.after(CHECK_EVERY_MS, () => void checkAccess());
  };
  let timer = clock.after(0, () => void checkAccess());
  return {
    report: () => duty.report(),
    end() {
      timer.cancel();
      ended ??= duty.end().then(() => store.close());
      return ended;
    },
  };
}

/** The server is not verified, because this process has bound the address, which its certificate need not name. */
function ownListener({ settings, server }: MemberBackupOptions): Pick<Job, 'endpoints' | 'tls'> {
  const urls = settings.listeners.clientUrls.map(splitUrl);
  const { url, secure, transport } = urls.find((each) => !each.secure) ?? urls[0]!;
  const port = server.boundAddresses[urls.findIndex((each) => each.url === url)]?.split(':').at(-1);
  const dialled = url
    .replace(/\/\/(0\.0\.0\.0)?:/, '//127.0.0.1:')
    .replace('[::]', '[::1]')
    .replace(/:0$/, `:${port}`);
  const { certFile: cert, keyFile: key } = settings.tls.client.settings;
  return { endpoints: [transport === 'unix' ? url : dialled], tls: secure ? { cert, key, insecureSkipVerify: true } : undefined };
}
