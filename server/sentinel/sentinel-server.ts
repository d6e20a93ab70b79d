import type { Socket } from 'node:net';
import type { Timer } from '../../cluster/ports/timers.js';
import type { Unready } from '../../cluster/services/readiness.js';
import { RateLimitedLog } from '../../cluster/wire/rate-limited-log.js';
import { LoginDelay } from '../acl/login-delay.js';
import type { Server } from '../commands/server.js';
import { OpenPorts } from '../net/connection/open-ports.js';
import { acceptLikeClientPorts } from '../net/tls/mixed-port.js';
import { ISOLATED_MS, REPEAT_DELAYS_MS } from './limits.js';
import { type Choice, MasterChoice } from './master-choice.js';
import { SentinelConnection } from './sentinel-connection.js';

/**
 * Listens on `sentinel-port`, and tells clients when the master changes. Without a master it closes all connections:
 * node-redis, Predis and Lettuce ask their next Sentinel after a connection error, but not after a reply without a
 * master.
 */
export class SentinelServer {
  readonly #choice: MasterChoice;
  readonly #ports: OpenPorts;
  readonly #loginDelay: LoginDelay;
  /** All TCP sockets, including those in a TLS handshake. */
  readonly #sockets = new Set<Socket>();
  readonly #connections = new Set<SentinelConnection>();
  readonly #repeatTimers = new Set<Timer>();
  #disconnectTimer: Timer | undefined;

  constructor(
    private readonly server: Server,
    private readonly checkReadiness: () => Unready | undefined,
  ) {
    this.#ports = new OpenPorts(new RateLimitedLog(server.clock, server.log), ' for Sentinel clients');
    this.#loginDelay = new LoginDelay(server.clock, () => server.config.loginDelayMaxMs);
    this.#choice = new MasterChoice(
      server,
      () => checkReadiness() === undefined,
      (before) => this.#onChange(before),
    );
  }

  /** Rejects with `ListenError`. */
  async listen(): Promise<void> {
    const { server } = this;
    const { bind, sentinelPort: port, tcpBacklog: backlog } = server.config;
    const accept = acceptLikeClientPorts(server, server.security.sentinel, 'Sentinel', (socket) => this.#admit(socket));
    await this.#ports.listen({ bind, port, backlog }, (socket) => {
      const { maxclients, tcpKeepalive } = server.config;
      if (this.#sockets.size >= maxclients || !this.#choice.current.master.isReady) return void socket.destroy();
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
      socket.setKeepAlive(tcpKeepalive > 0, tcpKeepalive * 1000);
      accept(socket);
    });
  }

  /** Announces a change of readiness without waiting for the next periodic check. */
  readinessChanged(): void {
    this.#choice.update();
  }

  async close(): Promise<void> {
    this.#choice.stop();
    this.#disconnectTimer?.stop();
    for (const timer of this.#repeatTimers) timer.stop();
    const closed = this.#ports.close();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #admit(socket: Socket): void {
    const connection = new SentinelConnection(this.server, socket, this.#choice, this.#loginDelay);
    this.#connections.add(connection);
    socket.once('close', () => this.#connections.delete(connection));
  }

  #onChange(before: Choice): void {
    const { log, node, timers } = this.server;
    const { master } = this.#choice.current;
    const { id, host, isReady } = master;
    this.server.sentinelMaster = isReady && id !== node.membership.self.id ? master : undefined;
    if (isReady) this.#publishChangesSince(before);
    else for (const socket of this.#sockets) socket.destroy();
    if (id !== before.master.id || isReady !== before.master.isReady) {
      if (isReady) log.info({ node: id, host }, 'the Sentinel port names a new master');
      else log.warn({}, 'the Sentinel port closes its connections, because no reachable node is ready');
    }
    const isSelfReady = ({ candidates }: Choice): boolean =>
      candidates.some((candidate) => candidate.id === node.membership.self.id && candidate.isReady);
    if (!isSelfReady(before) || isSelfReady(this.#choice.current)) return;
    this.#disconnectTimer?.stop();
    this.#disconnectTimer = timers.after(ISOLATED_MS, () => this.#disconnectIfIsolated());
  }

  /** Also informs clients that are between their lookup and their subscription. The README explains the timers. */
  #publishChangesSince(before: Choice): void {
    const informed = new Set<SentinelConnection>();
    const inform = (publish: (connection: SentinelConnection) => void): void => {
      for (const connection of this.#connections) {
        if (!connection.isSubscribed || informed.has(connection)) continue;
        informed.add(connection);
        publish(connection);
      }
    };
    inform((connection) => connection.publishChangesSince(before));
    for (const delayMs of REPEAT_DELAYS_MS) {
      const timer = this.server.timers.after(delayMs, () => {
        this.#repeatTimers.delete(timer);
        inform((connection) => connection.publishFailuresSince(before));
      });
      this.#repeatTimers.add(timer);
    }
  }

  /** Most clients ask for the master only when they reconnect, and would otherwise stay on a node without a quorum. */
  #disconnectIfIsolated(): void {
    if (this.checkReadiness()?.state !== 'no quorum') return;
    this.server.log.warn({}, 'disconnecting all clients, so that Sentinel clients move to a node with a quorum');
    for (const client of this.server.clients) if (client.isOnNetwork) client.closeAfterReplies();
  }
}
