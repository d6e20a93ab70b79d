/** Deferred elements stay at their source until a command or the commit needs them. */
import assert from 'node:assert/strict';
import test from 'ava';
import { OneRow } from '../../../../cluster/collections/one-row.js';
import type { Keys, OpenKey } from '../../../../cluster/executor/keys.js';
import type { Element } from '../../../../cluster/versioning/collection.js';
import { newElement } from '../../../../server/datatypes/new-element.js';
import { addressAt } from '../../address-at.js';
import { COMMANDS, requestOf } from '../../cluster/collections/partition-side.js';
import { ScriptedNode } from '../../scripted-node.js';

const ADDRESS = addressAt(0, 0, 'k');

interface Fixture {
  readonly keys: Keys;
  readonly key: OpenKey;
  readonly consumed: readonly string[];
  readonly source: Iterable<Element>;
  run(line: string): string | undefined;
}

/**
 * Runs `program` in a transaction on a one-element list. `source` yields three more elements and records them in
 * `consumed`.
 */
async function withList(program: (fixture: Fixture) => void): Promise<void> {
  const scripted = await ScriptedNode.open({ nodes: 1, keyspace: { n: 1, r: 1, w: 1 }, core: { commands: COMMANDS } });
  const consumed: string[] = [];
  function* source(): Generator<Element, void> {
    for (const value of 'bcd') {
      consumed.push(value);
      yield newElement('', Buffer.from(value));
    }
  }
  const job = (keys: Keys, end: () => void): void => {
    const run = (line: string): string | undefined => {
      let reply: string | undefined;
      keys.command(ADDRESS, requestOf(line.split(' ')), (_failure, response) => {
        reply = response?.toString();
      });
      return reply;
    };
    run('rpush k a');
    const key = keys.openKey?.(ADDRESS);
    assert(key !== undefined);
    program({ keys, key, consumed, source: source(), run });
    end();
  };
  const session = scripted.core.openSession();
  const ended = new Promise((resolve) => session.transact([{ address: ADDRESS, reads: true }], job, resolve));
  assert.equal(await scripted.world.timers.until(ended), undefined);
}

test('deferred elements come in the order of their names, and are not decoded into the collection', (t) =>
  withList(({ key, consumed, source }) => {
    key.copyLater(source);
    t.deepEqual(consumed, []);
    assert(key.live instanceof OneRow);
    const later = [...(key.live.deferred ?? [])];
    const names = [...key.live.each(), ...later].map(({ name }) => name);
    t.deepEqual(names, [...new Set(names)].sort());
    t.is(later.length, 3);
    t.is(key.live.size, 1);
  }));

test('a command finds deferred elements', (t) =>
  withList(({ key, source, run }) => {
    key.copyLater(source);
    t.is(run('lindex k -1'), '$1\r\nd\r\n');
    t.is(run('llen k'), ':4\r\n');
  }));

test('a rollback drops deferred elements', (t) =>
  withList(({ keys, key, source, run }) => {
    const rollback = keys.savepoint?.();
    key.copyLater(source);
    rollback?.();
    t.is(run('llen k'), ':1\r\n');
  }));
