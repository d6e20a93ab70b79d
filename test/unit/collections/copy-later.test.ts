/** Elements that a collection is to get later stay at their source until somebody needs them. */
import test from 'ava';
import type { OpenKey } from '../../../cluster/executor/keys.js';
import type { ActorId } from '../../../cluster/version/actor.js';
import type { Element } from '../../../cluster/version/collection.js';
import { commandSetOf, encodeRequest } from '../../../server/collections/key-function.js';
import { newElement } from '../../../server/collections/new-element.js';
import { keyFunctions } from '../../../server/commands/table.js';

function run(key: OpenKey, line: string): string {
  const words = line.split(' ').map((word) => Buffer.from(word));
  return key.run(encodeRequest(words, 2)).toString();
}

/** A list with one element, and a source of three more that counts how many were taken. */
function begun() {
  let counter = 1;
  const key = commandSetOf(keyFunctions)({
    newest: undefined,
    seen: new Map(),
    flushedUpTo: 0,
    nowMs: 1,
    dot: () => ({ actor: '1'.repeat(16) as ActorId, counter: counter++ }),
  });
  run(key, 'rpush k a');
  const taken: string[] = [];
  function* source(): Generator<Element, void> {
    for (const value of 'bcd') {
      taken.push(value);
      yield newElement('', Buffer.from(value));
    }
  }
  return { key, taken, source: source() };
}

test('whoever takes them gets them in the order of their names, and the collection never has them', (t) => {
  const { key, taken, source } = begun();
  key.copyLater(source);
  t.deepEqual(taken, []);
  const later = [...(key.takeLater() ?? [])];
  const names = [...key.elements(), ...later].map(({ name }) => name);
  t.deepEqual(names, [...new Set(names)].sort());
  t.is(later.length, 3);
  t.is(run(key, 'llen k'), ':1\r\n');
});

test('a command finds them', (t) => {
  const { key, source } = begun();
  key.copyLater(source);
  t.is(run(key, 'lindex k -1'), '$1\r\nd\r\n');
  t.is(key.takeLater(), undefined);
});

test('they go with what is undone', (t) => {
  const { key, source } = begun();
  const undo = key.savepoint();
  key.copyLater(source);
  undo();
  t.is(run(key, 'llen k'), ':1\r\n');
});
