import test from 'ava';
import type { KeyHeld } from '../../../cluster/collections/data-type.js';
import { LargeCollections } from '../../../cluster/collections/large-collections.js';
import { GIVEN_AT_ONCE, OPENED_AT_ONCE } from '../../../cluster/collections/limits.js';
import { BUFFER } from '../../../cluster/replica/replica.js';
import type { ActorId } from '../../../cluster/version/actor.js';
import { encodeObject } from '../../../cluster/version/codec.js';
import { type CollectionType, encodeCollection } from '../../../cluster/version/collection.js';
import { COLLECTION, LARGE } from '../../../cluster/version/kinds.js';
import { encodeHead } from '../../../cluster/version/large-collection.js';
import { commandSetOf, encodeRequest } from '../../../server/collections/key-function.js';
import { keyFunctions } from '../../../server/commands/table.js';
import { addressAt } from '../address-at.js';
import { ScriptedNode } from '../scripted-node.js';

const ACTOR = '0a'.repeat(8) as ActorId;
const ROWS = 2.5 * OPENED_AT_ONCE;
const IN_RUN = 20;

const KINDS: readonly { type: CollectionType; value: Buffer; length: string; perRow: number }[] = [
  { type: 'hash', value: Buffer.from('v'), length: 'HLEN', perRow: 1 },
  { type: 'set', value: Buffer.alloc(0), length: 'SCARD', perRow: 1 },
  { type: 'zset', value: Buffer.alloc(8), length: 'ZCARD', perRow: 1 },
  { type: 'list', value: Buffer.from('v'), length: 'LLEN', perRow: IN_RUN },
];

for (const { type, value, length, perRow } of KINDS) {
  test(`a ${type} with many elements is opened some at a time, with turns for others between`, async (t) => {
    const scripted = await ScriptedNode.open({
      nodes: 1,
      keyspace: { n: 1, r: 1, w: 1 },
      memoryBytesMax: 100_000_000,
    });
    const { world } = scripted;
    const turns: number[] = [];
    let turn = 0;
    const openWith: OpenWith = (held) => {
      t.deepEqual(held.elements, []);
      const key = commandSetOf(keyFunctions)(held);
      const take = key.take.bind(key);
      key.take = (changes) => {
        turns.push(turn);
        world.timers.endOfTurn(() => turn++);
        t.true(changes.size < GIVEN_AT_ONCE + perRow);
        return take(changes);
      };
      return key;
    };
    const node = Object.assign(scripted.node, { openWith });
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
    const head = { kind: LARGE, tombstone: false, expiryMs: 0, value: encodeHead({ type, hidden: new Map() }) };
    const held: KeyHeld = {
      newest: { ...head, dot: { actor: ACTOR, counter: node.hybridClock.next() } },
      seen: new Map(),
      flushedUpTo: 0,
      nowMs: world.clock.nowMs(),
      dot: () => ({ actor: ACTOR, counter: node.hybridClock.next() }),
    };
    const open = await world.timers.until(new LargeCollections(node).current(owner, held));
    if ('code' in open) return t.fail(open.code);
    const request = encodeRequest([Buffer.from(length), Buffer.from('key')], 2);
    t.is(open.key.run(request).toString(), `:${ROWS}\r\n`);
    t.true(turns.length > 2);
    t.is(new Set(turns).size, turns.length);
    // Where a request names elements, only these are read.
    const opening = commandSetOf(keyFunctions);
    const few: (readonly [elements: number, others: number])[] = [];
    const openNamed = Object.assign(
      (part: KeyHeld) => {
        few.push([part.elements?.length ?? 0, part.others ?? 0]);
        return opening(part);
      },
      { namesIn: opening.namesIn },
    );
    const large = new LargeCollections(Object.assign(node, { openWith: openNamed, smallElementsMax: 10 }));
    const words = [type === 'zset' ? 'ZSCORE' : type === 'set' ? 'SISMEMBER' : 'HGET', 'key', '000000007'];
    const looks = [
      encodeRequest(
        words.map((word) => Buffer.from(word)),
        2,
      ),
      request,
    ];
    const part = await world.timers.until(large.few.named(owner, held, looks));
    if (type === 'list') return t.is(part, undefined);
    if (part === undefined || 'code' in part) return t.fail();
    t.deepEqual(few, [[1, ROWS - 1]]);
    t.is(part.key.run(request).toString(), `:${ROWS}\r\n`);
    t.not(part.key.run(looks[0] ?? request).toString(), '$-1\r\n');
    return undefined;
  });
}
