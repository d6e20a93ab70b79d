import { Redis } from 'ioredis';

const END = 'end';

/** Expiry events arrive up to a second late, so they cannot be attributed to a command. */
const EXPIRED = /^__keyevent@\d+__:expired | expired$/;

/** Collects a server's keyspace notifications, except `expired` events. */
export class EventCollector {
  #received: string[] = [];
  #markerCount = 0;
  #wake: () => void = () => undefined;

  private constructor(
    private readonly subscriber: Redis,
    private readonly publishers: readonly Redis[],
  ) {
    subscriber.on('pmessageBuffer', (_pattern, channel: Buffer, message: Buffer) => {
      const event = `${channel.toString('latin1')} ${message.toString('latin1')}`;
      if (EXPIRED.test(event)) return;
      this.#received.push(event);
      this.#wake();
    });
  }

  /** Subscribes at `port`. For a cluster, `otherPorts` are the other nodes that may send events. */
  static async open(port: number, ...otherPorts: readonly number[]): Promise<EventCollector> {
    const collector = new EventCollector(
      new Redis({ port }),
      [port, ...otherPorts].map((each) => new Redis({ port: each })),
    );
    await collector.subscriber.psubscribe('__*key*__:*', END);
    return collector;
  }

  /** Returns the events received since the last call. */
  async take(): Promise<string[]> {
    const marker = `${END} ${this.#markerCount++}`;
    await Promise.all(this.publishers.map((publisher) => publisher.publish(END, marker.slice(END.length + 1))));
    while (this.#received.filter((event) => event === marker).length < this.publishers.length) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const events = this.#received.filter((event) => event !== marker);
    this.#received = [];
    return events;
  }

  close(): void {
    this.subscriber.disconnect();
    for (const publisher of this.publishers) publisher.disconnect();
  }
}
