import type { ClientState } from './client-state.js';

const US_PER_S = 1_000_000;

/** The connection data that `CLIENT LIST` shows in addition to `ClientState`. */
interface ListedClient extends ClientState {
  readonly id: number;
  readonly address: string;
  readonly localAddress: string;
  readonly createdUs: number;
  readonly lastInteractionUs: number;
  /** Buffered request bytes, and whether reading is paused. */
  readonly requestBytes: number;
  readonly isHeld: boolean;
  /** Reply bytes in the output buffer, and all reply bytes not yet accepted by the kernel. */
  readonly out: { readonly length: number };
  readonly queuedBytes: number;
  /** Number of commands awaiting a reply. */
  readonly outstanding: number;
  readonly isClosed: boolean;
  /** Totals since the client connected. */
  readonly bytesIn: number;
  readonly commandCount: number;
  /** The Unix socket path, if the client connected through one. */
  readonly path?: string | undefined;
}

/** One field of a line of `CLIENT LIST`. */
type ClientField = readonly [name: string, value: (connection: ListedClient, nowUs: number) => string | number];

/**
 * The fields of Redis 7.0.15 in order, followed by those of later versions. Fields that don't apply have the value that
 * Redis shows for an unused feature. Node has no public API for a socket's descriptor, so `fd` is -1, as in Redis for a
 * client without one.
 */
const FIELDS: readonly ClientField[] = [
  ['id', (c) => c.id],
  ['addr', (c) => c.address],
  ['laddr', (c) => c.localAddress],
  ['fd', () => -1],
  ['name', (c) => c.name],
  ['age', (c, nowUs) => Math.trunc((nowUs - c.createdUs) / US_PER_S)],
  ['idle', (c, nowUs) => Math.trunc((nowUs - c.lastInteractionUs) / US_PER_S)],
  ['flags', flagsOf],
  ['db', (c) => c.selected],
  ['sub', (c) => c.subscriptions?.count('channel') ?? 0],
  ['psub', (c) => c.subscriptions?.count('pattern') ?? 0],
  ['ssub', (c) => c.subscriptions?.count('shard') ?? 0],
  ['multi', (c) => c.transaction?.requests.length ?? (c.execution?.commandCount || -1)],
  ['qbuf', (c) => c.requestBytes],
  ['qbuf-free', () => 0],
  ['argv-mem', () => 0],
  ['multi-mem', () => 0],
  ['rbs', (c) => c.out.length],
  ['rbp', (c) => c.out.length],
  ['obl', (c) => c.out.length],
  ['oll', (c) => c.outstanding],
  ['omem', (c) => c.queuedBytes],
  ['tot-mem', (c) => c.queuedBytes + c.requestBytes],
  ['events', (c) => `${c.isHeld ? '' : 'r'}${c.queuedBytes > 0 ? 'w' : ''}`],
  ['cmd', (c) => (c.lastCommand === '' ? 'NULL' : c.lastCommand)],
  ['user', (c) => Buffer.from(c.login.user.name, 'latin1').toString()],
  ['redir', (c) => c.tracker?.options.redirect ?? -1],
  ['resp', (c) => c.resp],
  ['lib-name', (c) => c.libraryName],
  ['lib-ver', (c) => c.libraryVersion],
  ['capa', (c) => c.capabilities],
  ['watch', (c) => c.watched.keys.length],
  ['io-thread', () => 0],
  ['tot-net-in', (c) => c.bytesIn],
  ['tot-cmds', (c) => c.commandCount],
];

/** Formats one client for `CLIENT LIST` and `CLIENT INFO`, without a trailing newline. */
export function formatClientInfo(connection: ListedClient, nowUs: number): string {
  return FIELDS.map(([name, value]) => `${name}=${value(connection, nowUs)}`).join(' ');
}

/** Redis's letters for the client's state; `N` if there are none. */
export function flagsOf(connection: ListedClient): string {
  const letters =
    (connection.replica !== undefined ? 'S' : '') +
    (connection.isMonitor ? 'O' : '') +
    (connection.subscriptions === undefined ? '' : 'P') +
    (connection.block === undefined ? '' : 'b') +
    (connection.tracker === undefined ? '' : 't') +
    (connection.tracker?.isBroken === true ? 'R' : '') +
    (connection.tracker?.options.isBroadcast === true ? 'B' : '') +
    (connection.path === undefined ? '' : 'U') +
    (connection.isReadonly ? 'r' : '') +
    (connection.isInTransaction ? 'x' : '') +
    (connection.isClosed ? 'c' : '') +
    (connection.isNoEvict ? 'e' : '') +
    (connection.isNoTouch ? 'T' : '');
  return letters === '' ? 'N' : letters;
}
