import test from 'ava';
import * as fc from 'fast-check';
import {
  decodeConfigRequest,
  decodePart,
  encodeConfigRequest,
  encodePart,
} from '../../../../cluster/replicated-config/config-message.js';
import { type ConfigState, type EntryVersion, joinConfig } from '../../../../cluster/replicated-config/config-state.js';
import { DELETIONS_MAX } from '../../../../cluster/replicated-config/limits.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';

const NODES = ['0a', 'b0', 'ff'].map((byte) => byte.repeat(20) as NodeId);

/** A node never reuses a timestamp, so the node and the timestamp determine the text. */
const anyVersion: fc.Arbitrary<EntryVersion> = fc
  .record({ stamp: fc.integer({ min: 1, max: 9 }), node: fc.constantFrom(...NODES) })
  .map(({ stamp, node }) => ({ stamp, node, text: stamp % 3 === 0 ? undefined : Buffer.from(`${stamp} ${node}`) }));

const anyState: fc.Arbitrary<ConfigState> = fc
  .record({
    flushedUpTo: fc.constantFrom(0, 0, 3, 6),
    versions: fc.array(fc.tuple(fc.constantFrom('a', 'b', 'c'), anyVersion)),
  })
  .map(({ flushedUpTo, versions }) =>
    versions.reduce<ConfigState>(
      (state, [name, version]) => joinConfig(state, { flushedUpTo, versions: new Map([[name, version]]) }),
      { flushedUpTo, versions: new Map() },
    ),
  );

function normalize({ flushedUpTo, versions }: ConfigState): unknown {
  return [flushedUpTo, [...versions].sort(([a], [b]) => (a < b ? -1 : 1))];
}

test('joining config states is commutative, associative and idempotent', async (t) => {
  await fc.assert(
    fc.property(anyState, anyState, anyState, (a, b, c) => {
      t.deepEqual(normalize(joinConfig(a, b)), normalize(joinConfig(b, a)));
      const [left, right] = [joinConfig(joinConfig(a, b), c), joinConfig(a, joinConfig(b, c))];
      t.deepEqual(normalize(left), normalize(right));
      t.is(joinConfig(left, b), left, 'a known state changes nothing');
    }),
    { numRuns: 500 },
  );
  t.pass();
});

test('only the latest config deletions are kept, and older ones are ignored', (t) => {
  const [node] = NODES as [NodeId];
  const deletion = (stamp: number): [string, EntryVersion] => [`text${stamp}`, { stamp, node, text: undefined }];
  const all = Array.from({ length: DELETIONS_MAX + 5 }, (_, at) => deletion(at + 1));
  const state = joinConfig({ flushedUpTo: 0, versions: new Map() }, { flushedUpTo: 0, versions: new Map(all) });
  t.is(state.versions.size, DELETIONS_MAX);
  t.false(state.versions.has('text5'));
  t.is(joinConfig(state, { flushedUpTo: 0, versions: new Map([deletion(5)]) }), state);
});

test('a config state survives encoding and decoding', async (t) => {
  await fc.assert(
    fc.property(anyState, (state) => {
      t.deepEqual(decodePart(encodePart(state)), state);
      t.deepEqual(decodeConfigRequest(encodeConfigRequest({ kind: 'news', part: state })), {
        kind: 'news',
        part: state,
      });
      const versions = new Map([...state.versions].map(([name, { stamp, node }]) => [name, { stamp, node }]));
      const summary = { flushedUpTo: state.flushedUpTo, versions };
      t.deepEqual(decodeConfigRequest(encodeConfigRequest({ kind: 'list others', summary: state })), {
        kind: 'list others',
        summary,
      });
    }),
  );
  t.pass();
});

test('truncated config messages and invalid timestamps are rejected', (t) => {
  const [node] = NODES as [NodeId];
  const part = { flushedUpTo: 1, versions: new Map([['a', { stamp: 2, node, text: Buffer.from('text') }]]) };
  const bytes = encodePart(part);
  for (let length = 0; length < bytes.length; length++) t.is(decodePart(bytes.subarray(0, length)), undefined);
  t.is(decodePart(encodePart({ ...part, flushedUpTo: Number.MAX_SAFE_INTEGER })), undefined);
  t.is(decodeConfigRequest(Buffer.of(3)), undefined);
});
