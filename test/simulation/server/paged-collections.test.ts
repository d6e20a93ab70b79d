/** Tests how paged collections are loaded, with Bloom filters. */
import assert from 'node:assert/strict';
import test from 'ava';
import { RowLoader } from '../../../cluster/collections/row-loader.js';
import { Paged } from '../../../server/datatypes/paged.js';
import { ItemHash } from '../../../server/types/bloom/item-hash.js';
import { DEFAULT_RESERVATION, firstShape, nextShape, type Shape } from '../../../server/types/bloom/layer.js';
import { byMode, SEED } from '../../run-mode.js';
import { recordReads } from '../fixtures/element-reads.js';
import { ROW } from '../fixtures/small-cluster.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { Prng } from '../world/prng.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const SCRIPT = `local replies = {}
  for at, words in ipairs(cjson.decode(ARGV[1])) do replies[at] = redis.call(unpack(words)) end
  return replies`;

/** Every collection is large, and none stays loaded. */
function withoutMemory(nodes: number, seed: number, play: (stage: Stage) => Promise<void>): Promise<void> {
  return onHealthyCluster(
    nodes,
    seed,
    play,
    ROW,
    { loadedBytesMin: 1, loadedShare: 0 },
    { smallElementsMax: 0, partitionCount: 16 },
  );
}

/** A filter in memory. */
class Model {
  readonly #layers: { readonly shape: Shape; readonly bits: Set<number>; items: number }[];

  constructor(capacity: number, errorRate: number) {
    this.#layers = [{ shape: firstShape({ ...DEFAULT_RESERVATION, capacity, errorRate }), bits: new Set(), items: 0 }];
  }

  has(item: string): number {
    return Number(this.#layers.some(({ shape, bits }) => bitsOf(item, shape).every((bit) => bits.has(bit))));
  }

  add(item: string): number {
    if (this.has(item) === 1) return 0;
    const [{ shape, items }] = this.#layers;
    if (items === shape.capacity)
      this.#layers.unshift({ shape: nextShape(shape, DEFAULT_RESERVATION), bits: new Set(), items: 0 });
    const [layer] = this.#layers;
    for (const bit of bitsOf(item, layer.shape)) layer.bits.add(bit);
    layer.items++;
    return 1;
  }
}

function bitsOf(item: string, { bits, hashes }: Shape): number[] {
  const hash = new ItemHash(Buffer.from(item));
  return Array.from({ length: hashes }, (_, index) => hash.bit(index, bits));
}

test.serial('pipelines, transactions and scripts on any node agree with a filter in memory', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const random = new Prng(SEED);
  await withoutMemory(5, SEED, async (stage) => {
    // A low error rate spreads few items over many pages.
    const model = new Model(100, 1e-30);
    await (await stage.connect()).call('BF.RESERVE', 'seen', '1e-30', 100);
    for (let round = 0; round < byMode(30, 120); round++) {
      const steps = Array.from({ length: 1 + random.below(6) }, () => {
        const items = Array.from({ length: 1 + random.below(20) }, () => `n${random.below(40 * (round + 1))}`);
        const adds = random.below(3) > 0;
        const answers = items.map((item) => (adds ? model.add(item) : model.has(item)));
        return { command: [adds ? 'BF.MADD' : 'BF.MEXISTS', 'seen', ...items], answers };
      });
      const commands = steps.map(({ command }) => command);
      const client = await stage.connect();
      const form = random.below(3);
      const replies =
        form === 0
          ? (await client.pipeline(commands)).map(({ raw }) => raw)
          : (await (form === 1 ? client.multi(commands) : client.call('EVAL', SCRIPT, 0, JSON.stringify(commands))))
              .raw;
      assert.equal(String(replies), String(steps.map(({ answers }) => answers)), `round ${round} of the seed ${SEED}`);
      client.close();
    }
  });
  t.pass();
});

test.serial(
  'an addition to a large filter scans no rows, loads only its pages, and is rerun at most once',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    await withoutMemory(3, SEED, async (stage) => {
      const client = await stage.connect();
      await client.call(
        'BF.INSERT',
        'seen',
        'CAPACITY',
        76_000_000,
        'ITEMS',
        ...Array.from({ length: 100 }, (_, at) => at),
      );
      for (const item of ['first', 'second']) await client.call('BF.ADD', 'seen', item);
      const scans = stage.cluster.small.machines.flatMap(({ node }) =>
        node ? [recordReads(node.replica.elements)] : [],
      );
      let [runs, loads, loaded] = [0, 0, 0];
      const { applyChanges, head } = Paged.prototype;
      const { beginPages } = RowLoader.prototype;
      stubMethod(t, Paged.prototype, 'head', function (this: Paged) {
        runs++;
        return head.call(this);
      });
      stubMethod(t, Paged.prototype, 'applyChanges', function (this: Paged, changes) {
        loaded += changes.size;
        applyChanges.call(this, changes);
      });
      stubMethod(t, RowLoader.prototype, 'beginPages', function (this: RowLoader) {
        loads++;
        return beginPages.call(this);
      });
      for (let at = 0; at < 20; at++) {
        [runs, loads, loaded] = [0, 0, 0];
        t.is((await client.call('BF.ADD', 'seen', `n${at}`)).raw, 1);
        t.true(loads <= 1 && runs === loads + 1 && loaded <= 18, `${runs} runs, ${loads} loads, ${loaded} elements`);
        [runs, loads] = [0, 0];
        t.is((await client.call('BF.EXISTS', 'seen', `n${at}`)).raw, 1);
        t.deepEqual([runs, loads], [1, 0]);
      }
      t.deepEqual(scans.flat(), []);
    });
  },
);

test.serial('a filter that grows large does not stay loaded, even if there is room', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const play = async (stage: Stage): Promise<void> => {
    const client = await stage.connect();
    await client.call('BF.RESERVE', 'seen', 0.01, 76_000_000);
    for (let at = 0; at < 20; at++) await client.call('BF.ADD', 'seen', `n${at}`);
    const { head } = Paged.prototype;
    const values = new Set<Paged>();
    stubMethod(t, Paged.prototype, 'head', function (this: Paged) {
      values.add(this);
      return head.call(this);
    });
    for (let at = 0; at < 3; at++) await client.call('BF.CARD', 'seen');
    t.is(values.size, 3);
  };
  await onHealthyCluster(3, SEED, play, ROW, {}, { smallElementsMax: 4, partitionCount: 16 });
});
