import test from 'ava';
import * as fc from 'fast-check';
import { LOG } from '../../../../cluster/storage/replica/replica.js';
import { decodeObject, type ObjectBytes } from '../../../../cluster/versioning/codec.js';
import { joinBytes, sameObject, versionFingerprint } from '../../../../cluster/versioning/encoded.js';
import { COUNTER_MAX } from '../../../../cluster/versioning/hybrid-clock.js';
import { byMode } from '../../../run-mode.js';
import { valuesOf } from '../../fake-peer.js';
import {
  actorNamed,
  counterAt,
  HEDGE_DELAY_MS,
  objectWith,
  partitionOfSlot,
  ScriptedNode,
  SLOT_OF_OTHERS,
  SLOT_OF_OWN,
} from '../../scripted-node.js';

const A = actorNamed('a');
const B = actorNamed('b');
const OLD = objectWith({ actor: A, counter: 5, value: 'old' });
const NEW = objectWith({ actor: A, counter: 9, value: 'new' });
const CONCURRENT = objectWith({ actor: B, counter: 7, value: 'beside' });

test('a get queries the R - 1 least busy peers and returns the matching version', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('k', OLD);
  scripted.peer(0).otherInFlight = 3;
  const client = scripted.openClient();
  client.get('k');
  t.deepEqual(
    scripted.peers.map(({ gets }) => gets.length),
    [0, 1],
  );
  t.is(scripted.peer(1).gets[0]?.fingerprint, versionFingerprint(OLD));
  t.deepEqual(client.ended(), []);
  scripted.peer(1).gets[0]?.replySame();
  t.deepEqual(client.last().values, ['old']);
  t.is(scripted.node.counters.reads_one_version, 1);
  t.is(scripted.node.counters.read_repairs, 0);
});

test('a get never returns a value that has overwritten the local record meanwhile, unless a quorum has it', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('k', OLD);
  const client = scripted.openClient();
  client.get('k');
  scripted.hold('k', NEW);
  scripted.peer(0).gets[0]?.replySame();
  t.deepEqual(client.ended(), []);
  scripted.hold('k', objectWith({ actor: A, counter: 11, value: 'end' }));
  scripted.peer(0).puts[0]?.reply();
  t.deepEqual(client.last().values, ['new']);
});

test('a get of a key on no replica returns no object', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient();
  client.get('k');
  t.is(scripted.peer(0).gets[0]?.fingerprint, 0);
  scripted.peer(0).gets[0]?.replySame();
  t.like(client.last(), { failure: undefined, object: undefined });
  t.is(scripted.node.counters.reads_no_version, 1);
});

test('an unvalidated local replica does not count towards R, but its version is merged', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('k', CONCURRENT);
  scripted.node.replica.setServes(partitionOfSlot(SLOT_OF_OWN), false);
  const client = scripted.openClient();
  client.get('k');
  scripted.peer(0).gets[0]?.reply(OLD);
  t.deepEqual(client.ended(), []);
  scripted.peer(1).gets[0]?.reply(OLD);
  scripted.peer(1).puts[0]?.reply();
  t.deepEqual(client.last().values, ['beside', 'old']);
  scripted.peer(1).up = false;
  client.get('k');
  scripted.peer(0).gets[1]?.reply(OLD);
  t.is(client.last().failure?.code, 'ReadQuorumNotMet');
});

test('with R = 1 no peer is queried', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { r: 1 } });
  scripted.hold('k', OLD);
  const client = scripted.openClient();
  client.get('k');
  t.deepEqual(client.last().values, ['old']);
  t.deepEqual(
    scripted.peers.map(({ order }) => order),
    [[], []],
  );
});

const HELD = [undefined, OLD, NEW, CONCURRENT] as const;

test('a get returns the join of all replicas and repairs exactly the stale ones', async (t) => {
  for (const own of HELD) {
    for (const first of HELD) {
      for (const second of HELD) {
        const scripted = await ScriptedNode.open({ keyspace: { r: 3 } });
        if (own !== undefined) scripted.hold('k', own);
        const client = scripted.openClient();
        client.get('k');
        const best = [own, first, second].reduce(joined, undefined);
        [first, second].forEach((theirs, i) => {
          const request = scripted.peer(i).gets[0];
          const fingerprint = theirs === undefined ? 0 : versionFingerprint(theirs);
          if (request?.fingerprint === fingerprint) request.replySame();
          else request?.reply(theirs);
        });
        const label = [own, first, second].map((each) => valuesOf(each)[0] ?? 'nothing').join(', ');
        t.deepEqual(client.last().values, valuesOf(best), label);
        t.deepEqual(scripted.heldValues('k'), valuesOf(best), label);
        [first, second].forEach((theirs, i) => {
          const stale = best !== undefined && (theirs === undefined || !sameObject(theirs, best));
          t.deepEqual(
            scripted.peer(i).puts.map((put) => put.values()),
            stale ? [valuesOf(best)] : [],
            label,
          );
        });
        const stale = [own, first, second].filter((each) => best !== undefined && !isSame(each, best)).length;
        t.is(scripted.node.counters.read_repairs, stale, label);
        t.is(client.outcomes.length, 1);
      }
    }
  }
});

function joined(a: ObjectBytes | undefined, b: ObjectBytes | undefined): ObjectBytes | undefined {
  return a === undefined || b === undefined ? (a ?? b) : joinBytes(a, b);
}

function isSame(a: ObjectBytes | undefined, b: ObjectBytes): boolean {
  return a !== undefined && sameObject(a, b);
}

test('the reply waits for the repair of the other replica, and is the same if that fails', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { durability: 'log' } });
  const client = scripted.openClient();
  scripted.hold('k', NEW);
  client.get('k');
  scripted.peer(0).gets[0]?.reply(OLD);
  t.deepEqual(client.ended(), []);
  const [repair] = scripted.peer(0).puts;
  t.is(repair?.durability, LOG);
  repair?.fail('timeout');
  t.deepEqual(client.last().values, ['new']);
  t.is(scripted.peer(0).puts.length, 1);
});

test('the reply does not wait for the repair where keys are not linearizable', async (t) => {
  for (const keyspace of [{ w: 1 }, { reconcile: 'siblings' }] as const) {
    const scripted = await ScriptedNode.open({ keyspace });
    const client = scripted.openClient();
    scripted.hold('k', NEW);
    client.get('k');
    scripted.peer(0).gets[0]?.reply(OLD);
    t.deepEqual(client.last().values, ['new']);
  }
});

test('with R = 1 and W = N, a read consults a majority while there is one', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { r: 1, w: 3 } });
  const client = scripted.openClient();
  scripted.hold('k', OLD);
  client.get('k');
  scripted.peer(0).gets[0]?.reply(NEW);
  t.deepEqual(client.last().values, ['new']);
  for (const peer of scripted.peers) peer.up = false;
  client.get('k');
  t.deepEqual([client.outcomes.length, client.last().values], [2, ['new']]);
});

test('the gets that a client pipelines behind another on one key share the next read', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient();
  const requests = () => scripted.peers.flatMap(({ gets }) => gets);
  for (let left = 4; left > 0; left--) client.get('k');
  t.is(requests().length, 1);
  for (const object of [OLD, NEW])
    requests()
      .find(({ isAnswered }) => !isAnswered)
      ?.reply(object);
  t.deepEqual(
    client.outcomes.flatMap(({ values }) => values),
    ['old', 'new', 'new', 'new'],
  );
});

test('the coordinator stores the result of a get before replying', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { n: 4 }, nodes: 4 });
  scripted.hold('k', OLD);
  const client = scripted.openClient();
  client.get('k');
  await scripted.advance(2 * HEDGE_DELAY_MS + 10);
  t.deepEqual(
    scripted.peers.map(({ gets }) => gets.length),
    [1, 1, 1],
  );
  scripted.peer(0).gets[0]?.reply(NEW);
  t.deepEqual(client.last().values, ['new']);
  // Some replicas have yet to respond, but a plain SET must already supersede the value that the client read.
  client.put('k', 'written after');
  t.deepEqual(scripted.heldValues('k'), ['written after']);
  t.true((decodeObject(scripted.held('k') ?? OLD).clock.get(A) ?? 0) >= 9);
});

test('responses after the reply still trigger read repair', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('k', OLD);
  const client = scripted.openClient();
  client.get('k');
  await scripted.advance(HEDGE_DELAY_MS + 10);
  const [first, second] = scripted.peers;
  second?.gets[0]?.replySame();
  t.deepEqual(client.last().values, ['old']);
  t.deepEqual(
    scripted.peers.map(({ puts }) => puts.length),
    [0, 0],
  );
  first?.gets[0]?.reply(NEW);
  t.deepEqual(scripted.heldValues('k'), ['new']);
  t.deepEqual(
    second?.puts.map((put) => put.values()),
    [['new']],
  );
  t.deepEqual(first?.puts, []);
  t.is(client.outcomes.length, 1);
});

test('a get hedges to one more replica after each hedge delay', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4, keyspace: { n: 4 } });
  const client = scripted.openClient();
  client.get('k');
  t.deepEqual(
    scripted.peers.map(({ gets }) => gets.length),
    [1, 0, 0],
  );
  await scripted.advance(HEDGE_DELAY_MS - 1);
  t.deepEqual(
    scripted.peers.map(({ gets }) => gets.length),
    [1, 0, 0],
  );
  await scripted.advance(6);
  t.deepEqual(
    scripted.peers.map(({ gets }) => gets.length),
    [1, 1, 0],
  );
  t.is(scripted.node.counters.hedged_reads, 1);
  await scripted.advance(HEDGE_DELAY_MS);
  t.deepEqual(
    scripted.peers.map(({ gets }) => gets.length),
    [1, 1, 1],
  );
  t.is(scripted.node.counters.hedged_reads, 2);
  scripted.peer(2).gets[0]?.replySame();
  t.deepEqual(client.ended(), ['get k']);
  for (const peer of scripted.peers.slice(0, 2)) peer.gets[0]?.fail('timeout');
  await scripted.advance(500);
  t.deepEqual(
    scripted.peers.map(({ gets }) => gets.length),
    [1, 1, 1],
  );
  t.is(client.outcomes.length, 1);
});

test('a completed get does not hedge', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient();
  client.get('k');
  scripted.peer(0).gets[0]?.replySame();
  await scripted.advance(500);
  t.deepEqual(
    scripted.peers.map(({ gets }) => gets.length),
    [1, 0],
  );
  t.is(scripted.node.counters.hedged_reads, 0);
});

test('synchronously rejected hedges do not fail a pending get', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4, keyspace: { n: 4 } });
  const client = scripted.openClient();
  client.get('k');
  for (const peer of scripted.peers.slice(1)) peer.refusals = 1;
  await scripted.advance(HEDGE_DELAY_MS + 10);
  t.deepEqual(client.ended(), []);
  scripted.peer(0).gets[0]?.replySame();
  t.is(client.last().failure, undefined);
  t.is(client.outcomes.length, 1);
});

test('a get tries another peer if one fails', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient();
  client.get('k');
  scripted.peer(0).gets[0]?.fail('unreachable');
  t.is(scripted.peer(1).gets.length, 1);
  scripted.peer(1).gets[0]?.replySame();
  t.is(client.last().failure, undefined);
});

test('a get tries another peer if one rejects it synchronously', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.peer(0).refusals = 1;
  const client = scripted.openClient();
  client.get('k');
  t.deepEqual(client.ended(), []);
  t.is(scripted.peer(1).gets.length, 1);
  scripted.peer(1).gets[0]?.replySame();
  t.is(client.last().failure, undefined);
  t.is(client.outcomes.length, 1);
});

test('too few replicas: the get fails once, and says how many answered', async (t) => {
  const down = await ScriptedNode.open();
  for (const peer of down.peers) peer.up = false;
  const client = down.openClient();
  client.get('k');
  t.deepEqual(client.last().failure, { code: 'ReadQuorumNotMet', answered: 1, needed: 2 });

  for (const asPeers of ['refuse', 'fail'] as const) {
    const scripted = await ScriptedNode.open({ keyspace: { r: 3 } });
    if (asPeers === 'refuse') for (const peer of scripted.peers) peer.refusals = 9;
    const other = scripted.openClient();
    other.get('k');
    for (const peer of scripted.peers) peer.gets[0]?.fail('timeout');
    await scripted.advance(100);
    t.is(other.outcomes.length, 1);
    t.deepEqual(other.last().failure, { code: 'ReadQuorumNotMet', answered: 1, needed: 3 });
    t.is(other.last().object, undefined);
    t.is(scripted.node.counters.read_quorum_failures, 1);
  }
});

test('a local read failure counts as one missing response', async (t) => {
  const scripted = await ScriptedNode.open({ cold: true });
  scripted.opened.store.failReads = 'bad block';
  const client = scripted.openClient();
  client.get('k');
  await scripted.advance(5);
  t.deepEqual(client.ended(), []);
  t.deepEqual(
    scripted.peers.map(({ gets }) => gets.length),
    [1, 1],
  );
  scripted.peer(0).gets[0]?.reply(NEW);
  t.deepEqual(client.ended(), []);
  scripted.peer(1).gets[0]?.reply(OLD);
  t.deepEqual(client.last().values, ['new']);
  t.deepEqual(
    scripted.peer(1).puts.map((put) => put.values()),
    [['new']],
  );
  await scripted.advance(50);
  t.is(client.outcomes.length, 1);
});

test('a local read failure is reported if too few peers respond', async (t) => {
  for (const nodes of [1, 3]) {
    const scripted = await ScriptedNode.open({ cold: true, nodes });
    scripted.opened.store.failReads = 'bad block';
    const client = scripted.openClient();
    client.get('k');
    await scripted.advance(5);
    for (const peer of scripted.peers) peer.gets[0]?.fail('timeout');
    t.like(client.last().failure, { code: 'StoreFailed', reason: 'bad block' });
    t.is(client.outcomes.length, 1);
  }
});

test('a get discards an object with an impossible timestamp and tries another replica', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('k', OLD);
  const client = scripted.openClient();
  client.get('k');
  scripted.peer(0).gets[0]?.reply(objectWith({ actor: B, counter: COUNTER_MAX + 1, value: 'from 2201' }));
  t.deepEqual(client.ended(), []);
  scripted.peer(1).gets[0]?.replySame();
  t.deepEqual(client.last().values, ['old']);
  t.deepEqual(scripted.heldValues('k'), ['old']);
  t.is(scripted.node.counters.clock_drift_refusals, 1);
});

test('an object from years in the future is returned, and the next write supersedes it', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('k', OLD);
  const client = scripted.openClient();
  client.get('k');
  const counter = counterAt(scripted.world, 10 * 365 * 86_400_000);
  scripted.peer(0).gets[0]?.reply(objectWith({ actor: B, counter, value: 'from ten years ahead' }));
  scripted.peer(0).puts[0]?.reply();
  t.deepEqual(client.last().values[0], 'from ten years ahead');
  client.put('k', 'next');
  t.deepEqual(scripted.heldValues('k'), ['next']);
});

test('the local load time does not count towards the hedge delay', async (t) => {
  const latencyMs = 4 * HEDGE_DELAY_MS;
  const scripted = await ScriptedNode.open({ cold: true, storeLatencyMs: latencyMs });
  const client = scripted.openClient();
  client.get('k');
  await scripted.advance(latencyMs + HEDGE_DELAY_MS / 2);
  t.deepEqual(
    scripted.peers.map(({ gets }) => gets.length),
    [1, 0],
  );
  await scripted.advance(HEDGE_DELAY_MS);
  t.deepEqual(
    scripted.peers.map(({ gets }) => gets.length),
    [1, 1],
  );
  t.deepEqual(client.ended(), []);
});

test('gets are counted by the number of siblings that they find', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { r: 1, n: 1 } });
  const client = scripted.openClient();
  const entries = ['a', 'b', 'c', 'd', 'e'].map((digit, i) => ({
    actor: actorNamed(digit),
    counter: 9 - i,
    value: digit,
  }));
  entries.forEach((_, i) => {
    scripted.hold(`k${i}`, objectWith(...entries.slice(0, i + 1)));
    client.get(`k${i}`);
  });
  const { counters } = scripted.node;
  t.deepEqual([counters.reads_one_version, counters.reads_two_versions, counters.reads_three_versions], [1, 1, 1]);
  t.is(counters.reads_four_or_more_versions, 2);
});

test('a get of a key outside the preference list is forwarded', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  scripted.openClient(SLOT_OF_OTHERS).get('k');
  t.deepEqual(
    scripted.peers.map(({ order }) => order),
    [[], [], ['forward']],
  );
});

test('however the replicas answer, a get is answered once, and with R answers it does not fail', async (t) => {
  const anyBehaviour = fc.constantFrom('old', 'new', 'beside', 'nothing', 'timeout', 'refused', 'refuses', 'down');
  await fc.assert(
    fc.property(
      fc.array(anyBehaviour, { minLength: 3, maxLength: 3 }),
      fc.constantFrom(undefined, OLD, CONCURRENT),
      fc.integer({ min: 1, max: 4 }),
      fc.boolean(),
      async (behaviours, own, r, hedges) => {
        const scripted = await ScriptedNode.open({ nodes: 4, keyspace: { n: 4, r } });
        if (own !== undefined) scripted.hold('k', own);
        behaviours.forEach((behaviour, i) => {
          scripted.peer(i).up = behaviour !== 'down';
          scripted.peer(i).refusals = behaviour === 'refuses' ? 9 : 0;
        });
        const client = scripted.openClient();
        client.get('k');
        if (hedges) await scripted.advance(HEDGE_DELAY_MS + 10);
        const answers = { old: OLD, new: NEW, beside: CONCURRENT, nothing: undefined };
        for (let round = 0; round < 4; round++) {
          behaviours.forEach((behaviour, i) => {
            const [request] = scripted.peer(i).gets;
            if (request === undefined || request.isAnswered) return;
            if (behaviour === 'timeout' || behaviour === 'refused') request.fail(behaviour);
            else if (behaviour in answers) request.reply(answers[behaviour as keyof typeof answers]);
          });
        }
        for (const { puts } of scripted.peers) for (const put of puts) if (!put.isAnswered) put.reply();
        await scripted.advance(500);
        t.is(client.outcomes.length, 1);
        const able = 1 + behaviours.filter((behaviour) => behaviour in answers).length;
        t.is(client.last().failure?.code, able >= r ? undefined : 'ReadQuorumNotMet');
      },
    ),
    { numRuns: byMode(15, 60) },
  );
});
