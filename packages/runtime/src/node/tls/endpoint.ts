// TLS for the sockets that one endpoint accepts and dials. A socket is handed on only after the other side's certificate has
// passed every check. A failure is logged here, and the other side is told the reason.

import { isIP, type Socket } from 'node:net';
import { setImmediate } from 'node:timers';
import { connect, type SecureContext, TLSSocket } from 'node:tls';
import type { CertificateUsage, Millis } from '@reknit/base';
import type { Logger } from '../../logger.js';
import { remoteAddressOf } from '../session.js';
import { coversAddress, judgeCertificate, UNVERIFIED, type Verdict } from './certificate-checks.js';
import { type Credentials, loadRevoked, opensslReason } from './credentials.js';
import { FailureLog } from './failure-log.js';
import { HandshakeQueue, type PacedHandshake } from './handshake-queue.js';
import { HandshakeTimer } from './handshake-timer.js';
import { followCredentials, Reloading } from './reloading.js';
import type { IssuerAndSerial } from './revocation-list.js';
import { checkTlsSettings, type TlsSettings } from './settings.js';
import { endWith, http1Refusal, readSessionVerdict, refuseHttp2, sessionVerdict } from './verdicts.js';

export interface TlsOptions {
  readonly log: Logger;
  /** The endpoint's name in log lines. */
  readonly endpoint: 'client' | 'peer' | 'metrics' | 'agent' | 'dashboard' | 'tunnel';
  /** The names and addresses at which others reach it. A renewed certificate that drops one of them is refused. */
  readonly hosts?: readonly string[] | undefined;
}

export interface TlsPeer {
  /** The common name of the client's certificate, if one was verified and has one. */
  readonly commonName: string | undefined;
}

export interface Tls {
  /**
   * Runs the handshake on a socket that an HTTP listener has accepted. `done` is called only on success; otherwise the socket is
   * destroyed. Destroying the socket cancels the handshake.
   */
  readonly secure: (socket: Socket, done: (socket: TLSSocket, peer: TlsPeer) => void) => void;
  /** Like `secure`, for a listener that does not speak HTTP/2. */
  secureHttp1(socket: Socket, done: (socket: TLSSocket) => void): void;
  /** Like `secure`, for a session of the `Network`. The socket is handed on paused. */
  acceptSession(socket: Socket, done: (socket: TLSSocket) => void): void;
  /** The counterpart of `acceptSession` for a socket that has connected. The caller sets the time limit. */
  dialSession(socket: Socket, host: string, done: (socket: TLSSocket) => void, failed?: (reason: string) => void): void;
  /** Returns the current certificate and authorities, for a connection that the caller makes and Node verifies. */
  dialContext(): SecureContext;
}

/** Throws TlsError if the settings or their files cannot be used. */
export const createTls = (settings: TlsSettings, options: TlsOptions): Tls => new TlsEndpoint(settings, options);

const HANDSHAKE_TIMEOUT: Millis = 10_000;
/** The type of the record with which every TLS connection begins. */
const HANDSHAKE_RECORD = 0x16;
const NOT_TLS = 'this port expects TLS, and the client sent plain text; use https://';

/** What differs between HTTP and sessions while a connection is accepted. */
interface Protocol {
  readonly alpn: readonly string[] | undefined;
  refuse(socket: TLSSocket, reason: string): void;
  /** Calls back with the client's reason for refusing this server, or with ''. */
  confirm(socket: TLSSocket, done: (reason: string) => void): void;
}

const HTTP: Protocol = {
  alpn: ['h2', 'http/1.1'],
  refuse(socket, reason) {
    if (socket.alpnProtocol === 'h2') return refuseHttp2(socket, reason);
    const code = socket.getPeerCertificate()?.raw === undefined ? undefined : 'error.certificate-refused';
    endWith(socket, http1Refusal('403 Forbidden', reason, code));
  },
  confirm: (_socket, done) => done(''),
};

const HTTP_1: Protocol = { ...HTTP, alpn: ['http/1.1'] };

const SESSION: Protocol = {
  alpn: undefined,
  refuse: (socket, reason) => endWith(socket, sessionVerdict(reason)),
  confirm: (socket, done) => {
    socket.write(sessionVerdict(''));
    readSessionVerdict(socket, done);
  },
};

/** One connection that is being accepted. */
interface Handshake {
  readonly socket: Socket;
  readonly protocol: Protocol;
  /** Logs only the first reason. */
  reject(reason: string): void;
  succeed(socket: TLSSocket, peer: TlsPeer): void;
}

class TlsEndpoint implements Tls {
  readonly #settings: TlsSettings;
  readonly #name: string;
  readonly #serving: Reloading<Credentials>;
  readonly #dialling: Reloading<Credentials>;
  readonly #revoked: Reloading<ReadonlySet<IssuerAndSerial>> | undefined;
  readonly #failures: FailureLog;
  readonly #queue = new HandshakeQueue();

  constructor(settings: TlsSettings, { log, endpoint, hosts }: TlsOptions) {
    checkTlsSettings(settings);
    const { clientCertFile, clientKeyFile, crlFile } = settings;
    const dialsWithIt = clientCertFile === undefined && ['peer', 'agent', 'tunnel'].includes(endpoint);
    const usages: readonly CertificateUsage[] = dialsWithIt ? ['serverAuth', 'clientAuth'] : ['serverAuth'];
    // Peers have the same list of allowed names, and apply it to us.
    const commonNames = endpoint === 'peer' ? settings.allowedCommonNames : undefined;
    const forDialling = { ...settings, certFile: clientCertFile, keyFile: clientKeyFile };
    this.#settings = settings;
    this.#name = endpoint;
    this.#serving = followCredentials(settings, { usages, hosts, commonNames }, log);
    this.#dialling =
      clientCertFile === undefined ? this.#serving : followCredentials(forDialling, { usages: ['clientAuth'], commonNames }, log);
    this.#revoked = crlFile === undefined ? undefined : new Reloading([crlFile], () => loadRevoked(crlFile), log);
    this.#failures = new FailureLog(log);
  }

  readonly secure: Tls['secure'] = (socket, done) => this.#accept(socket, HTTP, done);

  secureHttp1(socket: Socket, done: (socket: TLSSocket) => void): void {
    this.#accept(socket, HTTP_1, done);
  }

  acceptSession(socket: Socket, done: (socket: TLSSocket) => void): void {
    this.#accept(socket, SESSION, done);
  }

  dialSession(socket: Socket, host: string, done: (socket: TLSSocket) => void, failed?: (reason: string) => void): void {
    const remoteAddress = remoteAddressOf(socket);
    const report = firstOnly((reason) => {
      this.#failures.report(`TLS to ${this.#name} failed`, remoteAddress, reason);
      failed?.(reason);
    });
    const name = isIP(host) === 0 ? { servername: host } : {};
    // The certificate is judged below, so that the server can be told the reason. Nothing else is sent before that.
    const options = { rejectUnauthorized: false, checkServerIdentity: () => undefined };
    const secured = connect({ socket, secureContext: this.dialContext(), ...name, ...options });
    const onError = (error: Error): void => {
      const cure = this.#name === 'tunnel' ? 'another program may have that port' : 'check that it listens with https://';
      report(isHangUp(error) ? `it ended the handshake; ${cure}` : explainFailure(error));
      secured.destroy();
    };
    secured.on('error', onError).once('secureConnect', () => {
      const expectation = { settings: this.#settings, revoked: this.#revoked?.current(), serverName: host };
      const verdict = this.#settings.skipVerify === true ? UNVERIFIED : judgeCertificate(secured, expectation);
      if (verdict.kind === 'refused') {
        report(verdict.reason);
        return endWith(secured, sessionVerdict(verdict.reason));
      }
      SESSION.confirm(secured, (reason) => {
        if (reason === '') return done(secured.off('error', onError));
        report(`it refuses the connection: ${reason}`);
        secured.destroy();
      });
    });
  }

  dialContext(): SecureContext {
    return this.#dialling.current().context;
  }

  /** The rule is etcd's. A list of allowed names would otherwise be without effect, so it demands a certificate too. */
  get #demandsCertificate(): boolean {
    const { clientCertAuth, trustedCaFile, allowedCommonNames = [], allowedHostnames = [] } = this.#settings;
    return clientCertAuth === true || trustedCaFile !== undefined || allowedCommonNames.length + allowedHostnames.length > 0;
  }

  #accept(socket: Socket, protocol: Protocol, done: (socket: TLSSocket, peer: TlsPeer) => void): void {
    const remoteAddress = remoteAddressOf(socket);
    const message = `rejected connection on ${this.#name} endpoint`;
    const reject = firstOnly((reason) => this.#failures.report(message, remoteAddress, reason));
    const limit = this.#settings.handshakeTimeoutMs ?? HANDSHAKE_TIMEOUT;
    const timer = new HandshakeTimer(limit, () => {
      reject(`the handshake was not complete after ${limit} ms`);
      socket.destroy();
    });
    const succeed: Handshake['succeed'] = (secured, peer) => {
      timer.end();
      done(secured, peer);
    };
    socket.on('error', () => socket.destroy()).once('close', () => timer.end());
    // A connection enters the queue with its first bytes, since only then is there anything to compute.
    socket.once('readable', () => {
      const first: Buffer | null = socket.read();
      // A probe that only checks the port closes without a byte, and is not worth a log line.
      if (first === null) return void socket.destroy();
      if (first[0] !== HANDSHAKE_RECORD) {
        reject(NOT_TLS);
        if (protocol === SESSION) return void socket.destroy();
        if (!first.includes('PRI * HTTP/2')) return endWith(socket, http1Refusal('400 Bad Request', NOT_TLS));
        socket.unshift(first);
        return refuseHttp2(socket, NOT_TLS);
      }
      // After a stall most clients in the backlog have given up. Their handshakes would take so long that the later ones give up
      // too. The end of a connection shows one turn after its bytes, and only while those are not put back.
      const abandon = (): void => void socket.destroy();
      socket.once('end', abandon);
      let secured: TLSSocket | undefined;
      const leave = (): void => this.#queue.remove(paced);
      const paced: PacedHandshake = {
        start: () => {
          if (socket.destroyed) return;
          socket.off('end', abandon).unshift(first);
          timer.run();
          secured = this.#shakeHands({ socket, protocol, reject, succeed }, leave);
        },
        setReading: (reading) => {
          if (reading) timer.run();
          else timer.hold();
          setReading(secured, reading);
        },
      };
      timer.hold();
      setImmediate(() => socket.destroyed || this.#queue.add(paced));
      socket.once('close', leave);
    });
  }

  #shakeHands(handshake: Handshake, ended: () => void): TLSSocket {
    const { socket, protocol } = handshake;
    const secured = new TLSSocket(socket, {
      isServer: true,
      secureContext: this.#serving.current().context,
      requestCert: this.#demandsCertificate,
      // This makes OpenSSL refuse a client without a certificate, with the proper alert. It does not judge one that is shown.
      rejectUnauthorized: this.#demandsCertificate,
      ...(protocol.alpn === undefined ? {} : { ALPNProtocols: [...protocol.alpn] }),
    });
    const onError = (error: Error): void => {
      ended();
      if (!isHangUp(error)) handshake.reject(explainFailure(error));
      secured.destroy();
    };
    const onEnd = (): void => void secured.destroy();
    const conclude = (verdict: Verdict): void => {
      if (secured.destroyed) return;
      if (verdict.kind === 'refused') {
        handshake.reject(verdict.reason);
        return protocol.refuse(secured, verdict.reason);
      }
      protocol.confirm(secured, (reason) => {
        if (reason === '') return handshake.succeed(secured.off('error', onError).off('end', onEnd), verdict);
        handshake.reject(`the client refuses the connection: ${reason}`);
        secured.destroy();
      });
    };
    releaseErrors(secured).on('error', onError).on('end', onEnd);
    secured.once('secure', () => {
      // Only a `tls.Server` clears this flag, and `node:http2` waits while it is set.
      Object.assign(secured, { secureConnecting: false });
      ended();
      this.#judgeClient(secured, conclude);
    });
    return secured;
  }

  #judgeClient(socket: TLSSocket, conclude: (verdict: Verdict) => void): void {
    if (!this.#demandsCertificate) return conclude(UNVERIFIED);
    const verdict = judgeCertificate(socket, { settings: this.#settings, revoked: this.#revoked?.current() });
    const address = socket.remoteAddress;
    if (verdict.kind === 'refused' || this.#settings.checkClientAddress !== true || address === undefined)
      return conclude(verdict);
    const reason = `the client certificate is valid for ${verdict.hosts.join(', ')}, but the connection comes from ${address}`;
    void coversAddress(verdict.hosts, address).then((covers) => conclude(covers ? verdict : { kind: 'refused', reason }));
  }
}

/**
 * Node keeps the TLS errors of a server's socket to itself until a `tls.Server` releases them. Without this, a damaged record
 * after the handshake would leave the connection open and silent.
 */
function releaseErrors(socket: TLSSocket): TLSSocket {
  (socket as TLSSocket & { _releaseControl(): void })._releaseControl();
  return socket;
}

/** `pause()` does not reach a handshake, because OpenSSL reads below the stream. */
function setReading(socket: TLSSocket | undefined, reading: boolean): void {
  const handle = (socket as { _handle?: { readStart(): void; readStop(): void } | null } | undefined)?._handle;
  if (reading) handle?.readStart();
  else handle?.readStop();
}

const isHangUp = ({ code }: NodeJS.ErrnoException): boolean => code === 'ECONNRESET' || code === 'EPIPE';

function explainFailure(error: Error): string {
  const reason = opensslReason(error);
  if (/wrong version number|packet length too long/.test(reason)) return 'the other side does not speak TLS on this port';
  if (/did not return a certificate/.test(reason)) return 'the client did not provide a certificate';
  return / alert /.test(reason) ? `the other side reports: ${reason.replace(/^.* alert /, '')}` : reason;
}

function firstOnly(report: (reason: string) => void): (reason: string) => void {
  let reported = false;
  return (reason) => {
    if (!reported) report(reason);
    reported = true;
  };
}
