import test from 'ava';
import type { NodeClient, NodeReply } from '../../../../../server/client/node-client.js';
import { appendFooter } from '../../../../../server/datatypes/rdb/payload.js';
import { CopyNeeded } from '../../../../../server/migration/from-redis/errors.js';
import { AHEAD_KEYS_MAX, STALE_STREAM_BYTES_MAX } from '../../../../../server/migration/from-redis/limits.js';
import { Replay } from '../../../../../server/migration/from-redis/replay.js';
import { type SourceCommand, wordsOf } from '../../../../../server/migration/from-redis/source-parser.js';
import { ClusterTarget } from '../../../../../server/migration/from-redis/target.js';
import { TouchedKeys } from '../../../../../server/migration/from-redis/touched-keys.js';
import type { ValueReader } from '../../../../../server/migration/from-redis/value-reader.js';
import type { KeyImport } from '../../../../../server/migration/import-export/import-keys.js';

/** A fake source and a fake target node that both store counters. The test can make the target's replies fail. */
class Fixture {
  readonly theirs = new Map<string, number>();
  readonly ours = new Map<string, number>();
  /** An error to return for the next `EXEC`, and whether the transaction takes effect anyway. */
  next: { readonly reply: Error; readonly hasRun: boolean } | undefined;
  readonly reads: string[] = [];
  #queue: string[] | undefined;
  #offset = 0;

  /** Applies a command at the source and returns it as a replication stream entry. */
  write(...words: string[]): SourceCommand {
    const [name, key] = words;
    if (name.endsWith('incr')) this.theirs.set(key, (this.theirs.get(key) ?? 0) + 1);
    const text = words.map((word) => `$${word.length}\r\n${word}\r\n`).join('');
    const bytes = Buffer.from(`*${words.length}\r\n${text}`);
    this.#offset += bytes.length;
    return { kind: 'command', name, bytes, end: this.#offset };
  }

  replay(maybeAppliedUntil = 0): Replay {
    const client = {
      isOpen: true,
      call: async (name: string) => (/MULTI|EXEC/.test(name) ? this.#reply([name.toLowerCase()]) : Buffer.from('OK')),
      callRaw: async (bytes: Buffer) => this.#reply(wordsOf({ bytes }).map(String)),
    } as unknown as NodeClient;
    const keys = {
      take: async ({ name, value }: { name: Buffer; value: Buffer }) => this.ours.set(String(name), value[0]),
      end: async () => undefined,
    } as unknown as KeyImport;
    const target = Object.assign(new ClusterTarget(async () => client), { keys: async () => keys });
    const reader = {
      read: async (key: { readonly db: number; readonly name: Buffer }) => {
        this.reads.push(String(key.name));
        const payload = appendFooter([Buffer.of(0, this.theirs.get(String(key.name)) ?? 0)]);
        return { key, payload, expiryMs: 0, offset: this.#offset };
      },
    } as unknown as ValueReader;
    const touched = new TouchedKeys(async (_command, _getkeys, ...words) => [words[1]]);
    return new Replay({ target, keys: touched, reader }, { offset: 0, db: 0, maybeAppliedUntil });
  }

  #reply([name, key]: readonly string[]): NodeReply {
    if (name === 'multi') this.#queue = [];
    else if (name === 'exec') return this.#execute(this.#queue ?? []);
    else if (name === 'flushdb') return Buffer.from('OK');
    else if (name === 'module.incr') return new Error("ERR unknown command 'module.incr'");
    else if (this.#queue === undefined) return this.#execute([key]);
    else this.#queue.push(key);
    return Buffer.from('QUEUED');
  }

  #execute(keys: readonly string[]): NodeReply {
    this.#queue = undefined;
    const { next } = this;
    this.next = undefined;
    if (next?.hasRun !== false) for (const key of keys) this.ours.set(key, (this.ours.get(key) ?? 0) + 1);
    return next?.reply ?? keys.map(() => 1);
  }
}

for (const hasRun of [true, false]) {
  test(`no command is applied twice if the target node dies ${hasRun ? 'after running the batch' : 'before running the batch'}`, async (t) => {
    const sides = new Fixture();
    const replay = sides.replay();
    sides.next = { reply: new Error('INDOUBT a write may still persist'), hasRun };
    for (const key of ['a', 'b', 'a']) await replay.push(sides.write('incr', key));
    // The refetched values already include these writes, so they must not be applied again.
    const late = ['a', 'c', 'multi', 'b', 'exec'].map((key) =>
      key === 'multi' || key === 'exec' ? sides.write(key) : sides.write('incr', key),
    );
    await replay.rest();
    await replay.settle();
    t.deepEqual(sides.reads.sort(), ['a', 'b']);
    for (const command of late) await replay.push(command);
    await replay.push(sides.write('incr', 'a'));
    await replay.settle();
    t.deepEqual(new Map([...sides.ours].sort()), new Map([...sides.theirs].sort()));
    t.deepEqual(sides.reads.sort(), ['a', 'b']);
    t.is(replay.applied.offset, replay.position);
  });
}

test('after a restart, keys of possibly applied commands are refetched and later commands are replayed', async (t) => {
  const sides = new Fixture();
  const before = ['a', 'b', 'a'].map((key) => sides.write('incr', key));
  sides.ours.set('a', 1);
  const replay = sides.replay(before.at(-1)?.end);
  for (const command of before) await replay.push(command);
  await replay.rest();
  t.deepEqual(sides.ours, sides.theirs);
  await replay.push(sides.write('incr', 'a'));
  await replay.settle();
  t.deepEqual(
    sides.ours,
    new Map([
      ['a', 3],
      ['b', 1],
    ]),
  );
  t.deepEqual(sides.reads.sort(), ['a', 'b']);
});

test('unknown commands are counted and their keys refetched', async (t) => {
  const sides = new Fixture();
  const replay = sides.replay();
  for (const words of [
    ['incr', 'a'],
    ['module.incr', 'j'],
    ['module.incr', 'j'],
    ['incr', 'b'],
  ]) {
    await replay.push(sides.write(...words));
    await replay.settle();
  }
  t.deepEqual(sides.ours, sides.theirs);
  t.deepEqual([...replay.unknown], [['module.incr', 2]]);
});

test('flushing another database does not replay writes that a refetched value already includes', async (t) => {
  const sides = new Fixture();
  const replay = sides.replay();
  sides.next = { reply: new Error('INDOUBT a write may still persist'), hasRun: true };
  await replay.push(sides.write('incr', 'a'));
  const late = [['select', '1'], ['flushdb'], ['select', '0'], ['incr', 'a']].map((words) => sides.write(...words));
  await replay.settle();
  for (const command of late) await replay.push(command);
  await replay.settle();
  t.is(sides.ours.get('a'), 2);
});

test('a document is copied, and the other commands of its transaction are replayed', async (t) => {
  const sides = new Fixture();
  const replay = sides.replay();
  for (const words of [['multi'], ['incr', 'a'], ['json.incr', 'j'], ['incr', 'index'], ['exec']]) {
    await replay.push(sides.write(...words));
  }
  await replay.drain();
  t.is(replay.applied.offset, 0, 'the offset waits for the document');
  await replay.rest();
  t.deepEqual(
    sides.ours,
    new Map([
      ['a', 1],
      ['index', 1],
      ['j', 1],
    ]),
  );
  t.deepEqual(sides.reads, ['j']);
  t.is(replay.applied.offset, replay.position);
});

test('a document is copied even if the stream is never idle', async (t) => {
  const sides = new Fixture();
  const replay = sides.replay();
  await replay.push(sides.write('json.incr', 'j', 'x'.repeat(STALE_STREAM_BYTES_MAX)));
  await replay.push(sides.write('ping'));
  t.is(sides.ours.get('j'), 1);
  t.is(replay.applied.offset, replay.position);
});

test('no command is applied twice when too many values are ahead of the stream to track', async (t) => {
  const sides = new Fixture();
  const replay = sides.replay();
  const late = sides.write('incr', '0');
  sides.ours.set('0', 1);
  for (let key = 0; key < AHEAD_KEYS_MAX; key++) {
    replay.onRefetched({
      key: { db: 0, name: Buffer.from(`${key}`) },
      payload: undefined,
      expiryMs: 0,
      offset: late.end,
    });
  }
  await replay.push({ ...late, name: 'ping', end: 1 });
  t.throws(() => replay.markAheadStale(), { instanceOf: CopyNeeded }, 'a failover needs a full copy');
  await replay.push(late);
  await replay.rest();
  await replay.push(sides.write('incr', '0'));
  await replay.settle();
  t.is(sides.ours.get('0'), 2);
  t.deepEqual(sides.reads, ['0']);
  t.is(replay.applied.offset, replay.position);
});
