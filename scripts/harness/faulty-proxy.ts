/** A TCP proxy on 127.0.0.1 that can delay, stall and cut its connections. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

/** The bytes that a delayed connection has in flight in each direction: Linux's default limit for a send buffer. */
const WINDOW_BYTES = 4 * 2 ** 20;

export class FaultyProxy {
  /** Where new connections go. Change it to imitate a failover behind one address. */
  targetPort: number;
  /** Bytes forwarded in both directions. */
  forwardedBytes = 0;
  /**
   * Called with each chunk from a client before it is forwarded. It may call `stall` or `cut`, which then apply to that
   * chunk.
   */
  onRequest: (chunk: Buffer) => void = () => undefined;
  /** The local ports of all connections that the proxy has made to a target. */
  readonly sourcePorts = new Set<number | undefined>();
  readonly #delayMs: number;
  readonly #server: Server = createServer({ allowHalfOpen: true }, (client) => this.#accept(client));
  readonly #sockets = new Set<Socket>();
  /** Forwarding actions deferred since `stall`, in order. Undefined unless the proxy is stalled. */
  #held: (() => void)[] | undefined;

  private constructor(targetPort: number, delayMs: number) {
    this.#delayMs = delayMs;
    this.targetPort = targetPort;
  }

  /** `delayMs` is added in each direction. */
  static async start(targetPort: number, delayMs = 0): Promise<FaultyProxy> {
    const proxy = new FaultyProxy(targetPort, delayMs);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get url(): string {
    return `redis://127.0.0.1:${this.port}`;
  }

  /** Forwards nothing until `resume`, not even a close. New connections are accepted and stall too. No byte is lost. */
  stall(): void {
    this.#held ??= [];
  }

  resume(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const forward of held) forward();
  }

  /** The open connections still forward requests, but nothing in the other direction. */
  dropReplies(): void {
    for (const socket of this.#sockets) if (socket.remotePort === this.targetPort) socket.removeAllListeners('data');
  }

  /** Closes all open connections and drops the bytes in flight. New connections still work. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  async close(): Promise<void> {
    this.cut();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #accept(client: Socket): void {
    const target = connect({ host: '127.0.0.1', port: this.targetPort, allowHalfOpen: true });
    target.once('connect', () => this.sourcePorts.add(target.localPort));
    client.on('data', (chunk: Buffer) => this.onRequest(chunk));
    this.#forward(client, target);
    this.#forward(target, client);
  }

  #forward(from: Socket, to: Socket): void {
    this.#sockets.add(from.setNoDelay());
    const windowBytes = this.#delayMs === 0 ? 0 : WINDOW_BYTES;
    let inFlightBytes = 0;
    from.on('data', (chunk: Buffer) => {
      inFlightBytes += chunk.length;
      if (inFlightBytes > windowBytes) from.pause();
      const release = (): void => {
        inFlightBytes -= chunk.length;
        if (inFlightBytes <= windowBytes) from.resume();
      };
      this.#afterDelay(() => {
        if (!to.writable) return release();
        this.forwardedBytes += chunk.length;
        to.write(chunk, release);
      });
    });
    from.on('end', () => this.#afterDelay(() => to.end()));
    from.on('error', () => this.#afterDelay(() => to.destroy()));
    from.on('close', () => this.#sockets.delete(from));
  }

  /** Timers of equal duration fire in order, so bytes are never reordered. */
  #afterDelay(forward: () => void): void {
    if (this.#delayMs === 0) this.#unlessStalled(forward);
    else setTimeout(() => this.#unlessStalled(forward), this.#delayMs);
  }

  #unlessStalled(forward: () => void): void {
    if (this.#held === undefined) forward();
    else this.#held.push(forward);
  }
}
