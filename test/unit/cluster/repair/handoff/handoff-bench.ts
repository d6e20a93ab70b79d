import type { BackgroundWork, Throttle } from '../../../../../cluster/background/throttle.js';
import type { HandoffNode } from '../../../../../cluster/repair/handoff/handoff-node.js';
import { HintedHandoff, type HintOptions } from '../../../../../cluster/repair/handoff/hinted-handoff.js';
import { OrphanSweep } from '../../../../../cluster/repair/handoff/orphan-sweep.js';
import type { HashSlot } from '../../../../../cluster/ring/slots.js';
import { type Durability, LOG } from '../../../../../cluster/storage/replica/replica.js';
import type { ObjectBytes } from '../../../../../cluster/versioning/codec.js';
import type { MemoryDisk } from '../../../../simulation/world/memory-store.js';
import { addressAt } from '../../../address-at.js';
import { type FakePeer, FakePeers, type SentPut } from '../../../fake-peer.js';
import {
  actorNamed,
  counterAt,
  objectWith,
  partitionOfSlot,
  ScriptedNode,
  type ScriptedOptions,
  SLOT_OF_OTHERS,
  SLOT_OF_OWN,
} from '../../../scripted-node.js';
import { Acknowledgement } from '../../storage/replica/opened-replica.js';

export interface BenchOptions extends ScriptedOptions {
  readonly hints?: Partial<HintOptions>;
  /** Makes store reads fail with this message, starting before the hints are loaded. */
  readonly failReads?: string;
  /** Time to skip before the hints are loaded. */
  readonly wallMs?: number;
}

export const GRACE_MS = 86_400_000;

/** Admits all work and records each request. */
class RecordingThrottle implements Throttle {
  readonly admitted: [BackgroundWork, number][] = [];
  stopped = false;
  onAdmit = (): void => undefined;

  admit(work: BackgroundWork, units: number): Promise<boolean> {
    this.admitted.push([work, units]);
    this.onAdmit();
    return Promise.resolve(!this.stopped);
  }
}

/**
 * Hinted handoff on one node with three fake peers. For keys in SLOT_OF_OTHERS, peers 2, 1 and 0 are the primaries and
 * the node under test is the fallback.
 */
export class HandoffBench {
  readonly scripted: ScriptedNode;
  readonly peers: FakePeers;
  readonly throttle = new RecordingThrottle();
  readonly hints: HintedHandoff;
  readonly sweep: OrphanSweep;
  #written = 0;

  private constructor(scripted: ScriptedNode, options: Partial<HintOptions>) {
    this.scripted = scripted;
    this.peers = new FakePeers(scripted.peers);
    const { world, opened, node } = scripted;
    const handoff: HandoffNode = {
      world,
      hybridClock: node.hybridClock,
      store: opened.store,
      replica: node.replica,
      peers: this.peers,
      routes: node.routes,
      keyspaces: node.keyspaces,
      counters: node.counters,
      throttle: this.throttle,
    };
    this.hints = new HintedHandoff(handoff, { bytesMax: 1_000_000, windowMs: 3_600_000, ...options });
    this.sweep = new OrphanSweep(handoff, this.hints, GRACE_MS, { isActive: false, version: 0 });
  }

  /** Opens the node with all peers down and loads its stored hints. */
  static async open(options: BenchOptions = {}): Promise<HandoffBench> {
    const scripted = await ScriptedNode.open({ nodes: 4, ...options });
    for (const peer of scripted.peers) peer.up = false;
    const bench = new HandoffBench(scripted, options.hints ?? {});
    scripted.opened.store.failReads = options.failReads;
    scripted.world.timers.skip(options.wallMs ?? 0);
    bench.hints.start();
    await scripted.advance(10);
    return bench;
  }

  get counters() {
    return this.scripted.node.counters;
  }

  peer(index: number): FakePeer {
    return this.scripted.peer(index);
  }

  /** Stores a value and a hint as the fallback for `peer`. Returns the write's acknowledgement. */
  putAsFallback(
    peer: FakePeer,
    key: string,
    value: string,
    durability: Durability = LOG,
    slot: HashSlot = SLOT_OF_OTHERS,
  ) {
    const partition = partitionOfSlot(slot);
    this.scripted.hold(key, this.objectOf(value), slot);
    const acknowledgement = new Acknowledgement();
    const answer = this.hints.keep(peer.id, addressAt(partition, 0, key), durability, acknowledgement);
    if (answer === 0) acknowledgement.stored(undefined);
    return acknowledgement;
  }

  /** Returns an object that supersedes those of all earlier calls. */
  objectOf(value: string): Buffer {
    this.#written++;
    const counter = counterAt(this.scripted.world) + this.#written;
    return objectWith({ actor: actorNamed('a'), counter, value });
  }

  /** Stores a value as one of its primaries, with a hint that `peer` missed it. */
  putAsPrimary(peer: FakePeer, key: string, value: string): void {
    this.scripted.hold(key, this.objectOf(value), SLOT_OF_OWN);
    this.hints.note(peer.id, addressAt(partitionOfSlot(SLOT_OF_OWN), 0, key));
  }

  advance(ms: number): Promise<void> {
    return this.scripted.advance(ms);
  }

  held(key: string): ObjectBytes | null | undefined {
    return this.scripted.held(key, SLOT_OF_OTHERS);
  }

  /** Shuts down gracefully and returns the disk. */
  async stop(): Promise<MemoryDisk> {
    const { opened, world } = this.scripted;
    this.throttle.stopped = true;
    await world.timers.until(Promise.all([this.hints.stop(), this.sweep.stop()]));
    return opened.stop();
  }

  /** Crashes the node and returns the disk. */
  kill(lost: 'process' | 'power'): MemoryDisk {
    return this.scripted.opened.store.crash(lost);
  }
}

/** Returns the puts sent to a peer, as `key value` lines. */
export function sentTo(peer: FakePeer): string[] {
  return peer.puts.map((put) => `${put.key} ${put.values().join(',')}`);
}

/** Replies to the peer's pending puts and returns their number. */
export function acknowledge(peer: FakePeer, status = 0): number {
  const waiting = peer.puts.filter((put: SentPut) => !put.isAnswered);
  for (const put of waiting) put.reply(status);
  return waiting.length;
}
