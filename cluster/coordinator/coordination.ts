import type { Databases } from '../databases/databases.js';
import type { Keyspaces } from '../keyspaces/keyspaces.js';
import type { OpenWith } from '../ports/commands.js';
import type { LatencyRecorder } from '../ports/latency.js';
import type { World } from '../ports/world.js';
import type { Durability, Replica, StoreAnswer, WriteWaiter } from '../replica/replica.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Identity } from '../storage/identity.js';
import type { ActorId } from '../version/actor.js';
import type { HybridClock } from '../version/hybrid-clock.js';
import type { AsksLeads } from './asking/asks-leads.js';
import type { Lateness } from './asking/forward-stamp.js';
import type { Remains } from './collections/remains.js';
import type { HedgeQueue } from './copies/hedge.js';
import type { WritesUnderWay } from './copies/writes-under-way.js';
import type { Counters } from './counters.js';
import type { KeyLines } from './leading/key-lines.js';
import type { KnowsLeads } from './leading/knows-leads.js';
import type { RunsTurns } from './leading/runs-turns.js';
import type { GathersUnread } from './leading/writes-unread.js';
import type { Routes } from './routes.js';
import type { StrictKeys } from './strict-keys.js';
import type { RunsOperations } from './transaction/joint-operation.js';
import type { GivesKeys } from './transaction/taken.js';

/** Remembers which nodes have missed writes of which keys, so that this node can bring them the objects later. */
export interface HintKeeper {
  /** `target` has missed an object that this node holds. Nobody waits for this. */
  note(target: NodeId, address: Address): void;
  /**
   * As `note`, for a node that stands in for `target`. Returns STORED if the hint is as safe as asked; otherwise
   * `waiter` is called when it is. A hint beyond the limits is dropped and counted, but the answer is the same, because
   * the object itself stays.
   */
  keep(target: NodeId, address: Address, durability: Durability, waiter: WriteWaiter): StoreAnswer;
  /** The elements of a collection of which `target` has missed writes. */
  missedElements(target: NodeId, owner: Address): readonly Address[];
  /** Whether this node knows of any node that has missed writes of the key. */
  isHinted(address: Address): boolean;
}

/** Times and identity for operations that nodes forward to each other. */
export interface Forwarding {
  /** A random number of this process. */
  readonly process: number;
  /** How long after it was sent an operation may still begin at another node. */
  readonly withinMs: number;
  readonly lateness: Lateness;
}

/** What every operation of a coordinator needs. There is one for each node. */
export interface Coordination {
  readonly world: World;
  readonly replica: Replica;
  readonly identity: Identity;
  readonly hybridClock: HybridClock;
  readonly routes: Routes;
  readonly keyspaces: Keyspaces;
  readonly counters: Counters;
  readonly hints: HintKeeper;
  readonly databases: Pick<Databases, 'stored' | 'missingAt' | 'unswept'>;
  readonly hedges: HedgeQueue;
  readonly keyLines: KeyLines;
  readonly leads: KnowsLeads;
  readonly road: AsksLeads;
  readonly unread: GathersUnread;
  readonly takenKeys: GivesKeys;
  readonly transactions: RunsOperations;
  readonly strict: StrictKeys;
  readonly writes: WritesUnderWay;
  readonly forwarding: Forwarding;
  /**
   * Copies at a fallback that are older than this are not handed to primaries (see `mayBeForgotten`). At most the
   * tombstone grace.
   */
  readonly strayCopyMaxMs: number;
  readonly clockEntriesMax: number;
  /** A put is refused if it would leave several siblings that are longer together. */
  readonly objectBytesMax: number;
  /** The longest value that a client may write. The same on all nodes. */
  readonly valueBytesMax: number;
  /** Opens keys for the server's commands. Undefined: none can run. */
  readonly openWith?: OpenWith | undefined;
  /** A collection with more elements gets a row for each. */
  readonly smallElementsMax: number;
  /** How many elements of large collections fit in memory while they are open. */
  readonly openElementsMax: number;
  readonly turns: RunsTurns;
  readonly remains: Remains;
  readonly getLatency: LatencyRecorder;
  readonly putLatency: LatencyRecorder;
  /** Whether the upgrade of the cluster is over: no node of an earlier release can come. */
  isUpgraded(): boolean;
  /** Whether an actor belongs to a node that is in the cluster now, as far as this node knows. */
  isMember(actor: ActorId): boolean;
}
