import assert from 'node:assert/strict';
import test from 'ava';
import type { DataType } from '../../../../cluster/collections/data-type.js';
import { dataTypeOf, type Need } from '../../../../cluster/collections/key-command.js';
import { APPLIED_PER_STEP, LOAD_BATCH_SIZE } from '../../../../cluster/collections/limits.js';
import type { ManyRows } from '../../../../cluster/collections/many-rows.js';
import { NO_DOTS } from '../../../../cluster/collections/rollback-log.js';
import { nodeRandom } from '../../../../cluster/ports/node-random.js';
import { BUFFER } from '../../../../cluster/storage/replica/replica.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { encodeObject } from '../../../../cluster/versioning/codec.js';
import { type CollectionType, encodeCollection } from '../../../../cluster/versioning/collection.js';
import { COLLECTION, LARGE } from '../../../../cluster/versioning/kinds.js';
import { encodeHeader } from '../../../../cluster/versioning/large-collection.js';
import { addressAt } from '../../address-at.js';
import { ScriptedNode } from '../../scripted-node.js';
import { COMMANDS, heldOf, requestOf } from './partition-side.js';

const ACTOR = '0a'.repeat(8) as ActorId;
const ROWS = 2.5 * LOAD_BATCH_SIZE;
const IN_RUN = 20;

const KINDS: readonly { type: CollectionType; value: Buffer; length: string; perRow: number }[] = [
  { type: 'hash', value: Buffer.from('v'), length: 'HLEN', perRow: 1 },
  { type: 'set', value: Buffer.alloc(0), length: 'SCARD', perRow: 1 },
  { type: 'zset', value: Buffer.alloc(8), length: 'ZCARD', perRow: 1 },
  { type: 'list', value: Buffer.from('v'), length: 'LLEN', perRow: IN_RUN },
];

for (const { type, value, length, perRow } of KINDS) {
  test(`a ${type} with many elements is loaded in steps, in different ticks`, async (t) => {
    const ticks: number[] = [];
    let tick = 0;
    const plain = dataTypeOf(COMMANDS, type);
    let taken = 0;
    const applyChanges: DataType['applyChanges'] = (into, changes, areNew) => {
      ticks.push(tick);
      taken += changes.size;
      world.timers.endOfTick(() => tick++);
      t.true(changes.size < APPLIED_PER_STEP + perRow);
      plain.applyChanges?.(into, changes, areNew);
    };
    const commands = { ...COMMANDS, types: new Map([[type, { ...plain, applyChanges }]]) };
    const { core, node, world } = await ScriptedNode.open({
      nodes: 1,
      keyspace: { n: 1, r: 1, w: 1 },
      memoryBytesMax: 100_000_000,
      core: { commands, oneRowElementsMax: 10 },
    });
    const owner = addressAt(0, 0, 'key');
    for (let at = 0; at < ROWS / perRow; at++) {
      const dot = { actor: ACTOR, counter: node.hybridClock.next() };
      const clock = new Map([[ACTOR, dot.counter]]);
      const name = String(at).padStart(9, '0');
      const elements = Array.from({ length: perRow }, (_, each) => ({
        name: name + (each === 0 ? '' : String.fromCharCode(each)),
        value,
        dot,
        expiryMs: 0,
      }));
      const run = { kind: COLLECTION, value: encodeCollection({ type, clock, elements }) };
      const sibling = { dot, tombstone: false, expiryMs: 0, value, ...(perRow > 1 && run) };
      const object = encodeObject({ clock, siblings: [sibling] });
      node.replica.merge(owner.element(name), object, BUFFER, { stored: () => undefined });
    }
    const header = encodeHeader({ type, hidden: new Map(), grownFrom: new Map() });
    const nextDot = () => ({ actor: ACTOR, counter: node.hybridClock.next() });
    const newest = { kind: LARGE, tombstone: false, expiryMs: 0, value: header, dot: nextDot() };
    const nowMs = world.clock.nowMs();
    const key = {
      address: owner,
      held: { ...heldOf(null), newest, nowMs },
      remoteLeader: undefined,
      leaderRows: undefined,
      summary: undefined,
      ...NO_DOTS,
      nextDot,
    };
    const load = async (need: Need): Promise<ManyRows> => {
      const rows = await world.timers.until(core.large.load(key, undefined, [need]));
      assert(!('code' in rows));
      return rows;
    };
    const run = (rows: ManyRows, ...words: string[]): string =>
      String(
        COMMANDS.decode(requestOf(words)).run(rows, {
          nowMs,
          random: nodeRandom,
          position: 0,
          valueBytesMax: 2 ** 20,
          isManyRows: true,
          ...NO_DOTS,
          nextDot,
        }),
      );

    t.is(run(await load({ kind: 'all' }), length, 'key'), `:${ROWS}\r\n`);
    t.is(taken, ROWS);
    t.true(ticks.length > 2);
    t.is(new Set(ticks).size, ticks.length);
    if (type === 'list') return;

    // If a command names its elements, only these are loaded.
    taken = 0;
    const part = await load({ kind: 'names', names: ['000000007'], isLookup: false });
    t.is(taken, 1);
    t.is(run(part, length, 'key'), `:${ROWS}\r\n`);
    const lookup = type === 'zset' ? 'ZSCORE' : type === 'set' ? 'SISMEMBER' : 'HGET';
    t.notRegex(run(part, lookup, 'key', '000000007'), /^(\$-1|:0|-)/);
  });
}
