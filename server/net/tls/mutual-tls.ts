/** The parts of mutual TLS that the transports between nodes and between sites share. */
import { connect, type SecureContextOptions } from 'node:tls';
import { audit } from '../../../cluster/ports/log.js';
import type { Link, LinkEvents, PeerAddress } from '../../../cluster/ports/transport.js';
import { TimedLookup } from '../../../cluster/wire/node-lookup.js';
import { SocketLink } from '../../../cluster/wire/node-transport.js';
import { LINK_REFUSED, type RateLimitedLog } from '../../../cluster/wire/rate-limited-log.js';
import { serverNameOf } from '../../client/server-name.js';
import { describeDialError } from './handshake-error.js';

const NOT_ACCEPTED = 'TLS: the other end closed the connection; it may not accept the certificate of this node';

export function dialSecure(
  credentials: SecureContextOptions | undefined,
  { host, port }: PeerAddress,
  events: LinkEvents,
): Link {
  const lookup = new TimedLookup();
  // The other end proves its identity with the shared secret, not by its host name.
  const socket = connect({
    ...credentials,
    host,
    port,
    servername: serverNameOf(host),
    lookup: lookup.run,
    checkServerIdentity: () => undefined,
  });
  socket.setNoDelay(true);
  // In TLS 1.3, the dialler's handshake ends before the listener has checked its certificate.
  let awaitsAcceptance = false;
  const link = new SocketLink(socket, `${host}:${port}`, lookup, (error) =>
    awaitsAcceptance && error.syscall !== undefined ? NOT_ACCEPTED : describeDialError(error),
  );
  const { endText } = link;
  link.endText = NOT_ACCEPTED;
  link.watch(events);
  socket.once('secureConnect', () => {
    awaitsAcceptance = true;
    events.opened();
  });
  socket.once('data', () => {
    awaitsAcceptance = false;
    link.endText = endText;
  });
  socket.on('data', (chunk: Buffer) => events.received(chunk));
  return link;
}

export function logRejection(log: RateLimitedLog, remoteAddress: string, reason: string): void {
  // Rate-limit by host, because each attempt comes from a different port.
  const host = remoteAddress.slice(0, remoteAddress.lastIndexOf(':'));
  const fields = { ...audit(undefined, remoteAddress, LINK_REFUSED), reason: `TLS: ${reason}` };
  log.warn(`${host} ${reason}`, fields, 'a link was refused');
}
