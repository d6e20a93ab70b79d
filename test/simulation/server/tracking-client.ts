/** A client with `CLIENT TRACKING` that records its invalidations. */
import assert from 'node:assert/strict';
import type { Machine } from '../world/machine.js';
import { type Client, type Command, stringsOf } from './client.js';
import type { Stage } from './stage.js';

export class TrackingClient {
  /** The keys of each invalidation, or null for all. */
  readonly received: (string[] | null)[] = [];
  readonly #reads = new Map<string, Command>();

  private constructor(
    readonly client: Client,
    private readonly isOptIn: boolean,
  ) {}

  /** With `REDIRECT` in `mode`, the target is at a random node. */
  static async open(stage: Stage, mode = '', machine?: Machine): Promise<TrackingClient> {
    const client = await stage.connect(machine && [machine]);
    const tracking = new TrackingClient(client, mode.includes('OPTIN'));
    const listener = mode.includes('REDIRECT') ? await stage.connect() : client;
    listener.onPush = (push) => tracking.#invalidated(push.at(-1));
    const [id] = await listener.pipeline([
      ['CLIENT', 'ID'],
      ['HELLO', 3],
    ]);
    const options = mode.replace('REDIRECT', `REDIRECT ${id.value}`).split(' ').filter(Boolean);
    assert.equal((await client.call('CLIENT', 'TRACKING', 'ON', ...options)).value, 'OK');
    return tracking;
  }

  countOf(key: string): number {
    return this.received.flat().filter((name) => name === key).length;
  }

  /** Whether the key, or the whole cache, has been invalidated. */
  hasLost(key: string): boolean {
    return this.countOf(key) > 0 || this.received.includes(null);
  }

  /** Reads now, and again as soon as `key` is invalidated. */
  keepReading(key: string, read: Command): Promise<unknown> {
    this.#reads.set(key, read);
    return this.client.pipeline(this.isOptIn ? [['CLIENT', 'CACHING', 'YES'], read] : [read]);
  }

  #invalidated(keys: unknown): void {
    this.received.push(keys === null ? null : stringsOf(keys));
    for (const key of stringsOf(keys)) {
      const read = this.#reads.get(key);
      if (read !== undefined) void this.keepReading(key, read);
    }
  }
}
