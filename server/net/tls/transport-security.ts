/** The TLS state of a running node. Reloads it when the files or options change. */
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Log } from '../../../cluster/ports/log.js';
import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import type { Config } from '../../config/config.js';
import type { Settings } from '../../config/settings.js';
import type { CertificateInfo } from './credentials.js';
import { ExpiryMonitor } from './expiry-monitor.js';
import {
  CLIENT_ACCEPTOR_LIMITS,
  EXPIRY_CHECK_PERIOD_MS,
  FILES_POLL_PERIOD_MS,
  PEER_ACCEPTOR_LIMITS,
} from './limits.js';
import { TlsAcceptor } from './tls-acceptor.js';
import { fileStamp, TlsError } from './tls-files.js';
import { readSetup, type TlsSetup, type TlsSide } from './tls-setup.js';

interface SecurityWorld {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
}

/** Redis's error text. As in Redis, the reason appears only in the log. */
const UPDATE_REFUSED = 'Unable to update TLS configuration. Check server logs.';

export class TransportSecurity {
  /** Accepts TLS connections from clients. */
  readonly clients: TlsAcceptor;
  /** Handshakes with the web console's browsers, using the client settings. */
  readonly console: TlsAcceptor;
  /** Accepts TLS connections on the Sentinel port, using the client settings. */
  readonly sentinel: TlsAcceptor;
  /** Accepts TLS connections from peers. */
  readonly peers: TlsAcceptor;
  /** Accepts connections from other sites. */
  readonly links: TlsAcceptor;
  reloads = 0;
  failedReloads = 0;
  /** Current number of unencrypted peer links. Maintained by the transport. */
  plaintextLinks = 0;
  readonly #world: SecurityWorld;
  readonly #settings: Settings;
  readonly #expiry: ExpiryMonitor;
  readonly #timers: readonly Timer[];
  readonly #modeListeners: (() => void)[] = [];
  #setup: TlsSetup;
  /** File stamps at the last load attempt. */
  #stamps: string;
  /** Changed file stamps seen by the last poll, to be confirmed by the next. */
  #pendingStamps: string | undefined;

  /** Loads the configured files. Throws `TlsError` with a user-facing message. */
  constructor(world: SecurityWorld, settings: Settings) {
    this.#world = world;
    this.#settings = settings;
    this.clients = new TlsAcceptor(world.timers, CLIENT_ACCEPTOR_LIMITS);
    this.console = new TlsAcceptor(world.timers, CLIENT_ACCEPTOR_LIMITS);
    this.sentinel = new TlsAcceptor(world.timers, CLIENT_ACCEPTOR_LIMITS);
    this.peers = new TlsAcceptor(world.timers, PEER_ACCEPTOR_LIMITS);
    this.links = new TlsAcceptor(world.timers, PEER_ACCEPTOR_LIMITS);
    this.#expiry = new ExpiryMonitor(world.clock, world.log);
    this.#setup = readSetup(settings.config);
    this.#stamps = this.#currentStamps();
    this.#configureAcceptors(this.#setup);
    settings.addGuard((next, names) => this.#onConfigSet(next, names));
    settings.onChange(() => {
      for (const listener of this.#modeListeners) listener();
    });
    this.#timers = [
      world.timers.every(FILES_POLL_PERIOD_MS, () => this.#pollFiles()),
      world.timers.every(EXPIRY_CHECK_PERIOD_MS, () => this.#expiry.check(this.#certificates())),
    ];
  }

  /** Whether TLS is on for clients, peers or other sites. */
  get isUsed(): boolean {
    return this.#certificates().length > 0;
  }

  /** The current value of `tls-cluster`. */
  get mode(): Config['tlsCluster'] {
    return this.#settings.config.tlsCluster;
  }

  /** Calls `listener` after each change of the options, which may have changed `mode`. */
  onChange(listener: () => void): void {
    this.#modeListeners.push(listener);
  }

  /** The credentials for dialling other nodes, or undefined if TLS is off for peers. */
  get dial(): TlsSide['dial'] | undefined {
    return this.#setup.peers?.dial;
  }

  /** The current value of `tls-link`. */
  get linkMode(): Config['tlsLink'] {
    return this.#settings.config.tlsLink;
  }

  /** The credentials for dialling other sites, or undefined if TLS is off for them. */
  get linkDial(): TlsSide['dial'] | undefined {
    return this.#setup.links?.dial;
  }

  /** The certificates presented to clients, peers and other sites. */
  get certificates(): {
    readonly clients: CertificateInfo | undefined;
    readonly peers: CertificateInfo | undefined;
    readonly links: CertificateInfo | undefined;
  } {
    const { clients, peers, links } = this.#setup;
    return { clients: clients?.certificate, peers: peers?.certificate, links: links?.certificate };
  }

  /** Reloads all files for new connections. If they are invalid, keeps the current settings and returns false. */
  reload(cause: string): boolean {
    this.#stamps = this.#currentStamps();
    const setup = this.#read(this.#settings.config, cause);
    if (setup === undefined) return false;
    this.#apply(setup, cause);
    return true;
  }

  resetCounts(): void {
    this.clients.reset();
    this.peers.reset();
    this.links.reset();
    this.reloads = 0;
    this.failedReloads = 0;
  }

  close(): void {
    for (const timer of this.#timers) timer.stop();
    this.clients.close();
    this.console.close();
    this.sentinel.close();
    this.peers.close();
    this.links.close();
  }

  #onConfigSet(next: Config, names: readonly string[]): string | undefined {
    if (!names.some((name) => name.startsWith('tls-'))) return undefined;
    const cause = 'CONFIG SET';
    const setup = this.#read(next, cause);
    if (setup === undefined) return UPDATE_REFUSED;
    this.#apply(setup, cause);
    return undefined;
  }

  #read(config: Config, cause: string): TlsSetup | undefined {
    try {
      const setup = readSetup(config);
      this.#refuseExpired(setup);
      return setup;
    } catch (error) {
      if (!(error instanceof TlsError)) throw error;
      this.failedReloads++;
      this.#world.log.error({ cause, reason: error.message }, 'TLS reload failed: keeping the previous configuration');
      return undefined;
    }
  }

  /**
   * Rejects a new certificate that has expired. One already in use is exempt, so that other options can still be
   * changed.
   */
  #refuseExpired(setup: TlsSetup): void {
    const inUse = new Set(this.#certificates().map(({ fingerprint }) => fingerprint));
    for (const { subject, fingerprint, notAfterMs } of certificatesOf(setup)) {
      if (inUse.has(fingerprint) || notAfterMs > this.#world.clock.nowMs()) continue;
      throw new TlsError(`the certificate '${subject}' has expired, on ${new Date(notAfterMs).toISOString()}`);
    }
  }

  #apply(setup: TlsSetup, cause: string): void {
    this.#setup = setup;
    this.#stamps = this.#currentStamps();
    this.#pendingStamps = undefined;
    this.reloads++;
    this.#configureAcceptors(setup);
    const shown = (side: TlsSide | undefined) => side && `${side.certificate.subject} ${side.certificate.fingerprint}`;
    this.#world.log.info(
      { cause, clients: shown(setup.clients), peers: shown(setup.peers), links: shown(setup.links) },
      'TLS configuration reloaded: it applies to new connections',
    );
  }

  #configureAcceptors(setup: TlsSetup): void {
    this.clients.configure(setup.clients);
    this.console.configure(setup.clients);
    this.sentinel.configure(setup.clients);
    this.peers.configure(setup.peers);
    this.links.configure(setup.links);
    this.#expiry.check(this.#certificates());
  }

  /** A certificate and its key are not written atomically, so reload only once the files have stopped changing. */
  #pollFiles(): void {
    const stamps = this.#currentStamps();
    if (stamps === this.#stamps) {
      this.#pendingStamps = undefined;
      return;
    }
    if (stamps === this.#pendingStamps) this.reload('files changed');
    else this.#pendingStamps = stamps;
  }

  #currentStamps(): string {
    return this.#setup.paths.map(fileStamp).join(' ');
  }

  #certificates(): CertificateInfo[] {
    return certificatesOf(this.#setup);
  }
}

function certificatesOf({ clients, peers, links }: TlsSetup): CertificateInfo[] {
  return [clients, peers, links].flatMap((side) => (side === undefined ? [] : [side.certificate]));
}
