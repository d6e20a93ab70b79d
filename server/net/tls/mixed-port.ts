import type { Socket } from 'node:net';
import type { Log } from '../../../cluster/ports/log.js';
import type { Config } from '../../config/config.js';
import type { TlsAcceptor } from './tls-acceptor.js';

/** Returns the connection handler of a port that accepts TLS, plaintext or both, matching the client ports. */
export function acceptLikeClientPorts(
  { config, log }: { readonly config: Config; readonly log: Log },
  acceptor: TlsAcceptor,
  purpose: string,
  admit: (socket: Socket) => void,
): (socket: Socket) => void {
  if (config.tlsPort === 0) return admit;
  acceptor.setHandler({
    admit,
    acceptsPlain: () => config.port !== 0,
    admitPlain: admit,
    onRejected: (address, reason) => log.debug({ address, reason }, `rejected a ${purpose} connection`),
  });
  return (socket) => acceptor.accept(socket);
}
