import test from 'ava';
import * as fc from 'fast-check';
import { decodeBatch, VERDICTS } from '../../../../cluster/quorum/batches/batch-message.js';
import { clockIn, decodeObject, encodeObject, type ObjectBytes } from '../../../../cluster/versioning/codec.js';
import { joinBytes } from '../../../../cluster/versioning/encoded.js';
import { foldSiblings } from '../../../../cluster/versioning/folded.js';
import { encodeCounter } from '../../../../cluster/versioning/format-10/counter.js';
import { startingAt } from '../../../../cluster/versioning/format-10/counter-fold.js';
import { COUNTER } from '../../../../cluster/versioning/kinds.js';
import { hasSeen, type Sibling } from '../../../../cluster/versioning/object.js';
import { QUERY_KIND } from '../../../../cluster/wire/queries.js';
import { byMode } from '../../../run-mode.js';
import type { FakePeer } from '../../fake-peer.js';
import { actorNamed, type Client, counterAt, ScriptedNode } from '../../scripted-node.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';
import { increment } from '../versioning/format-10-writers.js';

const INT64_MAX = 2n ** 63n - 1n;

/** Submits an increment and runs to the end of the tick. */
function adds(scripted: ScriptedNode, client: Client, units: bigint): Promise<void> {
  client.modify('k', { kind: 'increment', by: { units, scale: 0 }, isFloat: false });
  return scripted.advance(0);
}

/** A fake replica that serves gets, puts and commit records of one object. */
class Replica {
  constructor(
    readonly peer: FakePeer,
    public held: ObjectBytes,
  ) {}

  /** Answers all pending requests. Returns false if there were none. */
  answer(): boolean {
    const gets = this.peer.gets.filter(({ isAnswered }) => !isAnswered);
    const puts = this.peer.puts.filter(({ isAnswered }) => !isAnswered);
    const batches = this.peer.queries.filter(({ isAnswered, body }) => !isAnswered && body[0] === QUERY_KIND.batch);
    for (const put of puts) {
      this.held = joinBytes(this.held, put.object);
      put.reply();
    }
    for (const query of batches) {
      const { rows, reads, isChecked } = decodeBatch(query.body.subarray(1), PARTITIONS);
      const clocks = [...rows, ...reads].map(({ object }) => (object === null ? new Map() : clockIn(object)));
      const isStale =
        isChecked && !decodeObject(this.held).siblings.every(({ dot }) => clocks.every((clock) => hasSeen(clock, dot)));
      if (!isStale) for (const { object } of rows) this.held = joinBytes(this.held, object);
      query.reply(Buffer.of(VERDICTS.indexOf(isStale ? 'stale' : 'stored')));
    }
    for (const get of gets) get.reply(this.held);
    return puts.length + gets.length + batches.length > 0;
  }
}

const [first, other] = [actorNamed('a'), actorNamed('b')];

/** Encodes a counter that `first` created at `epoch` and incremented to `value`. */
function counterObject(epoch: number, value: bigint): Buffer {
  const dot = { actor: first, counter: epoch + 1 };
  const counter = increment(startingAt({ actor: first, counter: epoch }), first, { units: value, scale: 0 });
  const sibling = { dot, tombstone: false, kind: COUNTER, expiryMs: 0, value: encodeCounter(counter) };
  return encodeObject({ clock: new Map([[first, dot.counter]]), siblings: [sibling] });
}

/** Encodes another coordinator's write. Unless it `supersedes` `on`, it is concurrent. */
function written(on: ObjectBytes, supersedes: boolean, sibling: Omit<Sibling, 'dot'>, counter: number): Buffer {
  const clock = supersedes ? new Map(decodeObject(on).clock) : new Map();
  clock.set(other, counter);
  return encodeObject({ clock, siblings: [{ ...sibling, dot: { actor: other, counter } }] });
}

async function open(value = 5n) {
  const scripted = await ScriptedNode.open();
  const epoch = counterAt(scripted.world, -1_000);
  const base = counterObject(epoch, value);
  scripted.hold('k', base);
  const replicas = scripted.peers.map((peer) => new Replica(peer, base));
  const respondToAll = async (): Promise<void> => {
    while (replicas.map((replica) => replica.answer()).includes(true)) await scripted.advance(0);
  };
  return { scripted, epoch, base, replicas, settle: respondToAll, client: scripted.openClient() };
}

function plain(value: string): Omit<Sibling, 'dot'> {
  return { tombstone: false, expiryMs: 0, value: Buffer.from(value) };
}

function shownIn(object: ObjectBytes | null | undefined, nowMs: number): string | undefined {
  const [newest] = foldSiblings(object ? decodeObject(object).siblings : [], nowMs);
  return newest === undefined || newest.tombstone ? undefined : newest.value.toString();
}

test('an increment of a counter takes one message to each replica', async (t) => {
  const { scripted, client, settle: respondToAll } = await open();
  await adds(scripted, client, 2n);
  await respondToAll();
  t.like(client.last(), { applied: true, previous: '7', failure: undefined });
  t.deepEqual(
    scripted.peers.map(({ order }) => order),
    [['query'], ['query']],
  );
});

test('an increment fails on a string that only other replicas hold, and leaves it intact', async (t) => {
  const { scripted, base, epoch, client, replicas, settle: respondToAll } = await open();
  for (const replica of replicas) replica.held = written(base, true, plain('text'), epoch + 100);
  await adds(scripted, client, 2n);
  await respondToAll();
  t.is(client.last().failure?.code, 'NotApplicable');
  const nowMs = scripted.world.clock.nowMs();
  for (const held of [scripted.held('k'), ...replicas.map((replica) => replica.held)]) {
    t.is(shownIn(held, nowMs), 'text');
  }
});

test('an increment that overflows only with remote increments is rejected', async (t) => {
  const { scripted, base, epoch, client, replicas, settle: respondToAll } = await open(5n);
  const counter = increment(startingAt({ actor: first, counter: epoch }), other, { units: INT64_MAX - 6n, scale: 0 });
  const added = { tombstone: false, kind: COUNTER, expiryMs: 0, value: encodeCounter(counter) };
  for (const replica of replicas) replica.held = joinBytes(base, written(base, false, added, epoch + 100));
  await adds(scripted, client, 2n);
  await respondToAll();
  t.regex(String((client.last().failure as { reason?: string }).reason), /overflow/);
  t.is(shownIn(scripted.held('k'), scripted.world.clock.nowMs()), String(INT64_MAX - 1n));
  await adds(scripted, client, 1n);
  await respondToAll();
  t.is(client.last().previous, String(INT64_MAX));
});

/** A write by another node that the local node has missed. */
const remoteWrite = fc.record({
  hasSeen: fc.boolean(),
  /** Relative to the counter's epoch. */
  atMs: fc.constantFrom(-500, 500),
  kind: fc.constantFrom('text', 'number', 'added', 'deleted', 'expired'),
  by: fc.bigInt({ min: -9n, max: 9n }),
});

test('an increment has the same result whether this node or only the other replicas hold a write', async (t) => {
  await fc.assert(
    fc.property(remoteWrite, async ({ hasSeen: isLater, atMs, kind, by }) => {
      const results = [];
      for (const isHeldHere of [false, true]) {
        const { scripted, base, epoch, client, replicas, settle: respondToAll } = await open();
        const nowMs = scripted.world.clock.nowMs();
        const counter = increment(startingAt({ actor: first, counter: epoch }), other, { units: 20n, scale: 0 });
        const sibling = {
          text: plain('text'),
          number: plain('100'),
          added: { tombstone: false, kind: COUNTER, expiryMs: 0, value: encodeCounter(counter) },
          deleted: { tombstone: true, expiryMs: 0, value: Buffer.alloc(0) },
          expired: { ...plain('100'), expiryMs: nowMs - 100 },
        }[kind];
        // 'added' is always concurrent: had it seen the base counter, it would include that total.
        const hasSeenBase = isLater && kind !== 'added' && atMs > 0;
        const theirs = written(base, hasSeenBase, sibling, epoch + atMs * 1000);
        for (const replica of replicas) replica.held = joinBytes(base, theirs);
        if (isHeldHere) scripted.hold('k', theirs);
        await adds(scripted, client, by);
        await respondToAll();
        const { applied, previous, failure } = client.last();
        results.push({ applied, previous, failure, shown: shownIn(scripted.held('k'), nowMs) });
      }
      t.deepEqual(results[0], results[1]);
    }),
    { numRuns: byMode(37, 150) },
  );
});
