import test from 'ava';
import { overridden } from '../../../../cluster/replicated-config/config-edits.js';
import { rollOut } from '../../../../cluster/replicated-config/config-rollout.js';
import { type ConfigState, EMPTY_CONFIG, joinConfig } from '../../../../cluster/replicated-config/config-state.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';

const node = '0a'.repeat(20) as NodeId;

function stateOf(text: string, stamp = 0): ConfigState {
  return { flushedUpTo: 0, versions: new Map([['shop', { stamp, node, text: Buffer.from(text) }]]) };
}

test('after an upgrade, only a new definition replaces a command, and other files are reported as overridden', (t) => {
  let [shared, history, stamp] = [stateOf('command', 5), EMPTY_CONFIG, 10];
  const overriddenOnNewDisks = (config: ConfigState): string[] => {
    const { users, facts } = rollOut(
      { configs: [config, config], majority: 2, shared, history },
      { stamp: stamp++, node },
    );
    [shared, history] = [joinConfig(shared, users), joinConfig(history, facts)];
    return overridden(config, shared, history);
  };
  for (const config of [stateOf('old'), stateOf('old'), EMPTY_CONFIG, stateOf('old')])
    t.deepEqual(overriddenOnNewDisks(config), ['shop']);
  t.deepEqual(overriddenOnNewDisks(stateOf('new')), []);
});
