import test from 'ava';
import { type ClientPorts, PortRegistry } from '../../../../cluster/membership/client-ports.js';
import type { Member } from '../../../../cluster/membership/membership.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import type { Peer, ReplyHandler } from '../../../../cluster/wire/peer.js';

function member(id: string, port: number): Member {
  return { id: id as NodeId, host: '10.0.0.1', port, peerPort: port + 10_000, zone: '', weight: 1 };
}

const self = member('a', 7001);
const other = member('b', 7002);

/** A peer that answers every query with `reply`. */
function peerAnswering(id: NodeId, reply: Buffer): Peer {
  const peer = { id, query: (handler: ReplyHandler) => handler.forwardReplied(peer as unknown as Peer, reply) };
  return peer as unknown as Peer;
}

/** Returns the registry's response to a ports query. */
function responseOf(registry: PortRegistry): Buffer {
  let reply = Buffer.alloc(0);
  registry.respond(self.id, Buffer.alloc(0), (bytes) => {
    reply = Buffer.from(bytes);
  });
  return reply;
}

test('a node learns on which ports another serves clients', async (t) => {
  const own: ClientPorts = { plain: 7001, tls: 7101 };
  const theirs: ClientPorts = { plain: 0, tls: 7999 };
  const registry = new PortRegistry(self, own);
  t.deepEqual(registry.portsOf(self), own);
  await registry.fetchPorts(peerAnswering(other.id, responseOf(new PortRegistry(other, theirs))));
  t.deepEqual(registry.portsOf(other), theirs);
});

test('the unknown ports of a peer are inferred from the local configuration', (t) => {
  t.deepEqual(new PortRegistry(self, { plain: 7001, tls: 7101 }).portsOf(other), { plain: 7002, tls: 7102 });
  t.deepEqual(new PortRegistry(self, { plain: 0, tls: 7001 }).portsOf(other), { plain: 0, tls: 7002 });
  t.deepEqual(new PortRegistry(self, undefined).portsOf(other), { plain: 7002, tls: 0 });
});
