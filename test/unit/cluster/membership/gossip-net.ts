/** A fake network that connects many gossip memberships in one process, with manual timers and no sockets. */
import assert from 'node:assert/strict';
import type { BackgroundTask } from '../../../../cluster/background/task.js';
import type { GossipMembership } from '../../../../cluster/membership/gossip-membership.js';
import type { Contact, GossipLinks } from '../../../../cluster/membership/links.js';
import type { Member } from '../../../../cluster/membership/membership.js';
import { openMembership } from '../../../../cluster/membership/open-membership.js';
import type { MembershipPlan } from '../../../../cluster/membership/plan.js';
import type { PeerAddress } from '../../../../cluster/ports/transport.js';
import type { World } from '../../../../cluster/ports/world.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import { STORAGE_KIND, storageKey } from '../../../../cluster/storage/disk/layout.js';
import { writeRows } from '../../../../cluster/storage/disk/store-calls.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { type MemoryDisk, MemoryStore } from '../../../simulation/world/memory-store.js';
import { ManualTimers, RecordingLog } from '../storage/disk/manual-world.js';
import { PARTITIONS } from './membership-fixtures.js';

const CLASSES = [3];

/** A node whose disk persists across restarts. */
export class GossipNode {
  readonly log = new RecordingLog();
  membership: GossipMembership | undefined;
  #gossip: BackgroundTask | undefined;
  disk: MemoryDisk | undefined;
  #store: MemoryStore | undefined;
  #generator: number;
  #id: NodeId | undefined;

  constructor(
    readonly net: GossipNet,
    public member: Member,
  ) {
    this.#generator = Number.parseInt(member.id.slice(0, 8), 16);
  }

  /** The ID from the data directory, once the node has started. */
  get id(): NodeId {
    return this.#id ?? this.member.id;
  }

  get open(): GossipMembership {
    assert(this.membership !== undefined, 'the node is not open');
    return this.membership;
  }

  /** Opens the membership and starts gossip. Rejects if `openMembership` does. */
  async start(plan: Partial<MembershipPlan>): Promise<void> {
    const store = new MemoryStore(this.net.timers, this.disk ? { disk: this.disk } : {});
    this.#store = store;
    const fullPlan = { self: this.member, founders: [this.member], seeds: [], replace: undefined, ...plan };
    const opening = openMembership(
      this.#world(),
      store,
      { ...fullPlan, partitionCount: PARTITIONS },
      {
        classes: CLASSES,
        contact: this.#contact,
        allowsNeighbours: () => true,
        hasLineages: true,
        storesOwnState: async () => false,
      },
    );
    const membership = await this.net.timers.until(opening);
    this.membership = membership;
    this.#id = membership.self.id;
    this.#gossip = membership.gossipTask(this.#links);
    this.#gossip.start();
  }

  /** Simulates kill -9. Pending writes are lost. */
  crash(): void {
    this.disk = this.#store?.crash('process');
    this.membership = undefined;
    // Not awaited, because writes to a crashed store never complete.
    void this.#gossip?.stop();
    this.#gossip = undefined;
  }

  async stop(): Promise<void> {
    await this.#gossip?.stop();
  }

  /** Crashes the node and changes its address for the next start. */
  move(member: Member): void {
    this.crash();
    this.member = member;
  }

  /** Crashes the node and wipes its data directory. */
  loseDisk(): void {
    this.crash();
    this.disk = undefined;
  }

  /** While set, disk writes fail with this reason. */
  set failWrites(reason: string | undefined) {
    assert(this.#store !== undefined);
    this.#store.failWrites = reason;
  }

  /** Stores a data row, as a client write would. */
  writeKey(): Promise<void> {
    assert(this.#store !== undefined);
    const key = storageKey(STORAGE_KIND.data, 0, 0, 'key');
    return this.net.timers.until(writeRows(this.#store, [{ key, value: Buffer.from('value') }], false));
  }

  /** Returns the names of the logged audit events. */
  audits(): string[] {
    return this.log.lines.filter(({ fields }) => fields.audit === true).map(({ fields }) => String(fields.what));
  }

  readonly #links: GossipLinks = {
    isReachable: (id) => this.#reaches(id),
    isElsewhere: (id) => ![undefined, id].includes(this.#nodeAtAddressOf(id)),
    isSelf: ({ actor }) => actor === this.#actor,
    send: async (id, body) => (this.#reaches(id) ? this.net.query(this.id, id, body) : 'unreachable'),
  };

  get #actor(): ActorId {
    return `actor of ${this.member.id}` as ActorId;
  }

  #reaches(id: NodeId): boolean {
    return this.#nodeAtAddressOf(id) === id;
  }

  /** Returns the ID of the node reachable at the last known address of `id`. */
  #nodeAtAddressOf(id: NodeId): NodeId | undefined {
    const known = this.membership?.nodes().find((node) => node.id === id);
    const there = known && this.net.at({ host: known.host, port: known.peerPort })?.id;
    return there !== undefined && this.net.connects(this.id, there) ? there : undefined;
  }

  readonly #contact: Contact = async (address: PeerAddress) => {
    const node = this.net.at(address);
    this.net.contacts++;
    if (node === undefined || !this.net.connects(this.id, node.id)) return 'connection refused';
    return {
      id: node.id,
      actor: node.#actor,
      send: (body) => this.net.query(this.id, node.id, body),
      close: () => undefined,
    };
  };

  #world(): World {
    const { net, log } = this;
    return {
      clock: net.timers,
      timers: net.timers,
      log,
      random: {
        bytes: (count) => Buffer.from(Array.from({ length: count }, () => this.#below(256))),
        below: (n) => this.#below(n),
      },
      transport: { dial: () => assert.fail('no sockets'), listen: () => assert.fail('no sockets') },
      latencies: { recorder: () => ({ record: () => undefined }) },
    };
  }

  #below(bound: number): number {
    this.#generator = (Math.imul(this.#generator, 1_103_515_245) + 12_345) >>> 0;
    return (this.#generator >>> 8) % bound;
  }
}

export class GossipNet {
  readonly timers = new ManualTimers();
  readonly nodes: GossipNode[] = [];
  /** Each node's side of a network partition. The default is side 0. */
  readonly sides = new Map<NodeId, number>();
  bytes = 0;
  /** Maps alternative host names to the real ones. */
  readonly aliases = new Map<string, string>();
  /** Number of one-off connections, as opposed to peer links. */
  contacts = 0;

  add(member: Member): GossipNode {
    const node = new GossipNode(this, member);
    this.nodes.push(node);
    return node;
  }

  at({ host, port }: PeerAddress): GossipNode | undefined {
    const name = this.aliases.get(host) ?? host;
    const isThere = ({ member, membership }: GossipNode) =>
      membership !== undefined && member.host === name && member.peerPort === port;
    return this.nodes.find(isThere);
  }

  connects(a: NodeId, b: NodeId): boolean {
    const isUp = (id: NodeId) => this.nodes.some((node) => node.id === id && node.membership !== undefined);
    return (isUp(a) || isUp(b)) && isUp(b) && (this.sides.get(a) ?? 0) === (this.sides.get(b) ?? 0);
  }

  query(from: NodeId, to: NodeId, body: Buffer): Promise<Buffer | 'unreachable'> {
    const there = this.nodes.find(({ id, membership }) => id === to && membership !== undefined)?.membership;
    if (there === undefined || !this.connects(from, to)) return Promise.resolve('unreachable');
    this.bytes += body.length;
    return new Promise((resolve) => {
      const answer = (reply: Buffer) => {
        this.bytes += reply.length;
        resolve(Buffer.from(reply));
      };
      there.respond(from, body, answer, `from ${from}`);
    });
  }

  /** Advances time until all running nodes agree. Returns the elapsed milliseconds. */
  async agree(limitMs = 60_000): Promise<number> {
    const startMs = this.timers.elapsedMs;
    while (!this.agrees()) {
      assert(this.timers.elapsedMs - startMs < limitMs, 'the nodes did not converge');
      await this.timers.advance(250);
    }
    return this.timers.elapsedMs - startMs;
  }

  agrees(): boolean {
    return this.digests().size === 1;
  }

  digests(): Set<string> {
    const texts = this.nodes.flatMap(({ membership }) => {
      if (membership === undefined) return [];
      const { events, historyDigest, ownershipDigest } = membership.stats();
      return `${events} ${historyDigest} ${ownershipDigest}`;
    });
    return new Set(texts);
  }

  async stop(): Promise<void> {
    await this.timers.until(Promise.all(this.nodes.map((node) => node.stop())));
  }
}
