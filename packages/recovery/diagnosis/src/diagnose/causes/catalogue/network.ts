// Causes in the services that a program calls, and on the way to them.

import type { Millis } from '@reknit/base';
import { type Message, say } from '@reknit/base/codes';
import type { RootCause } from '@reknit/model';
import { type Callee, calleeAt, calleeOf, componentCallee, othersOf, theOneOf } from '../callees.js';
import {
  anyOf,
  type CauseEntry,
  captured,
  confirmedIf,
  describeSpan,
  type Finding,
  isCurrent,
  isSilent,
  pathsOf,
  says,
  system,
} from '../cause-entry.js';
import type { CauseFacts, DependencyFacts, LoggedError } from '../facts.js';
import { addressesIn, hostNameIn, hostOf, portOf, socketsIn } from '../log/mentions.js';
import { isMisdirected, NO_SOCKET } from '../log/relevance.js';
import { movedNamesIn } from '../picture/differences.js';
import { describeWait, isAwaited, stalledServer, TIMEOUT } from '../waiting.js';
import { isBug } from './deployment.js';

/** A resolver gives up after this time. A program that makes few lookups at once needs longer for those that have queued. */
const LOOKUP_MS_MAX: Millis = 20_000;
const LOOKUPS_DRAIN_MS: Millis = 120_000;

/**
 * Docker forgets the name of a container while that is down, and the lookups of that time may go on failing for a while after its
 * start. Python does not say which name has failed.
 */
function goneContainerIn(error: LoggedError, facts: CauseFacts): DependencyFacts | undefined {
  if (!says(error, nameNotResolved.clue!)) return undefined;
  const name = hostNameIn(error);
  const isJustBack = ({ startedAt = 0 }: DependencyFacts): boolean =>
    error.firstAt <= startedAt + LOOKUP_MS_MAX && facts.at - startedAt < LOOKUPS_DRAIN_MS && startedAt > (facts.startedAt ?? 0);
  const gone = othersOf(facts).filter((each) => each.isFoundByName && (each.state === 'down' || isJustBack(each)));
  return name === undefined ? gone[0] : gone.find(({ addresses }) => addresses.includes(name));
}

export const nameNotResolved: CauseEntry = {
  name: 'dns-failure',
  precedence: 210,
  location: 'dependency',
  afterChange: 'abrupt',
  meaning: 'A host name cannot be resolved.',
  confirmedBy: 'the name is declared for the program, and Reknit cannot resolve it either',
  clue: anyOf(
    /\bENOTFOUND\b|\bEAI_[A-Z]|name or service not known|failure in name resolution|no such host|UnknownHost|UnresolvedAddress|gaierror|NXDOMAIN/,
    /no address associated|(?:not|failed to|unable to|can't) (?:resolve|translate) (?:host|address|')|could not be resolved|host not found|\blookup \S{1,100} on /,
  ),
  fromError(error, facts) {
    if (goneContainerIn(error, facts) !== undefined) return undefined;
    const { peers } = facts;
    const named = hostNameIn(error);
    const peer = peers.find(({ address, reach }) => (named === undefined ? reach === 'unresolved' : hostOf(address) === named));
    if (peer?.reach === 'accepted') return undefined;
    const name = named ?? (peer && hostOf(peer.address));
    return {
      summary: name === undefined ? say('cause.dns-failure.unnamed') : say('cause.dns-failure', { name }),
      support: confirmedIf(peer?.reach === 'unresolved' && named !== undefined),
      blamed: name === undefined ? undefined : { kind: 'address', name },
      evidence: [peer?.reach === 'unresolved' ? system(say('evidence.unresolved', { name })) : undefined],
    };
  },
  texts: {
    'cause.dns-failure': 'the DNS name {name} does not resolve',
    'cause.dns-failure.unnamed': 'the DNS name of a dependency does not resolve',
    'fix.dns-failure': 'check the spelling of the name, its DNS record and /etc/resolv.conf',
  },
};

export const certificateExpired: CauseEntry = {
  name: 'certificate-expired',
  precedence: 220,
  location: 'dependency',
  afterChange: 'abrupt',
  meaning: 'A TLS certificate has expired, or is not valid yet.',
  confirmedBy: 'a known peer presents an expired certificate to Reknit too',
  clue: /CERT_HAS_EXPIRED|CERT_NOT_YET_VALID|certificate.{0,40}(?:expired|not ?yet ?valid)|expired certificate|validity check failed/i,
  fromError(error, facts) {
    if (error.headline === facts.probe?.detail || says(error, /alert certificate|remote error/))
      return { summary: say('cause.certificate-expired.own'), support: 'said', location: 'deployment' };
    const { words, blamed, peer } = calleeOf(error, facts, (each) => each.peer?.certificate?.isExpired === true);
    const isEarly = !says(error, /expired|NotAfter/i) || says(error, / is before /);
    return {
      summary: say(isEarly ? 'cause.certificate-expired.early' : 'cause.certificate-expired', { service: words }),
      support: confirmedIf(peer?.certificate?.isExpired),
      blamed,
      evidence: [
        peer?.certificate && system(say('evidence.certificate', { address: peer.address, until: peer.certificate.validTo })),
      ],
    };
  },
  texts: {
    'cause.certificate-expired': 'the TLS certificate of {service} has expired',
    'cause.certificate-expired.early': 'the TLS certificate of {service} is not valid yet',
    'cause.certificate-expired.own': 'its own TLS certificate has expired',
    'cause.certificate-expired.served': 'its TLS certificate for {name} has expired',
    'fix.certificate-expired': "renew the certificate, and check this host's clock",
  },
};

const TLS_PROBLEMS: readonly (readonly [RegExp, Message])[] = [
  [
    /ALTNAME_INVALID|(?:hostname|address) mismatch|certificate is (?:not )?valid for|no (?:subject alternative|name matching)|any IP SANs|certificate.{0,20}does not match/i,
    say('term.wrong-name'),
  ],
  [/unable.to.(?:verify|get.(?:local.)?issuer)|unknown authority|PKIX path building/i, say('term.unknown-issuer')],
  [/self.signed.cert|unknown ca\b|PKIX path|certificate.verify.(?:failed|error)|x509: /i, say('term.untrusted')],
  [
    /wrong.version.number|handshake.fail|SSLHandshake|SSL_do_handshake|SSL routines|SSLError|\bEPROTO\b|\btls: |HTTP response to HTTPS|unrecognized SSL/i,
    say('term.handshake'),
  ],
];
const OWN_KEY =
  /key.values.mismatch|private key does not match|no.start.line|PEM (?:lib|data|routines)|bad decrypt|ee key too small/i;

/** Returns what Reknit's own handshake has found wrong with a peer, if that fits what the program complains of. */
function flawOf({ peer }: Callee, problem: Message | undefined): Message | undefined {
  const { otherNames, distrust, issuer } = peer?.certificate ?? {};
  if (problem?.code === 'term.wrong-name') return otherNames && say('term.other-names', { names: otherNames });
  return problem?.code === 'term.handshake' ? undefined : distrust && say(`term.distrust.${distrust}`, { issuer });
}

export const tlsFailure: CauseEntry = {
  name: 'tls-failure',
  precedence: 230,
  location: 'dependency',
  afterChange: 'abrupt',
  meaning: 'A certificate is untrusted, is for another name or does not fit its key, or the two sides share no protocol.',
  clue: anyOf(OWN_KEY, ...TLS_PROBLEMS.map(([clue]) => clue)),
  fromError(error, facts) {
    // Any client can fail a handshake with a server.
    if (says(error, /handshake error from|while SSL handshaking(?! to upstream)|no such file/i)) return undefined;
    if (says(error, OWN_KEY)) return { summary: say('cause.tls-failure.key'), support: 'said', location: 'deployment' };
    const problem = TLS_PROBLEMS.find(([clue]) => says(error, clue))?.[1];
    if (error.headline === facts.probe?.detail)
      return { summary: say('cause.tls-failure.own', { problem }), support: 'said', location: 'deployment' };
    const moved = facts.picture === undefined ? [] : movedNamesIn(facts.picture).filter(({ now }) => now.length > 0);
    const moveOf = ({ blamed }: Callee): (typeof moved)[number] | undefined =>
      moved.find(({ name }) => name === hostOf(blamed?.name ?? ''));
    const callee = calleeOf(error, facts, (each) => (moveOf(each) ?? flawOf(each, problem)) !== undefined);
    const [move, values] = [moveOf(callee), { service: callee.words, problem: flawOf(callee, problem) ?? problem }];
    if (move === undefined) return { summary: say('cause.tls-failure', values), support: 'said', blamed: callee.blamed };
    return {
      summary: say('cause.tls-failure.moved', { name: move.name, now: move.now, problem: values.problem }),
      support: 'said',
      blamed: callee.blamed,
      nextStep: say('fix.tls-failure.moved', { name: move.name }),
    };
  },
  texts: {
    'cause.tls-failure': 'TLS to {service} fails: {problem}',
    'cause.tls-failure.key': 'its TLS certificate and key are damaged or do not match',
    'cause.tls-failure.moved': 'TLS to {name} fails, and that name now leads to another machine, {now}: {problem}',
    'fix.tls-failure.moved': 'check the DNS record of {name} and /etc/hosts',
    'cause.tls-failure.own': 'TLS to it fails: {problem}',
    'fix.tls-failure':
      'compare the certificate, its chain and its key with what is expected;  openssl s_client  shows what a server presents',
  },
};

const REFUSED_LOGIN = anyOf(
  /authentication (?:failed|required|error)|\b28P01\b|access denied for user|WRONGPASS|NOAUTH|no pg_hba\.conf entry|not permitted to log in/,
  /(?:invalid|bad|wrong|incorrect|expired) ?(?:password|credentials|api.?key|access.?key|token)|token (?:has |is )?expired|role "[^"]{1,64}" does not exist/,
  /\b401:? \(?unauthorized|\b403:? \(?forbidden|(?:status|code|HTTP|error|returned|answered|responded)\W{1,3}40[13]\b|\b40[13] client error/,
);

export const credentialsRejected: CauseEntry = {
  name: 'credentials-rejected',
  precedence: 250,
  location: 'deployment',
  afterChange: 'abrupt',
  meaning: "A service refuses the program's password or token.",
  confirmedBy: 'a managed database logs that it refuses the same user',
  clue: REFUSED_LOGIN,
  fromError(error, facts) {
    if (error.source === 'probe' && /^40[13]/.test(facts.probe?.detail ?? ''))
      return {
        summary: say('cause.credentials-rejected.probe'),
        support: 'guessed',
        nextStep: say('fix.credentials-rejected.probe'),
      };
    const user = captured(error, /(?:user|role) ("[^"]{1,64}")/);
    const refusalIn = ({ dependency }: Callee): string | undefined =>
      dependency?.database &&
      dependency.errors.find((line) => user !== undefined && REFUSED_LOGIN.test(line) && line.includes(user));
    const callee = calleeOf(error, facts, (each) => refusalIn(each) !== undefined);
    const refusal = refusalIn(callee);
    return {
      summary:
        user === undefined
          ? say('cause.credentials-rejected', { service: callee.words })
          : say('cause.credentials-rejected.user', { service: callee.words, user }),
      ...(says(error, /pg_hba\.conf/) && { nextStep: say('fix.credentials-rejected.rules') }),
      support: confirmedIf(refusal !== undefined && isCurrent(error, facts)),
      evidence: [refusal === undefined ? undefined : { source: 'database', text: refusal }],
    };
  },
  texts: {
    'cause.credentials-rejected': '{service} rejects its credentials',
    'cause.credentials-rejected.probe': 'it refuses the credentials of its probe',
    'cause.credentials-rejected.user': '{service} rejects its credentials (user {user})',
    'fix.credentials-rejected': 'give the program the current password or token, or restore its access',
    'fix.credentials-rejected.rules':
      'check that pg_hba.conf admits its user from its address, with or without TLS as it connects',
    'fix.credentials-rejected.probe': 'check what the probed path requires',
  },
};

export const UNREACHABLE: RegExp = anyOf(
  /\bE(?:CONNREFUSED|HOSTUNREACH|NETUNREACH)\b|connection ?refused|no route to host|(?:network|host) is unreachable|\bConnectException/,
  /(?:could not|couldn't|cannot|can't|unable to|failed to) connect|no live upstreams|no server (?:is )?available|(?:connect(?:(?:\(\))? to unix\b| ENOENT)|dial unix)/,
);
const BROKEN =
  /\bECONNRESET\b|connection (?:reset|terminated|closed)|socket hang up|other side closed|closed (?:the )?connection|": EOF/i;
export const ANSWERS_BADLY: RegExp =
  /(?:(?<!requests fail with )status|code|HTTP|error|returned|answered|responded)\W{1,3}(?:50[0234]|429)\b|bad gateway|service unavailable|too many requests|rate limit/i;

/** The parsers of JSON say this about HTML. */
const GOT_WEB_PAGE =
  /unexpected (?:token|character) \(?'?<|invalid character '<'|(?:json|pars|decod).{0,120}<(?:!doctype|html)\b/i;

const OF_CALL = anyOf(UNREACHABLE, BROKEN, ANSWERS_BADLY, GOT_WEB_PAGE);

const isDown = ({ state }: DependencyFacts): boolean => state === 'down' || state === 'failing';
const isUnreachable = ({ peer, dependency }: Pick<Callee, 'peer' | 'dependency'>): boolean =>
  dependency === undefined || dependency.state === 'unknown'
    ? peer?.reach === 'refused' || peer?.reach === 'silent'
    : isDown(dependency);

function describeReach(peer: Callee['peer']): Message {
  const { address, reach, isUnasked } = peer ?? {};
  if (isUnasked) return say(reach === 'refused' ? 'evidence.no-listener' : 'evidence.unanswered', { address });
  return say(reach === 'refused' ? 'evidence.refused' : 'evidence.silent', { address });
}

function downCallee(callee: Callee, support: Finding['support']): Finding {
  const { words, blamed, peer, dependency } = callee;
  const seen =
    dependency !== undefined && isDown(dependency)
      ? say(dependency.state === 'down' ? 'evidence.none-runs' : 'evidence.none-passes', { name: dependency.name })
      : describeReach(peer);
  return {
    summary:
      dependency?.relation === 'declared'
        ? say('cause.dependency-down', { name: dependency.name })
        : say('cause.dependency-down.unreachable', { service: words }),
    support,
    blamed,
    evidence: [
      isUnreachable(callee) ? system(seen) : undefined,
      peer?.isDroppedHere ? system(say('evidence.send-failures')) : undefined,
    ],
    ...(dependency && { nextStep: say('fix.dependency-down.component', { name: dependency.name }) }),
  };
}

/** A living program that fails beside its declared dependency, and shows no fault of its own, fails because of it. */
const supportBeside = ({ relation }: DependencyFacts, { state, errors, probe }: CauseFacts): Finding['support'] =>
  relation === 'declared' &&
  state !== 'exited' &&
  (probe?.outcome === 'bad' || probe?.outcome === 'silent') &&
  !errors.some(isBug)
    ? 'confirmed'
    : 'guessed';

/** A server removes its Unix socket when it stops, so its callers miss a file. */
function goneSocketIn(error: LoggedError, facts: CauseFacts): DependencyFacts | undefined {
  const sockets = socketsIn(error);
  return othersOf(facts).find(({ state, addresses }) => state === 'down' && sockets.some((each) => addresses.includes(each)));
}

/** The callee is reached, but gives an error or breaks the connection. */
function answeringBadly(error: LoggedError, callee: Callee, facts: CauseFacts): Finding | undefined {
  const nextStep = say('fix.dependency-down.errors');
  if (says(error, ANSWERS_BADLY)) {
    return {
      summary: say(
        says(error, /\b429\b|too many requests|rate limit/i)
          ? 'cause.dependency-down.rate-limit'
          : 'cause.dependency-down.errors',
        { service: callee.words },
      ),
      support: 'said',
      blamed: callee.blamed,
      nextStep,
    };
  }
  if (says(error, GOT_WEB_PAGE)) {
    const { seen = [], named = [] } = facts.picture?.outside ?? {};
    const peers = [...seen, ...named].slice(0, 3);
    // A file or a client may have given it that page.
    if (peers.length === 0 || facts.failedAtStart) return undefined;
    return {
      summary: say('cause.dependency-down.web-page', { peers }),
      support: 'said',
      nextStep: say('fix.dependency-down.web-page'),
    };
  }
  // Its own clients break connections too.
  if (callee.blamed === undefined || isSilent(facts)) return undefined;
  return {
    summary: say('cause.dependency-down.drops', { service: callee.words }),
    support: 'guessed',
    blamed: callee.blamed,
    nextStep,
  };
}

/** A proxy logs each error of its own, and passes on those of its upstream without a word. It may have only one. */
function passedOnByProxy(facts: CauseFacts): Finding | undefined {
  if (!facts.isProxy || facts.unserved !== 'error' || facts.errors.length > 0) return undefined;
  const addresses = facts.traffic?.declared.filter(
    (each) => !facts.traffic?.listens.some((own) => portOf(own.split('@')[0]!) === portOf(each)),
  );
  const callee = theOneOf([...othersOf(facts).map(componentCallee), ...(addresses ?? []).map((each) => calleeAt(each, facts))]);
  const nextStep = say('fix.dependency-down.errors');
  return (
    callee && {
      summary: say('cause.dependency-down.errors', { service: callee.words }),
      support: 'guessed',
      blamed: callee.blamed,
      nextStep,
    }
  );
}

export const dependencyDown: CauseEntry = {
  name: 'dependency-down',
  precedence: 280,
  location: 'dependency',
  afterChange: 'abrupt',
  meaning: 'A service that the program calls is down or unreachable, or answers with errors.',
  confirmedBy: 'no instance of that component serves, or a known peer refuses Reknit too or has no listener',
  clue: anyOf(OF_CALL, nameNotResolved.clue!, NO_SOCKET),
  fromError(error, facts) {
    const gone = goneContainerIn(error, facts) ?? goneSocketIn(error, facts);
    const isNamed = hostNameIn(error) !== undefined || socketsIn(error).length > 0;
    if (gone !== undefined || !says(error, OF_CALL))
      return gone && downCallee(componentCallee(gone), confirmedIf(isNamed && gone.state === 'down'));
    if (error.source === 'probe' && (error.headline === facts.probe?.detail || !says(error, UNREACHABLE))) return undefined;
    if (isMisdirected(error, facts)) return undefined;
    const socket = pathsOf(error, facts).find(({ path }) => /sock|\.s\.PGSQL/.test(path));
    if (socket !== undefined) return says(error, /denied/i) ? undefined : downCallee(calleeAt(socket.path, facts), 'said');
    const callee = calleeOf(error, facts, isUnreachable);
    const isSpecific = addressesIn(error).length > 0 || says(error, UNREACHABLE);
    if (isUnreachable(callee)) return downCallee(callee, confirmedIf(isSpecific && error.countBefore === 0));
    if (says(error, UNREACHABLE))
      return callee.peer?.reach === 'accepted' && addressesIn(error).length > 0 ? undefined : downCallee(callee, 'said');
    return answeringBadly(error, callee, facts);
  },
  fromState(facts) {
    const dependency = othersOf(facts).find(isDown);
    if (dependency !== undefined) return downCallee(componentCallee(dependency), supportBeside(dependency, facts));
    const peer = facts.peers
      .toSorted((a, b) => b.connecting - a.connecting)
      .find(
        ({ reach, connecting, usualConnections }) =>
          (reach === 'refused' || reach === 'silent') && connecting + usualConnections > 0,
      );
    if (peer === undefined) return passedOnByProxy(facts);
    return downCallee(calleeAt(peer.address, facts), peer.connecting > 0 ? 'observed' : 'guessed');
  },
  texts: {
    'cause.dependency-down': 'it depends on {name}, which is down',
    'cause.dependency-down.drops': '{service} drops connections',
    'cause.dependency-down.errors': '{service} answers with errors',
    'cause.dependency-down.rate-limit': '{service} applies a rate limit',
    'cause.dependency-down.serves': 'calls to {name} have failed, although {name} serves now',
    'cause.dependency-down.unreachable': '{service} is down or unreachable',
    'cause.dependency-down.web-page': 'a service answers it with a web page instead of data (it uses {peers})',
    'fix.dependency-down.web-page': 'repeat its request with  curl  to read that page, which is probably an error page',
    'fix.dependency-down': 'start that service, or correct its address and the firewall',
    'fix.dependency-down.component': 'repair {name} first; see  reknit why {name}',
    'fix.dependency-down.serves':
      'check the address that is used for {name}, the network, and its last change in  reknit history',
    'fix.dependency-down.stopped': 'run  reknit start {name}',
    'fix.dependency-down.errors': 'look at the log and the limits of that service',
  },
};

/** A busy host delays a probe by less than this. */
const SLOW_MS_MIN: Millis = 800;

export const isSlowerThanUsual = (ms: Millis, usualMs: Millis): boolean => ms >= Math.max(SLOW_MS_MIN, 5 * usualMs);

const isSlow = ({ probeMs = 0, usualProbeMs = 0, state }: DependencyFacts): boolean =>
  state === 'up' && isSlowerThanUsual(probeMs, usualProbeMs);

function slowCallee({ words, blamed, dependency, peer }: Callee, support: Finding['support'], facts: CauseFacts): Finding {
  const { name, probeMs = 0, usualProbeMs } = dependency ?? {};
  const awaited = facts.waiting?.servers.find(
    ({ address }) => address === peer?.address || dependency?.addresses.includes(address),
  );
  return {
    summary: say('cause.dependency-slow', { service: words }),
    support,
    blamed,
    evidence: [
      dependency && isSlow(dependency)
        ? {
            source: 'history',
            ...(usualProbeMs === undefined
              ? say('evidence.probe-time', { name, duration: describeSpan(probeMs) })
              : say('evidence.slow-probe', { name, duration: describeSpan(probeMs), usual: describeSpan(usualProbeMs) })),
          }
        : undefined,
      awaited && describeWait(awaited),
      peer && !awaited && peer.connections > peer.usualConnections
        ? system(
            say('evidence.peer-connections', { address: peer.address, count: peer.connections, usual: peer.usualConnections }),
          )
        : undefined,
    ],
    ...(dependency && { nextStep: say('fix.dependency-slow.component', { name }) }),
  };
}

/**
 * True if the service that this cause blames is still measured to be down or slow. A lock or a full pool is left out, because a new
 * process takes a while to run into those again.
 */
export function stillHolds({ name, blamed }: RootCause, { peers, dependencies }: CauseFacts): boolean {
  const dependency = blamed?.kind === 'component' ? dependencies.find((each) => each.name === blamed.name) : undefined;
  const peer = peers.find(({ address }) => address === blamed?.name || hostOf(address) === blamed?.name);
  if (name === dependencyDown.name) return isUnreachable({ peer, dependency });
  if (name === nameNotResolved.name) return peer?.reach === 'unresolved';
  if (name === certificateExpired.name) return peer?.certificate?.isExpired === true;
  return name === dependencySlow.name && dependency !== undefined && isSlow(dependency);
}

export const dependencySlow: CauseEntry = {
  name: 'dependency-slow',
  precedence: 410,
  location: 'dependency',
  afterChange: 'load',
  meaning: 'A service that the program calls answers too late, or never.',
  confirmedBy: "that component's own probe takes five times as long as usual, and at least 0.8 s",
  clue: TIMEOUT,
  fromError(error, facts) {
    const isMeasured = ({ dependency }: Callee): boolean => dependency !== undefined && isSlow(dependency);
    const callee = calleeOf(error, facts, (each) => isMeasured(each) || isAwaited(each.peer?.address ?? '', facts));
    if (callee.blamed !== undefined) return slowCallee(callee, confirmedIf(isMeasured(callee)), facts);
    return says(error, /socket|read|connect|http|upstream|url|fetch/i) ? slowCallee(callee, 'guessed', facts) : undefined;
  },
  fromState(facts) {
    const server = stalledServer(facts);
    const stalled = server && calleeAt(server.address, facts);
    const slow = othersOf(facts).find((each) => isSlow(each) && (stalled === undefined || stalled.dependency === each));
    const support = slow && supportBeside(slow, facts);
    if (stalled !== undefined) return slowCallee(stalled, support === 'confirmed' ? support : 'observed', facts);
    if (slow && support) return slowCallee(componentCallee(slow), support, facts);
    const awaited = theOneOf(facts.peers.flatMap(({ address }) => (isAwaited(address, facts) ? calleeAt(address, facts) : [])));
    return awaited && isSilent(facts) ? slowCallee(awaited, 'guessed', facts) : undefined;
  },
  texts: {
    'cause.dependency-slow': '{service} is slow or does not answer',
    'fix.dependency-slow': 'find out what slows that service',
    'fix.dependency-slow.component': 'find out what slows {name}; see  reknit why {name}',
  },
};
