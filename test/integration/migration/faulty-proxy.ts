/** A TCP proxy on 127.0.0.1 that a test can stall and cut. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

export class FaultyProxy {
  /** Where new connections go. Change it to imitate a failover behind one address. */
  targetPort: number;
  /** Bytes forwarded in both directions. */
  forwardedBytes = 0;
  /** Called with each chunk from a client before it is forwarded. It may call `stall` or `cut`, which then apply to that chunk. */
  onRequest: (chunk: Buffer) => void = () => undefined;
  readonly #server: Server = createServer({ allowHalfOpen: true }, (client) => this.#accept(client));
  readonly #sockets = new Set<Socket>();
  /** Forwarding actions deferred since `stall`, in order. Undefined unless the proxy is stalled. */
  #held: (() => void)[] | undefined;

  private constructor(targetPort: number) {
    this.targetPort = targetPort;
  }

  static async start(targetPort: number): Promise<FaultyProxy> {
    const proxy = new FaultyProxy(targetPort);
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
    client.on('data', (chunk) => this.onRequest(chunk));
    this.#forward(client, target);
    this.#forward(target, client);
  }

  #forward(from: Socket, to: Socket): void {
    this.#sockets.add(from.setNoDelay());
    from.on('data', (chunk) => {
      from.pause();
      this.#unlessStalled(() => {
        if (!to.writable) return void from.resume();
        this.forwardedBytes += chunk.length;
        to.write(chunk, () => from.resume());
      });
    });
    from.on('end', () => this.#unlessStalled(() => to.end()));
    from.on('error', () => this.#unlessStalled(() => to.destroy()));
    from.on('close', () => this.#sockets.delete(from));
  }

  #unlessStalled(forward: () => void): void {
    if (this.#held === undefined) forward();
    else this.#held.push(forward);
  }
}
