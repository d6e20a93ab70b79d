import test from 'ava';
import { actorNamed, objectWith, ScriptedNode } from '../scripted-node.js';

test('commands on a key that was deleted or has expired need no read before the write, on a string they do', async (t) => {
  const { node, world } = await ScriptedNode.open();
  const asked = [new AskedCommands([], () => undefined)];
  const written = { actor: actorNamed('a'), counter: 5 };
  t.true(mayBeTakenBack(node, asked, null));
  t.true(mayBeTakenBack(node, asked, objectWith({ ...written, tombstone: true })));
  t.true(mayBeTakenBack(node, asked, objectWith({ ...written, value: 'x', expiryMs: world.clock.nowMs() - 1 })));
  t.false(mayBeTakenBack(node, asked, objectWith({ ...written, value: 'x' })));
});
