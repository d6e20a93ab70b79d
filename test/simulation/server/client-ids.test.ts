/** Commands that name a client of another node. */
import test, { type ExecutionContext } from 'ava';
import { QUERY_KIND } from '../../../cluster/wire/queries.js';
import type { Client } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const SECOND_US = 1_000_000;

function story(title: string, play: (t: ExecutionContext, stage: Stage, here: Client, there: Client) => Promise<void>) {
  test.serial(title, (t) =>
    onHealthyCluster(3, 1, async (stage) => {
      const [first, second] = stage.cluster.small.machines;
      await play(t, stage, await stage.connect([first]), await stage.connect([second]));
    }),
  );
}

const idOf = async (client: Client) => Number((await client.call('CLIENT', 'ID')).value);
const ask = async (client: Client, line: string) => {
  const { value, error } = await client.call(...line.split(' '));
  return error ?? value;
};
const isClosed = async (client: Client) => (await client.call('PING')).isLost;

/** Redirects the invalidations of `reader` to `target`, and returns the list that collects their keys. */
async function redirect(reader: Client, target: Client, mode = ''): Promise<{ id: number; received: unknown[] }> {
  const received: unknown[] = [];
  const id = await idOf(target);
  target.onPush = (push) => received.push(push.at(-1));
  await ask(target, 'SUBSCRIBE __redis__:invalidate');
  await ask(reader, `CLIENT TRACKING ON REDIRECT ${id}${mode}`);
  received.length = 0;
  return { id, received };
}

story('CLIENT KILL applies all its filters to the id of another node', async (t, stage, here, there) => {
  const [id, bystander] = [await idOf(there), await stage.connect([there.machine])];
  t.is(await ask(here, `CLIENT KILL ID ${id} TYPE pubsub`), 0);
  t.is(await ask(here, `CLIENT KILL NOT-ID ${id}`), 0);
  t.is(await ask(here, `CLIENT KILL ID ${id} ${await idOf(here)} SKIPME no`), 2);
  t.deepEqual(await Promise.all([here, there, bystander].map(isClosed)), [true, true, false]);
  t.is(await ask(bystander, `CLIENT KILL ID ${id}`), 0);
});

story('a transaction can list and kill a client of another node', async (t, _stage, here, there) => {
  const id = await idOf(there);
  const { value } = await here.multi([
    ['SET', 'k', 1],
    ['CLIENT', 'LIST', 'ID', id],
    ['CLIENT', 'KILL', 'ID', id],
  ]);
  t.regex(`${value}`, new RegExp(`^OK,id=${id} [^\n]*\n,1$`));
});

story('CLIENT UNBLOCK ends a wait at another node', async (t, stage, here, there) => {
  const id = await idOf(there);
  t.is(await ask(here, `CLIENT UNBLOCK ${id}`), 0);
  const popped = ask(there, 'BLPOP list 0');
  await stage.sleep(SECOND_US);
  t.is(await ask(here, `CLIENT UNBLOCK ${id}`), 1);
  t.is(await popped, null);
});

story('a stalled third node does not delay a command for a client', async (t, stage, here, there) => {
  const id = await idOf(there);
  stage.cluster.small.machines[2].freeze(10 * SECOND_US);
  const { value, sentUs, endedUs } = await here.call('CLIENT', 'KILL', 'ID', id);
  t.deepEqual([value, endedUs - sentUs < SECOND_US / 100], [1, true]);
});

story('invalidations reach a target at another node, also after a long silence', async (t, stage, here, there) => {
  const { id, received } = await redirect(here, there);
  t.is(await ask(here, 'CLIENT GETREDIR'), id);
  await ask(here, 'GET key');
  await stage.sleep(20 * SECOND_US);
  await ask(await stage.connect(), 'SET key 1');
  await stage.until(() => received.length > 0);
  t.deepEqual(received[0], ['key']);
});

story('a repeated TRACKING ON BCAST waits until the target has the invalidations', async (t, stage, here, there) => {
  const { id, received } = await redirect(here, there, ' BCAST');
  stage.cluster.small.cluster.network.setDistance(here.machine.host, there.machine.host, 20_000);
  await ask(here, 'SET key 1');
  await ask(here, `CLIENT TRACKING ON REDIRECT ${id} BCAST`);
  await stage.sleep(1_000);
  t.true(received.flat().includes('key'));
});

story('a target that disconnects from another node breaks the redirection', async (t, stage, here, there) => {
  const { id } = await redirect(here, there);
  there.close();
  await stage.sleep(2 * SECOND_US);
  t.is(`${await ask(here, 'CLIENT TRACKINGINFO')}`, `flags,on,broken_redirect,redirect,${id},prefixes,`);
});

const FAULTS: Record<string, (stage: Stage, here: Client, there: Client) => void> = {
  'the node of the tracking client crashes': (_stage, here) => here.machine.crash('power'),
  'the node of the target crashes': (_stage, _here, there) => there.machine.crash('power'),
  'the link between the nodes fails': ({ cluster }, { machine: a }, { machine: b }) => {
    cluster.small.cluster.network.drop(a.host, b.host, 60 * SECOND_US);
  },
};
for (const [fault, inject] of Object.entries(FAULTS)) {
  story(`both ends of a redirection are closed if ${fault}`, async (t, stage, here, there) => {
    const { received } = await redirect(here, there);
    inject(stage, here, there);
    await stage.sleep(6 * SECOND_US);
    t.deepEqual(await Promise.all([here, there].map(isClosed)), [true, true]);
    if (there.machine.node !== undefined) t.deepEqual(received, [null]);
  });
}

story('both ends of a redirection are closed if the tracking node stalls', async (t, stage, here, there) => {
  await redirect(here, there);
  here.machine.freeze(7 * SECOND_US);
  await stage.sleep(15 * SECOND_US);
  t.deepEqual(await Promise.all([here, there].map(isClosed)), [true, true]);
});

story('a target is closed if its stream fails while the link stays up', async (t, stage, here, there) => {
  const { id, received } = await redirect(here, there);
  const peer = [...(here.machine.node?.peers.values() ?? [])].find(
    ({ address }) => address.host === there.machine.host,
  );
  if (peer === undefined) return t.fail();
  const { query } = peer;
  peer.query = (handler, body) =>
    body[0] === QUERY_KIND.clients ? handler.failed(peer, 'timeout') : query.call(peer, handler, body);
  await stage.sleep(SECOND_US);
  peer.query = query;
  t.true(await isClosed(here));
  // A new stream to the same target must not hide the loss.
  t.is(await ask(await stage.connect([here.machine]), `CLIENT TRACKING ON REDIRECT ${id}`), 'OK');
  await stage.sleep(6 * SECOND_US);
  t.deepEqual([received, await isClosed(there)], [[null], true]);
});

story('a key that is read in the transaction that turns tracking on is invalidated', async (t, stage, here, there) => {
  const received: unknown[] = [];
  const id = await idOf(there);
  there.onPush = (push) => received.push(push.at(-1));
  await ask(there, 'SUBSCRIBE __redis__:invalidate');
  for (const line of ['MULTI', `CLIENT TRACKING ON REDIRECT ${id}`, 'GET key', 'EXEC', 'SET key 1'])
    await ask(here, line);
  await stage.sleep(SECOND_US);
  t.true(received.flat().includes('key'));
});

story('CLIENT CACHING YES applies to the later reads of its transaction', async (t, stage, here, there) => {
  const { received } = await redirect(here, there, ' OPTIN');
  for (const line of ['MULTI', 'GET a', 'CLIENT CACHING YES', 'GET b', 'EXEC', 'MSET a 1 b 1']) await ask(here, line);
  await stage.sleep(SECOND_US);
  t.deepEqual([...new Set(received.flat())], ['b']);
});

story('a new redirection survives the end of the only other one', async (t, stage, here, there) => {
  for (let delayUs = 0; delayUs < 4_000; delayUs += 200) {
    const [reader, next] = [await stage.connect([here.machine]), await stage.connect([here.machine])];
    const [gone, target] = [await stage.connect([there.machine]), await stage.connect([there.machine])];
    await redirect(reader, gone, ' BCAST');
    gone.close();
    await Promise.all([
      stage.sleep(delayUs).then(() => ask(here, 'SET key 1')),
      stage.sleep(1_000).then(() => redirect(next, target)),
    ]);
    await stage.sleep(10_000);
    t.false(await isClosed(next), `${delayUs} µs`);
    for (const client of [reader, next, target]) client.close();
    await stage.sleep(2 * SECOND_US);
  }
});

story('a client that changes its target loses no invalidation if the stream fails', async (t, stage, here, there) => {
  await redirect(await stage.connect([here.machine]), await stage.connect([there.machine]));
  await redirect(here, await stage.connect([here.machine]));
  await ask(here, 'GET key');
  const peer = [...(here.machine.node?.peers.values() ?? [])].find(
    ({ address }) => address.host === there.machine.host,
  );
  if (peer === undefined) return t.fail();
  const { query } = peer;
  const received: unknown[] = [];
  const id = await idOf(there);
  there.onPush = (push) => received.push(push.at(-1));
  await ask(there, 'SUBSCRIBE __redis__:invalidate');
  let skipped = 0;
  peer.query = (handler, body) => {
    // The first request looks up the target.
    if (body[0] !== QUERY_KIND.clients || skipped++ !== 1) return query.call(peer, handler, body);
    void stage.callAt(here.machine, ['SET', 'key', 1]).then(async () => {
      await stage.sleep(50_000);
      handler.failed(peer, 'timeout');
    });
  };
  t.is(await ask(here, `CLIENT TRACKING ON REDIRECT ${id}`), 'OK');
  await stage.sleep(10 * SECOND_US);
  t.deepEqual([received.flat().includes('key'), await isClosed(here), await isClosed(there)], [true, false, false]);
});
