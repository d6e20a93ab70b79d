import test from 'ava';
import { type ConfigEntries, effectiveEntries, reread } from '../../../../cluster/replicated-config/config-edits.js';
import { type ConfigState, EMPTY_CONFIG } from '../../../../cluster/replicated-config/config-state.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';

const NODE = '0a'.repeat(20) as NodeId;

function entriesOf(given: Readonly<Record<string, string>>): ConfigEntries {
  return new Map(Object.entries(given).map(([name, text]) => [name, Buffer.from(text)]));
}

/** Builds a replicated state from the timestamp and new text of each entry. */
function replicatedState(
  changes: Readonly<Record<string, readonly [stamp: number, text?: string]>>,
  flushedUpTo = 0,
): ConfigState {
  const versions = Object.entries(changes).map(([name, [stamp, text]]) => {
    return [name, { stamp, node: NODE, text: text === undefined ? undefined : Buffer.from(text) }] as const;
  });
  return { flushedUpTo, versions: new Map(versions) };
}

/** Returns the effective entries after the node has started with each given configuration at its timestamp. */
function effectiveAfter(
  starts: readonly (readonly [stamp: number, given: Record<string, string>])[],
  replicated: ConfigState,
): object {
  const configured = starts.reduce(
    (state, [stamp, given]) => reread(state, entriesOf(given), stamp, NODE),
    EMPTY_CONFIG,
  );
  return Object.fromEntries(
    [...effectiveEntries(configured, replicated)].map(([name, text]) => [name, text.toString()]),
  );
}

test('runtime changes override the local configuration, even after a restart', (t) => {
  const given = { alice: 'a', bob: 'b' };
  t.deepEqual(effectiveAfter([[5, given]], EMPTY_CONFIG), given);
  const replicated = replicatedState({ alice: [7], carol: [8, 'c'] });
  t.deepEqual(effectiveAfter([[5, given]], replicated), { bob: 'b', carol: 'c' });
  t.deepEqual(
    effectiveAfter(
      [
        [5, given],
        [9, given],
      ],
      replicated,
    ),
    { bob: 'b', carol: 'c' },
  );
});

test('an edit of the local configuration overrides earlier runtime changes', (t) => {
  const replicated = replicatedState({ alice: [7, 'changed'], bob: [7, 'changed'], carol: [7, 'c'] });
  const before = { alice: 'a', bob: 'b', carol: 'c' };
  t.deepEqual(
    effectiveAfter(
      [
        [5, before],
        [9, { alice: 'edited', bob: 'b' }],
      ],
      replicated,
    ),
    { alice: 'edited', bob: 'changed' },
  );
  t.deepEqual(
    effectiveAfter(
      [
        [5, before],
        [6, { alice: 'edited' }],
      ],
      replicated,
    ),
    { alice: 'changed', bob: 'changed', carol: 'c' },
  );
});

test('the configuration of a new node does not resurrect deleted users', (t) => {
  t.deepEqual(effectiveAfter([[9, { alice: 'a', bob: 'b' }]], replicatedState({ alice: [7] })), { bob: 'b' });
  t.deepEqual(effectiveAfter([[9, { alice: 'a', bob: 'b' }]], replicatedState({ bob: [8, 'loaded'] }, 7)), {
    bob: 'loaded',
  });
});

test('a start with an unchanged configuration stores nothing', (t) => {
  const first = reread(EMPTY_CONFIG, entriesOf({ alice: 'a' }), 5, NODE);
  t.is(reread(first, entriesOf({ alice: 'a' }), 9, NODE), first);
  t.not(reread(first, entriesOf({}), 9, NODE), first);
});
