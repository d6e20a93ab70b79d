import test from 'ava';
import { type ConfigState, EMPTY_CONFIG } from '../../../../cluster/replicated-config/config-state.js';
import { type ConfigEntries, effectiveEntries, reread } from '../../../../cluster/replicated-config/local-config.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';

const NODE = '0a'.repeat(20) as NodeId;

function textsOf(given: Readonly<Record<string, string>>): ConfigEntries {
  return new Map(Object.entries(given).map(([name, text]) => [name, Buffer.from(text)]));
}

/** What the nodes have told each other: by its name when a text was changed, and to what. */
function shared(
  changes: Readonly<Record<string, readonly [stamp: number, text?: string]>>,
  flushedUpTo = 0,
): ConfigState {
  const versions = Object.entries(changes).map(([name, [stamp, text]]) => {
    return [name, { stamp, node: NODE, text: text === undefined ? undefined : Buffer.from(text) }] as const;
  });
  return { flushedUpTo, versions: new Map(versions) };
}

/** What holds, after starts with these configurations at these times. */
function holding(
  starts: readonly (readonly [stamp: number, given: Record<string, string>])[],
  told: ConfigState,
): object {
  const configured = starts.reduce((state, [stamp, given]) => reread(state, textsOf(given), stamp, NODE), EMPTY_CONFIG);
  return Object.fromEntries([...effectiveEntries(configured, told)].map(([name, text]) => [name, text.toString()]));
}

test('a configuration holds until somebody changes a text, and what was changed holds after a restart', (t) => {
  const given = { alice: 'a', bob: 'b' };
  t.deepEqual(holding([[5, given]], EMPTY_CONFIG), given);
  const told = shared({ alice: [7], carol: [8, 'c'] });
  t.deepEqual(holding([[5, given]], told), { bob: 'b', carol: 'c' });
  t.deepEqual(
    holding(
      [
        [5, given],
        [9, given],
      ],
      told,
    ),
    { bob: 'b', carol: 'c' },
  );
});

test('what an edited configuration says anew is later than what was changed before', (t) => {
  const told = shared({ alice: [7, 'changed'], bob: [7, 'changed'], carol: [7, 'c'] });
  const before = { alice: 'a', bob: 'b', carol: 'c' };
  t.deepEqual(
    holding(
      [
        [5, before],
        [9, { alice: 'edited', bob: 'b' }],
      ],
      told,
    ),
    { alice: 'edited', bob: 'changed' },
  );
  t.deepEqual(
    holding(
      [
        [5, before],
        [6, { alice: 'edited' }],
      ],
      told,
    ),
    { alice: 'changed', bob: 'changed', carol: 'c' },
  );
});

test('a node that has just been made brings nobody back who was deleted before', (t) => {
  t.deepEqual(holding([[9, { alice: 'a', bob: 'b' }]], shared({ alice: [7] })), { bob: 'b' });
  t.deepEqual(holding([[9, { alice: 'a', bob: 'b' }]], shared({ bob: [8, 'loaded'] }, 7)), { bob: 'loaded' });
});

test('a start that finds the configuration as it was has nothing to store', (t) => {
  const first = reread(EMPTY_CONFIG, textsOf({ alice: 'a' }), 5, NODE);
  t.is(reread(first, textsOf({ alice: 'a' }), 9, NODE), first);
  t.not(reread(first, textsOf({}), 9, NODE), first);
});
