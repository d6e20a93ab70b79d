/**
 * The TCP transport between sites. It uses mutual TLS if that is configured. Plaintext needs loopback or `tls-link no`.
 */
import { connect, type Socket } from 'node:net';
import type { Link, LinkEvents, Listener, PeerAddress, Transport } from '../../../cluster/ports/transport.js';
import type { World } from '../../../cluster/ports/world.js';
import { TimedLookup } from '../../../cluster/wire/node-lookup.js';
import { acceptSocket, listenOn, SocketLink } from '../../../cluster/wire/node-transport.js';
import { RateLimitedLog } from '../../../cluster/wire/rate-limited-log.js';
import { isLoopback } from '../../acl/protected-mode.js';
import { ListenError } from '../listen-error.js';
import { dialSecure, logRejection } from './mutual-tls.js';
import type { TransportSecurity } from './transport-security.js';

const TLS_REQUIRED =
  "TLS: it is required between machines; set the tls-link- options at both sites, or 'tls-link no' on a trusted network";

export class SiteTransport implements Transport {
  readonly #security: TransportSecurity;
  readonly #quietLog: RateLimitedLog;
  readonly #plain = new Map<Socket, SocketLink>();

  constructor({ clock, log }: Pick<World, 'clock' | 'log'>, security: TransportSecurity) {
    this.#security = security;
    this.#quietLog = new RateLimitedLog(clock, log);
    security.onChange(() => {
      for (const [socket, link] of this.#plain) if (!this.#allowsPlain(socket)) link.close('TLS is now required');
    });
  }

  dial(address: PeerAddress, events: LinkEvents): Link {
    const { linkDial } = this.#security;
    if (linkDial !== undefined) return dialSecure(linkDial, address, events);
    const { host, port } = address;
    const lookup = new TimedLookup();
    const socket = connect({ host, port, lookup: lookup.run, noDelay: true });
    const link = new SocketLink(socket, `${host}:${port}`, lookup);
    link.watch(events);
    socket.on('data', (chunk: Buffer) => events.received(chunk));
    // Only the connected socket shows where a host name leads.
    socket.once('connect', () => {
      this.#track(socket, link);
      if (this.#allowsPlain(socket)) events.opened();
      else link.close(TLS_REQUIRED);
    });
    return link;
  }

  async listen(address: PeerAddress, accept: (link: Link) => LinkEvents): Promise<Listener> {
    const acceptor = this.#security.links;
    acceptor.setHandler({
      admit: (socket) => void acceptSocket(socket, accept),
      acceptsPlain: (socket) => this.#allowsPlain(socket),
      admitPlain: (socket) => this.#track(socket, acceptSocket(socket, accept)),
      onRejected: (remoteAddress, reason) => logRejection(this.#quietLog, remoteAddress, reason),
    });
    try {
      return await listenOn(address, (socket) => acceptor.accept(socket));
    } catch (error) {
      throw ListenError.of(error, address.host, address.port, ' for other sites (link-port)');
    }
  }

  #allowsPlain({ localAddress, remoteAddress }: Socket): boolean {
    const { linkDial, linkMode } = this.#security;
    return linkMode === 'no' || (linkDial === undefined && isLoopback(localAddress) && isLoopback(remoteAddress));
  }

  #track(socket: Socket, link: SocketLink): void {
    this.#plain.set(socket, link);
    link.onClosed(() => this.#plain.delete(socket));
  }
}
