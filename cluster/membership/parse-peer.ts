import type { PeerAddress } from '../ports/transport.js';

/** A node address parsed from the configuration syntax `host:port@peerport/zone`. */
export interface ParsedPeer {
  /** A name or an address, in lower case and without brackets. */
  readonly host: string;
  /** The client (RESP) port. */
  readonly port: number;
  readonly peerPort: number;
  /** '' if no zone is given. */
  readonly zone: string;
}

/** The default offset from the client port to the peer port, as for the Redis cluster bus. */
export const PEER_PORT_OFFSET = 10000;

const PORT_MAX = 65535;

// An IPv6 address is enclosed in brackets, to distinguish its colons from the port separator.
const PEER_PATTERN =
  /^(?:\[(?<address>[0-9a-fA-F.]*:[0-9a-fA-F:.]+)\]|(?<name>[^\s:@[\]]+)):(?<port>\d{1,5})(?:@(?<peerPort>\d{1,5}))?(?:\/(?<zone>[^\s/,]+))?$/;

/**
 * Parses `host:port@peerport/zone`, e.g. `10.0.0.1:7001@17001/east`, `node-1:7001` or `[::1]:7001@17001`. The peer port
 * defaults to port + 10000, and the zone to ''. Returns an error message for invalid input.
 */
export function parsePeer(text: string): ParsedPeer | string {
  const groups = PEER_PATTERN.exec(text)?.groups;
  if (groups === undefined) return `'${text}' is not of the form host:port@peerport/zone`;
  const port = Number(groups.port);
  const peerPort = groups.peerPort === undefined ? port + PEER_PORT_OFFSET : Number(groups.peerPort);
  const error =
    portError(port) ?? (groups.peerPort === undefined ? impliedPeerPortError(port) : peerPortError(peerPort));
  if (error !== undefined) return `'${text}': ${error}`;
  if (port === peerPort) return `'${text}': the port and the peer port are the same`;
  return { host: normalizeHost(groups.address ?? groups.name ?? ''), port, peerPort, zone: groups.zone ?? '' };
}

const SEED_PATTERN = /^(?:\[(?<address>[0-9a-fA-F.]*:[0-9a-fA-F:.]+)\]|(?<name>[^\s:@[\]]+)):(?<port>\d{1,5})$/;

/**
 * Parses a seed address: `host:peerport`, e.g. `10.0.0.1:17001` or `[::1]:17001`, or the peer list form
 * `host:port@peerport`. Returns an error message for invalid input.
 */
export function parseSeed(text: string): PeerAddress | string {
  if (text.includes('@')) {
    const peer = parsePeer(text);
    return typeof peer === 'string' ? peer : { host: peer.host, port: peer.peerPort };
  }
  const groups = SEED_PATTERN.exec(text)?.groups;
  if (groups === undefined) return `'${text}' is not of the form host:peerport`;
  const port = Number(groups.port);
  const error = peerPortError(port);
  if (error !== undefined) return `'${text}': ${error}`;
  return { host: normalizeHost(groups.address ?? groups.name ?? ''), port };
}

/** Returns the canonical form of a host, from which node ids are derived. */
export function normalizeHost(host: string): string {
  return host.replace(/^\[(.*)\]$/, '$1').toLowerCase();
}

function portError(port: number): string | undefined {
  return port >= 1 && port <= PORT_MAX ? undefined : `the port must be from 1 to ${PORT_MAX}`;
}

function peerPortError(port: number): string | undefined {
  return port >= 1 && port <= PORT_MAX ? undefined : `the peer port must be from 1 to ${PORT_MAX}`;
}

function impliedPeerPortError(port: number): string | undefined {
  if (port + PEER_PORT_OFFSET <= PORT_MAX) return undefined;
  return `port + ${PEER_PORT_OFFSET} is above ${PORT_MAX}: name the peer port (host:port@peerport)`;
}
