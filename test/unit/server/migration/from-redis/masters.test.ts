import test from 'ava';
import { layoutOf, nodeLines } from '../../../../../server/migration/from-redis/masters.js';

function layout(...texts: readonly string[]) {
  return layoutOf(texts.flatMap((text) => nodeLines(text, 'asked', false)));
}

test('a master that is unaware of its failover is ignored', (t) => {
  const { masters, owners } = layout(
    'old 127.0.0.1:1@2 myself,master - 0 0 1 connected 0-16383\nheir 127.0.0.1:3@4 slave old 0 0 1 connected\n',
    'old 127.0.0.1:1@2 master,fail - 0 0 1 connected\nheir 127.0.0.1:3@4 myself,master - 0 0 2 connected 0-16383\n',
  );
  t.deepEqual(masters, ['heir']);
  t.deepEqual(new Set(owners), new Set(['heir']));
});

test('a responding master without slots is replicated, and migrating slots are detected', (t) => {
  const { masters, owners, openSlots } = layout(
    'a 127.0.0.1:1@2 myself,master - 0 0 1 connected 0-5 7 [7->-b]\ndead 127.0.0.1:5@6 master - 0 0 0 disconnected',
    'b 127.0.0.1:3@4 myself,master - 0 0 0 connected [4-<-a]\nnew 127.0.0.1:7@8 handshake - 0 0 0 connected',
  );
  t.deepEqual(masters.toSorted(), ['a', 'b']);
  t.deepEqual(owners.slice(5, 8), ['a', undefined, 'a']);
  t.deepEqual(openSlots, new Set([4, 7]));
});

test('a node is addressed by host name if clients use names, and by the queried host if it announces no address', (t) => {
  const text = 'a ::1:1@2,localhost myself,master - 0 0 1 connected\nb :3@4,,shard-id=1 master - 0 0 1 connected';
  const addresses = (usesNames: boolean) =>
    nodeLines(text, 'asked', usesNames).map(({ host, port }) => `${host} ${port}`);
  t.deepEqual(addresses(false), ['::1 1', 'asked 3']);
  t.deepEqual(addresses(true), ['localhost 1', 'asked 3']);
});
