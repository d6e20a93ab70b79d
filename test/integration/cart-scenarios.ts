/**
 * The shopping cart of Dynamo §4.4: no item is lost when two clients update a cart concurrently through different
 * nodes.
 */
import test from 'ava';
import { TestCluster } from './processes.js';

/** The reply to `GET key CONTEXT`. */
type CartReply = [token: string, siblings: string[]];
/** Sends one command through the node at `port`. */
type Send = (port: number, ...words: string[]) => Promise<unknown>;

let cluster: TestCluster;

test.before(async () => {
  cluster = await TestCluster.start({
    args: ['--keyspace', 'cart: n=3 r=2 w=2 reconcile=siblings durability=log'],
  });
});
test.after.always(() => cluster?.close());

/** Declares the tests for the client `name`. */
export function testCarts(name: string, sendToPort: Send): void {
  const send = (node: number, ...words: string[]): Promise<unknown> => sendToPort(cluster.node(node).port, ...words);
  const read = async (node: number, key: string): Promise<CartReply> =>
    (await send(node, 'GET', key, 'CONTEXT')) as CartReply;

  test(`with ${name}, concurrent cart updates create siblings, and a merge leaves one version`, async (t) => {
    const cart = `cart:${name}`;
    await send(0, 'SET', cart, 'milk');
    const [annsToken] = await read(0, cart);
    const [bobsToken] = await read(1, cart);
    const annsNewToken = await send(0, 'SET', cart, 'milk,eggs', 'CONTEXT', annsToken);
    t.is(typeof annsNewToken, 'string');
    await send(1, 'SET', cart, 'milk,bread', 'CONTEXT', bobsToken);

    for (const node of [0, 1, 2]) {
      const [, siblings] = await read(node, cart);
      t.deepEqual(siblings.toSorted(), ['milk,bread', 'milk,eggs'], `through node ${node}`);
    }

    const [mergeToken] = await read(2, cart);
    await send(2, 'SET', cart, 'milk,eggs,bread', 'CONTEXT', mergeToken);
    for (const node of [0, 1, 2]) t.deepEqual((await read(node, cart))[1], ['milk,eggs,bread']);
  });

  test(`with ${name}, SET without a context token adds a sibling instead of overwriting`, async (t) => {
    const cart = `cart:blind:${name}`;
    await send(0, 'SET', cart, 'one');
    await send(1, 'SET', cart, 'two');
    t.deepEqual((await read(2, cart))[1].toSorted(), ['one', 'two']);
  });

  test(`with ${name}, DELEX removes only the versions covered by its context token`, async (t) => {
    const cart = `cart:delete:${name}`;
    await send(0, 'SET', cart, 'old');
    const [token] = await read(0, cart);
    await send(1, 'SET', cart, 'new');
    await send(2, 'DELEX', cart, 'CONTEXT', token);
    for (const node of [0, 1, 2]) t.deepEqual((await read(node, cart))[1], ['new']);
  });

  test(`with ${name}, a context token from another key is rejected and nothing is written`, async (t) => {
    const [mine, other] = [`cart:mine:${name}`, `cart:other:${name}`];
    await send(0, 'SET', other, 'theirs');
    const [token] = await read(0, other);
    await t.throwsAsync(send(0, 'SET', mine, 'x', 'CONTEXT', token), { message: /BADCONTEXT/ });
    t.deepEqual((await read(1, mine))[1], []);
  });
}
