import test from 'ava';
import type { NodeClient, NodeReply } from '../../../../../server/client/node-client.js';
import type { ImportSteps } from '../../../../../server/datatypes/rdb/rdb-codec.js';
import { encodeLength, encodeString } from '../../../../../server/datatypes/rdb/rdb-writer.js';
import { LargeCollectionImport } from '../../../../../server/migration/import-export/large-collection.js';
import { listRdb } from '../../../../../server/types/list/rdb.js';
import { Prng } from '../../../../simulation/world/prng.js';
import { restored } from '../../datatypes/rdb/words.js';

const ELEMENTS = Array.from({ length: 9_000 }, (_, index) => `element ${index % 1_000}`);
const LIST = Buffer.concat([
  encodeLength(ELEMENTS.length),
  ...ELEMENTS.flatMap((element) => encodeString(Buffer.from(element))),
]);
const KEY = { kind: 'key', db: 0, name: Buffer.from('k'), type: 1, version: 10, expiryMs: 0 } as const;
const IN_DOUBT = new Error('INDOUBT a node has just died');

/** A fake node with one key. It sometimes replies `INDOUBT`, whether or not it has applied the command. */
class FlakyNode {
  list: string[] | undefined;
  expiryMs = -1;
  calls = 0;

  constructor(
    readonly isInDoubt: () => boolean,
    readonly isApplied: () => boolean,
  ) {}

  async call(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    this.calls++;
    if (!this.isInDoubt()) return this.#run(words);
    if (this.isApplied()) this.#run(words);
    return IN_DOUBT;
  }

  #run([command, , ...rest]: readonly (Buffer | string)[]): NodeReply {
    const { list } = this;
    switch (command) {
      case 'RESTORE': {
        if (list !== undefined && !rest.includes('REPLACE')) return new Error('BUSYKEY it is there');
        const value = restored(rest[1] as Buffer, Number.POSITIVE_INFINITY);
        if (typeof value === 'string') return new Error(value);
        this.list = value.words.map(String);
        this.expiryMs = Number(rest[0]);
        return Buffer.from('OK');
      }
      case 'RPUSH':
        this.list = [...(list ?? []), ...rest.map(String)];
        return this.list.length;
      case 'DEL':
        this.list = undefined;
        return 1;
      case 'PERSIST': {
        const had = Number(this.expiryMs !== -1);
        this.expiryMs = -1;
        return had;
      }
      case 'LLEN':
        return list?.length ?? 0;
      case 'EXISTS':
        return Number(list !== undefined);
      case 'PEXPIRETIME':
        return list === undefined ? -2 : this.expiryMs;
      default:
        return new Error(`${command} is not known`);
    }
  }
}

function write(node: FlakyNode, replaces = false, value = LIST): Promise<NodeReply> {
  const steps = listRdb.steps as ImportSteps;
  return new LargeCollectionImport(node as unknown as NodeClient, { ...KEY, value }, steps, replaces, Date.now).write();
}

test('each element is imported once and in order despite in-doubt replies', async (t) => {
  const random = new Prng(1);
  const nodes = Array.from(
    { length: 10 },
    () =>
      new FlakyNode(
        () => random.chance(0.2),
        () => random.chance(0.5),
      ),
  );
  await Promise.all(nodes.map((node) => write(node)));
  for (const { list, expiryMs } of nodes) {
    t.deepEqual(list, ELEMENTS);
    t.is(expiryMs, -1);
  }
});

test('an existing key is kept unless replacement is requested', async (t) => {
  const node = new FlakyNode(
    () => node.calls === 1,
    () => false,
  );
  node.list = ['mine'];
  t.regex(String(await write(node)), /BUSYKEY/);
  t.deepEqual(node.list, ['mine']);
  await write(node, true);
  t.deepEqual(node.list, ELEMENTS);
});

test('a partially imported value is removed if its remainder is corrupt', async (t) => {
  const node = new FlakyNode(
    () => false,
    () => false,
  );
  t.regex(String(await write(node, false, LIST.subarray(0, -1))), /its value is damaged/);
  t.is(node.list, undefined);
  t.true(node.calls > 4);
});
