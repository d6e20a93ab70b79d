/** The subclass of ioredis's `Redis`. The instance itself is the home connection. */
import type { Callback, Command, Redis, RedisOptions } from 'ioredis';
import { Router } from './router.js';

type Pipeline = Parameters<Redis['sendCommand']>[1];
type CommandItem = Parameters<Redis['handleReconnection']>[1];
type ReadyCheck = (error: Error | null, info?: Record<string, string>) => void;

/** The members of ioredis 5 and 6 that the subclass uses. Its declarations hide some of them. */
interface Internals extends Pick<Redis, 'options' | 'status'> {
  connector: { options: RedisOptions };
  sendCommand(command: Command, pipeline?: Pipeline): unknown;
  connect(callback?: Callback<void>): Promise<void>;
  disconnect(reconnect?: boolean): void;
  handleReconnection(error: Error, item: CommandItem): void;
  setStatus(status: string, argument?: unknown): void;
  _readyCheck(callback: ReadyCheck): void;
}

/** With these options, the client does not choose its node, or has state that links would lack. */
const PLAIN_OPTIONS = ['path', 'sentinels', 'Connector', 'monitor', 'himportFieldsets'] as const;

/** `Plain` is the application's `Redis` class. */
export function routingClient(Plain: typeof Redis): typeof Redis {
  const Base = Plain as unknown as new (...args: unknown[]) => Internals;

  class RoutingRedis extends Base {
    /** Undefined while ioredis's constructor runs. Not `#private`, because libraries wrap clients in proxies. */
    declare private router: Router | undefined;
    declare private disconnections: number;

    static createClient(...args: unknown[]): RoutingRedis {
      return new RoutingRedis(...args);
    }

    constructor(...args: unknown[]) {
      super(...args);
      const isPlain = PLAIN_OPTIONS.some((name) => this.options[name]);
      const router = isPlain ? undefined : new Router(Plain, this as never, (command) => super.sendCommand(command));
      Object.defineProperties(this, {
        router: { value: router, writable: true },
        disconnections: { value: 0, writable: true },
      });
    }

    override sendCommand(command: Command, pipeline?: Pipeline): unknown {
      return this.router?.take(command, pipeline) ? command.promise : super.sendCommand(command, pipeline);
    }

    /** The copy starts at the current home, because the configured node may be gone. */
    duplicate(override?: RedisOptions): RoutingRedis {
      const keepsServer = override?.host === undefined && override?.port === undefined;
      return new RoutingRedis({ ...this.options, ...(keepsServer && this.router?.endpoint), ...override });
    }

    override connect(callback?: Callback<void>): Promise<void> {
      const { router, status, disconnections } = this;
      if (router === undefined || !['reconnecting', 'close', 'end'].includes(status)) return super.connect(callback);
      const connected = new Promise<void>((resolve, reject) =>
        router.whenDrained((spare) => {
          if (disconnections !== this.disconnections) return reject(new Error('Connection is closed.'));
          const { host = 'localhost', port = 6379 } = spare ?? this.options;
          router.moveTo({ host, port });
          this.connector.options = spare === undefined ? this.options : { ...this.options, ...spare };
          resolve(super.connect());
        }),
      );
      if (callback) connected.then(() => callback(null), callback);
      return connected;
    }

    override disconnect(reconnect = false): void {
      const { router } = this;
      if (reconnect || router === undefined) {
        super.disconnect(reconnect);
        return;
      }
      this.disconnections++;
      router.whenSent(() => {
        router.close();
        super.disconnect();
      });
    }

    override setStatus(status: string, argument?: unknown): void {
      super.setStatus(status, argument);
      if (status === 'ready') this.router?.onHomeReady();
      else if (status === 'close') this.router?.onHomeClosed();
      else if (status === 'reconnecting') this.router?.onHomeReconnecting();
      else if (status === 'end') this.router?.close();
    }

    /** Another server never gets a command that the application did not send, unless its `INFO` cannot be read. */
    override _readyCheck(callback: ReadyCheck): void {
      super._readyCheck((error, info) => {
        if (this.router !== undefined && info?.redis_version !== undefined)
          this.router.discovery.isOffered = info.cartwheel_version !== undefined;
        callback(error, info);
      });
    }

    override handleReconnection(error: Error, item: CommandItem): void {
      const { router } = this;
      if (item.command === (router?.discovery.request as unknown)) {
        item.command.reject(error);
        return;
      }
      // `reconnectOnError` may send the command again, which already has its place in the order.
      this.router = undefined;
      try {
        super.handleReconnection(error, item);
      } finally {
        this.router = router;
      }
    }
  }
  // Libraries recognize a client by the name of its class.
  return Object.defineProperty(RoutingRedis, 'name', { value: Plain.name }) as unknown as typeof Plain;
}
