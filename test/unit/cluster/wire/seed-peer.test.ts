import test from 'ava';
import type { Party } from '../../../../cluster/wire/handshake.js';
import { HANDSHAKE_TIME_LIMIT_MS, TICK_MAX_MS } from '../../../../cluster/wire/limits.js';
import { PeerService } from '../../../../cluster/wire/peer-service.js';
import { RateLimitedLog } from '../../../../cluster/wire/rate-limited-log.js';
import { SeedPeer } from '../../../../cluster/wire/seed-peer.js';
import { FakeWorld } from './fake-world.js';
import { ADDRESS, Requests } from './pair.js';
import { DIALLER, LISTENER, optionsOf } from './parties.js';

const COUNT_KEYS = 1;

/** A listening seed node, with helpers that dial it by address alone. */
class Seed {
  readonly world = new FakeWorld();
  readonly requests = new Requests();
  readonly service: PeerService;

  constructor(party: Partial<Party> = {}) {
    this.service = new PeerService(this.world.node(), optionsOf({ ...LISTENER, ...party }), this.requests);
  }

  async dialled(dialler: Partial<Party> = {}): Promise<SeedPeer | string> {
    await this.service.listen(ADDRESS);
    const world = this.world.node();
    const quietLog = new RateLimitedLog(world.clock, world.log);
    const dialled = SeedPeer.dial(world, optionsOf({ ...DIALLER, ...dialler }), ADDRESS, quietLog);
    this.world.advance(HANDSHAKE_TIME_LIMIT_MS + TICK_MAX_MS);
    return dialled;
  }

  async connected(dialler: Partial<Party> = {}): Promise<SeedPeer> {
    const seed = await this.dialled(dialler);
    if (typeof seed === 'string') throw new Error(seed);
    return seed;
  }
}

test('a seed reports its identity and answers queries', async (t) => {
  const seed = new Seed();
  const peer = await seed.connected();
  t.like(peer.identity, { nodeId: LISTENER.nodeId, actor: LISTENER.actor, version: 5 });
  seed.requests.respond = ({ from, id, text }) => {
    t.is(from.peerId, DIALLER.nodeId);
    from.replyForward(id, Buffer.from(`to ${text}`));
  };
  const answers = Promise.all([peer.query(COUNT_KEYS, Buffer.from('a')), peer.query(COUNT_KEYS, Buffer.from('b'))]);
  seed.world.settle();
  t.deepEqual((await answers).map(String), ['to query \x01a', 'to query \x01b']);
  peer.close();
  t.is(await peer.query(COUNT_KEYS, Buffer.alloc(0)), 'unreachable');
});

test('a failed connection to a seed returns the reason', async (t) => {
  const emptyWorld = new FakeWorld();
  const node = emptyWorld.node();
  const refused = SeedPeer.dial(node, optionsOf(DIALLER), ADDRESS, new RateLimitedLog(node.clock, node.log));
  emptyWorld.settle();
  t.is(await refused, 'ECONNREFUSED: nobody listens');
  t.regex(String(await new Seed().dialled({ clusterName: 'other' })), /different cluster names/);
  t.regex(String(await new Seed().dialled({ secrets: ['another secret'] })), /different cluster secrets/);
  t.regex(String(await new Seed().dialled({ nodeId: LISTENER.nodeId })), /both sides are node b/);
  const silent = new Seed();
  silent.world.network.mute = 'listening';
  t.is(await silent.dialled(), `no handshake within ${HANDSHAKE_TIME_LIMIT_MS} ms`);
});

test('dialling a client port as a seed gives an error that says so', async (t) => {
  const world = new FakeWorld();
  for (const [reply, reason] of [
    ["-ERR unknown command 'CTWHEEL'", /speaks the Redis protocol: this looks like a port for clients/],
    ['-DENIED Redis is running in protected mode', /looks like a port for clients/],
    ['HTTP/1.1 400 Bad Request', /frame of \d+ bytes is longer/],
  ] as const) {
    const listener = await world.network.listen(ADDRESS, (link) => ({
      opened: () => undefined,
      received: () => {
        link.write(Buffer.from(`${reply}\r\n`));
      },
      closed: () => undefined,
    }));
    const node = world.node();
    const dialled = SeedPeer.dial(node, optionsOf(DIALLER), ADDRESS, new RateLimitedLog(node.clock, node.log));
    world.settle();
    t.regex(String(await dialled), reason);
    listener.close();
  }
});

test('a seed query reports a timeout, a refusal or a lost link', async (t) => {
  const seed = new Seed();
  const peer = await seed.connected();
  seed.requests.respond = ({ from, id, text }) => {
    if (text.endsWith('declined')) from.decline(id);
  };
  const late = peer.query(COUNT_KEYS, Buffer.from('late'));
  const declined = peer.query(COUNT_KEYS, Buffer.from('declined'));
  seed.world.settle();
  t.is(await declined, 'refused');
  seed.world.advance(1_100);
  t.is(await late, 'timeout');
  const cut = peer.query(COUNT_KEYS, Buffer.from('cut'));
  seed.world.network.cutAll();
  seed.world.settle();
  t.is(await cut, 'unreachable');
});

test('the name lookup counts against neither the handshake timeout nor the lifetime', (t) => {
  const lookupMs = 5000;
  for (const lifetimeMs of [undefined, 500]) {
    const world = new FakeWorld();
    const node = world.node();
    const startUs = node.clock.monotonicUs();
    const elapsedUs = (): number => node.clock.monotonicUs() - startUs;
    let closedMs = 0;
    const link = {
      get lookupUs(): number {
        return Math.min(elapsedUs(), lookupMs * 1000);
      },
      close: () => {
        closedMs = elapsedUs() / 1000;
      },
    };
    Object.assign(world.network, { dial: () => link });
    void SeedPeer.dial(node, optionsOf(DIALLER), ADDRESS, undefined, lifetimeMs);
    world.advance(2 * lookupMs);
    t.is(closedMs, lookupMs + (lifetimeMs ?? HANDSHAKE_TIME_LIMIT_MS));
  }
});
