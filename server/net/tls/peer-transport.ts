/**
 * HOT PATH (`write`, by `SocketLink`). The TCP transport between nodes, with or without TLS according to the current
 * `tls-cluster` value. Plaintext links come from `node-transport.ts`.
 *
 * - `no`: dials and accepts plaintext.
 * - `accept`: dials plaintext, accepts both.
 * - `prefer`: dials TLS, accepts both.
 * - `yes`: dials and accepts TLS.
 */

import type { Socket } from 'node:net';
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Log } from '../../../cluster/ports/log.js';
import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import type { Link, LinkEvents, Listener, PeerAddress, Transport } from '../../../cluster/ports/transport.js';
import {
  acceptPlain,
  acceptSocket,
  dialPlain,
  listenOn,
  type SocketLink,
} from '../../../cluster/wire/node-transport.js';
import { RateLimitedLog } from '../../../cluster/wire/rate-limited-log.js';
import { ListenError } from '../listen-error.js';
import { LINK_UPGRADE_PERIOD_MS } from './limits.js';
import { dialSecure, logRejection } from './mutual-tls.js';
import type { TransportSecurity } from './transport-security.js';

const UPGRADING_TO_TLS = 'upgrading the link to TLS';

export class PeerTransport implements Transport {
  readonly #security: TransportSecurity;
  readonly #quietLog: RateLimitedLog;
  readonly #timers: Timers;
  /** Plaintext links, mapped to whether this node dialled them. */
  readonly #plain = new Map<SocketLink, boolean>();
  #upgradeTimer: Timer | undefined;

  constructor(
    world: { readonly clock: Clock; readonly timers: Timers; readonly log: Log },
    security: TransportSecurity,
  ) {
    this.#security = security;
    this.#quietLog = new RateLimitedLog(world.clock, world.log);
    this.#timers = world.timers;
    security.onChange(() => this.#upgradeLinks());
  }

  dial(address: PeerAddress, events: LinkEvents): Link {
    const { mode } = this.#security;
    if (mode === 'prefer' || mode === 'yes') return dialSecure(this.#security.dial, address, events);
    return this.#trackPlain(dialPlain(address, events), true);
  }

  async listen(address: PeerAddress, accept: (link: Link) => LinkEvents): Promise<Listener> {
    const acceptor = this.#security.peers;
    acceptor.setHandler({
      admit: (socket) => void acceptSocket(socket, accept),
      acceptsPlain: () => this.#security.mode !== 'yes',
      admitPlain: (socket) => void this.#trackPlain(acceptSocket(socket, accept), false),
      onRejected: (remoteAddress, reason) => logRejection(this.#quietLog, remoteAddress, reason),
    });
    const onConnection = (socket: Socket): void => {
      if (this.#security.mode === 'no') this.#trackPlain(acceptPlain(socket, accept), false);
      else acceptor.accept(socket);
    };
    try {
      return await listenOn(address, onConnection);
    } catch (error) {
      throw ListenError.of(error, address.host, address.port, ' for other nodes (peer-port)');
    }
  }

  #trackPlain(link: SocketLink, isDialled: boolean): SocketLink {
    this.#plain.set(link, isDialled);
    this.#security.plaintextLinks = this.#plain.size;
    link.onClosed(() => {
      this.#plain.delete(link);
      this.#security.plaintextLinks = this.#plain.size;
    });
    return link;
  }

  /**
   * Closes the links that must use TLS from now on, one after the other, so that the node never loses all its peers at
   * once.
   */
  #upgradeLinks(): void {
    this.#upgradeTimer?.stop();
    this.#upgradeTimer = undefined;
    if (this.#nextToUpgrade() === undefined) return;
    this.#upgradeTimer = this.#timers.every(LINK_UPGRADE_PERIOD_MS, () => {
      const link = this.#nextToUpgrade();
      if (link === undefined) this.#upgradeLinks();
      else link.close(UPGRADING_TO_TLS);
    });
  }

  #nextToUpgrade(): SocketLink | undefined {
    const { mode } = this.#security;
    if (mode !== 'prefer' && mode !== 'yes') return undefined;
    for (const [link, isDialled] of this.#plain) if (isDialled || mode === 'yes') return link;
    return undefined;
  }
}
