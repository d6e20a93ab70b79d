import test, { type ExecutionContext } from 'ava';
import { BACKPRESSURE_TIMEOUTS_MAX } from '../../../../../server/net/admission/limits.js';
import { WriteBackpressure } from '../../../../../server/net/admission/write-backpressure.js';
import { ManualWorld } from '../../../cluster/storage/disk/manual-world.js';
import { Loopback, type TestClient, until } from '../connection/loopback.js';

const TIMEOUT_MS = 200;
const WAIT_MS = TIMEOUT_MS * BACKPRESSURE_TIMEOUTS_MAX;

/** The count and size of the requests that a held client sends, and the maximum size of one socket read. */
const REQUESTS = 200;
const REQUEST_BYTES = 30_000;
const READ_BYTES = 64 * 1024;

/** An in-flight write limit that the test controls. */
class FakeCapacity {
  freeSlots = 0;
  notify: () => void = () => undefined;

  get isFull(): boolean {
    return this.freeSlots <= 0;
  }

  onCapacity(notify: () => void): void {
    this.notify = notify;
  }

  awaitCapacity(): void {}
}

/** A server that treats every request as a write. A write uses one free slot and replies with its own text. */
class Fixture {
  readonly world = new ManualWorld();
  readonly capacity = new FakeCapacity();
  readonly writes = new WriteBackpressure(this.world, this.capacity, () => TIMEOUT_MS);
  /** The executed writes, in order. */
  readonly ran: string[] = [];
  readonly refused: string[] = [];

  private constructor(
    private readonly t: ExecutionContext,
    readonly loopback: Loopback,
  ) {}

  static async open(t: ExecutionContext): Promise<Fixture> {
    const loopback: Loopback = await Loopback.start((slot, args, connection) => {
      const text = String(args[0]);
      const run = (): void => {
        fixture.ran.push(text);
        fixture.capacity.freeSlots--;
        slot.out.simple(text);
        slot.complete();
      };
      const refuse = (): void => {
        fixture.refused.push(text);
        slot.out.error(text, 'latin1');
        slot.complete();
      };
      if (fixture.writes.isOn) fixture.writes.hold(connection, run, refuse);
      else run();
    });
    const fixture = new Fixture(t, loopback);
    t.teardown(() => loopback.stop());
    return fixture;
  }

  /** Connects a client, sends `text`, and waits until its first write is held. */
  async client(text: string): Promise<TestClient> {
    const client = await this.loopback.connect();
    const before = this.writes.count;
    client.send(text);
    await until(() => this.writes.count === before + 1);
    this.t.is(client.received, '');
    return client;
  }

  async admit(freeSlots: number): Promise<void> {
    this.capacity.freeSlots = freeSlots;
    this.capacity.notify();
    await this.world.timers.advance(0);
  }
}

test('writes wait for capacity and then run in FIFO order', async (t) => {
  const fixture = await Fixture.open(t);
  const first = await fixture.client('a\r\nd\r\n');
  const second = await fixture.client('b\r\n');
  const third = await fixture.client('c\r\n');
  await fixture.admit(2);
  t.deepEqual(fixture.ran, ['a', 'b']);
  await first.receives('+a\r\n');
  await second.receives('+b\r\n');
  t.is(fixture.writes.count, 2, 'the first client queues its second write behind earlier writes');
  await fixture.admit(2);
  t.deepEqual(fixture.ran, ['a', 'b', 'c', 'd']);
  await third.receives('+c\r\n');
  await first.receives('+a\r\n+d\r\n');
  t.is(fixture.writes.count, 0);
});

test("a client's socket is not read while its write is held", async (t) => {
  const fixture = await Fixture.open(t);
  const client = await fixture.client('a\r\n');
  const connection = fixture.loopback.newest();
  t.true(connection.isHeld);
  const seen = connection.bytesIn;
  for (let count = 0; count < REQUESTS; count++) client.send(`${'x'.repeat(REQUEST_BYTES)}\r\n`);
  const other = await fixture.client('b\r\n');
  t.true(connection.bytesIn - seen <= READ_BYTES, 'at most one more socket read');
  await fixture.admit(2 * REQUESTS);
  await until(() => fixture.ran.length === REQUESTS + 2);
  await other.receives('+b\r\n');
});

test('free capacity is also detected by polling', async (t) => {
  const fixture = await Fixture.open(t);
  const client = await fixture.client('a\r\n');
  fixture.capacity.freeSlots = 1;
  await fixture.world.timers.advance(50);
  await client.receives('+a\r\n');
});

test('held writes are rejected only after several request timeouts without progress', async (t) => {
  const fixture = await Fixture.open(t);
  const texts = ['a', 'b', 'c', 'd'];
  for (const text of texts) await fixture.client(`${text}\r\n`);
  for (const _ of texts.slice(1)) {
    await fixture.world.timers.advance(WAIT_MS - 100);
    await fixture.admit(1);
  }
  t.deepEqual(fixture.ran, ['a', 'b', 'c'], 'the last write is not rejected while the queue makes progress');
  const late = await fixture.client('e\r\n');
  await fixture.world.timers.advance(WAIT_MS + 50);
  t.deepEqual(fixture.refused, ['d', 'e']);
  await late.receives('-e\r\n');
  t.is(fixture.writes.refused, 2);
});

test('held writes are released when the server closes', async (t) => {
  const fixture = await Fixture.open(t);
  await fixture.client('a\r\n');
  fixture.writes.end();
  t.deepEqual(fixture.ran, ['a']);
});
