import test from 'ava';
import type { KeyHeld } from '../../../cluster/collections/data-type.js';
import type { ActorId } from '../../../cluster/version/actor.js';
import { LARGE } from '../../../cluster/version/kinds.js';
import { encodeHead } from '../../../cluster/version/large-collection.js';
import type { KeyFunction } from '../../../server/collections/key-type.js';
import { HASH } from '../../../server/collections/keyed.js';
import { keyFunctions } from '../../../server/commands/table.js';
import { ReplyBuffer } from '../../../server/resp/reply-buffer.js';
import { BufferPool } from '../../../server/resp/reply-memory.js';

test('a command for another type does not put all elements of a large collection together', (t) => {
  const dot = { actor: '0a'.repeat(8) as ActorId, counter: 1 };
  const value = encodeHead({ type: 'hash', hidden: new Map() });
  const held: KeyHeld = {
    newest: { kind: LARGE, tombstone: false, expiryMs: 0, value, dot },
    elements: [{ name: 'f', value: Buffer.from('v'), dot, expiryMs: 0 }],
    seen: new Map(),
    flushedUpTo: 0,
    nowMs: 1,
    dot: () => dot,
  };
  const elements = (): never => t.fail('all elements were asked for') as never;
  const key = new OnceOpen(held, { ...HASH, elements } as KeyFunction['type']);
  const words = ['sadd', 'key', 'm'].map((word) => Buffer.from(word));
  const error = key.run(keyFunctions.get('sadd') as KeyFunction, words, new ReplyBuffer(new BufferPool()));
  t.regex(error ?? '', /^WRONGTYPE/);
});
