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
    private readonly publisher: Redis,
  ) {
    subscriber.on('pmessageBuffer', (_pattern, channel: Buffer, message: Buffer) => {
      const event = `${channel.toString('latin1')} ${message.toString('latin1')}`;
      if (EXPIRED.test(event)) return;
      this.#received.push(event);
      this.#wake();
    });
  }

  static async open(port: number): Promise<EventCollector> {
    const collector = new EventCollector(new Redis({ port }), new Redis({ port }));
    await collector.subscriber.psubscribe('__key*__:*', END);
    return collector;
  }

  /** Returns the events received since the last call. */
  async take(): Promise<string[]> {
    const marker = `${END} ${this.#markerCount++}`;
    await this.publisher.publish(END, marker.slice(END.length + 1));
    while (this.#received.at(-1) !== marker) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const events = this.#received.slice(0, -1);
    this.#received = [];
    return events;
  }

  close(): void {
    this.subscriber.disconnect();
    this.publisher.disconnect();
  }
}
