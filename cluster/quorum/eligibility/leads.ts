/**
 * Who leads a key. Whatever reads a key and then changes it runs at its lead, which is the first of its primaries that is *in*
 * (`standings.ts`), unless another one has claimed its prefix (`claims.ts`). A node leads nothing because it thinks so:
 *
 * ```
 *   this node                                     each other node in reach
 *   learns that it leads a place
 *   ──── who is in, and a digest of the ring ───> knows the same now; ends what it has under way of this node's keys
 *   leads it                         <─────────── "noted"
 * ```
 *
 * It tells them again after each change of what it knows, and on each new link, where this comes first. So a place that moves is handed over as
 * one whose lead comes back.
 */

import { readable } from '../../bytes/byte-fields.js';
import { bytesOfText } from '../../bytes/short-bytes.js';
import type { Placement } from '../../placement/placement.js';
import type { Routes } from '../../placement/routes.js';
import type { Target } from '../../placement/target.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import { Address, ownerKey, parseAddressName } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import { NOTICE_MS } from '../../wire/limits.js';
import type { Peer } from '../../wire/peer.js';
import { type AnswerQuery, QUERY_KIND } from '../../wire/queries.js';
import { type ClaimDependencies, ClaimPolicy } from './claim-policy.js';
import { ClaimIndex, type LiveClaim, primaryOf } from './claims.js';
import { type Leading, whenHandedOver } from './hand-over.js';
import type { KnowsLeads, LeaderWaiter, ProgramKey } from './knows-leads.js';
import { encodeNote, encodeOwed, readLeadsMessage } from './leads-message.js';
import {
  COME_IN_MS,
  COMPARED_MAX,
  LOST_AGAIN_MS,
  STANDSTILL_LOOK_MS,
  STANDSTILL_MS,
  STEP_BACK_MS,
  TELL_AGAIN_MS,
  WAIT_TO_LEAD_MS,
} from './limits.js';
import { LostLinks } from './lost-links.js';
import { askAnyway } from './relay.js';
import { type Said, Standings } from './standings.js';

interface Others {
  get(id: NodeId): Peer | undefined;
  values(): Iterable<Peer>;
  onAdded(callback: (peer: Peer) => void): void;
}

/** What nodes know of the members, and who holds what. */
export interface KnownMembers {
  /** Equal where two nodes know the same. */
  digest(): Buffer;
  /** Has both know what either does. */
  compareWith(id: NodeId): Promise<unknown>;
}

interface Around extends ClaimDependencies {
  readonly world: Pick<World, 'clock' | 'timers' | 'log'>;
  readonly others: Others;
  readonly routes: Routes;
  readonly hybridClock: HybridClock;
  /** Undefined: they never change. */
  readonly members: KnownMembers | undefined;
  /** How many nodes have to be there so that anything can be written. */
  readonly writersMin: number;
  /** How many nodes are on the ring. */
  readonly memberCount: () => number;
  /** Whether a cache evicts keys: then "nothing there" may be said of any. */
  readonly evicts: () => boolean;
  /** How many writes this node has still to bring to another one. Undefined: it does not know yet. */
  readonly owedTo: (id: NodeId) => number | undefined;
}

export class Leads implements KnowsLeads {
  readonly #standings = new Standings();
  #claims = new ClaimIndex([]);
  readonly #policy: ClaimPolicy;
  /** The news with which this node last changed its claims. */
  #claimedAt = 0;
  /** Rises when it has to be found out anew whether this node may lead a place: see `Placement.ledAt`. */
  #stamp = 1;
  /** Counts what this node learns: who is in, who is a member, who holds what. */
  #news = 1;
  /** Up to which news each other node knows. */
  readonly #told = new Map<NodeId, number>();
  /** The other nodes in the order in which this one has learned of them, and how many of these each of them knows for certain. */
  readonly #peerIds: NodeId[] = [];
  readonly #peersKnown = new Map<NodeId, number>();
  /** Up to which news this node has written the rest of the transactions that it knows. */
  #writtenAt = 0;
  readonly #lostLinks: LostLinks;
  readonly #waiting: LeaderWaiter[] = [];
  #telling: Promise<void> | undefined;
  /** Whether that takes long. */
  #isSlow = false;
  #hasStoodStill = false;
  #cameIn: () => void = () => undefined;
  #staysOut: () => boolean = () => false;
  #isOutSinceStart = false;
  /** This node is out, and comes in by then. */
  #comesIn: Timer | undefined;
  #timer: Timer | undefined;
  #lookedUs: number;
  isStopped = false;
  #areAllWhole = false;
  #wholeAt = 0;

  /** `leading` gives the node of which this is a part. */
  constructor(
    private readonly around: Around,
    private readonly leading: () => Leading,
  ) {
    this.#lookedUs = around.world.clock.monotonicUs();
    this.#policy = new ClaimPolicy(around, this);
    this.#lostLinks = new LostLinks(around, {
      isIn: (id) => this.#standings.isIn(id),
      isOut: (id) => this.#says({ node: id, out: this.#standings.of(id).in }),
    });
  }

  /** To be called before any link stands. While this node `isUnready` it stays out, unless another one is away or has missed something. */
  start(isUnready: () => boolean = () => false): void {
    const { memberCount, others, world } = this.around;
    this.#timer = world.timers.every(STANDSTILL_LOOK_MS, () => {
      this.look();
      this.#policy.review(this.#lookedUs / 1000);
    });
    this.#staysOut = () =>
      isUnready() && [...others.values()].every((peer) => peer.reachable() && this.#standings.isWhole(peer.id));
    this.#comeIn();
    this.#isOutSinceStart = isUnready() && memberCount() > 1;
    if (this.#isOutSinceStart) this.stepBack();
    others.onAdded((peer) => {
      if (!this.#peerIds.includes(peer.id)) this.#peerIds.push(peer.id);
      peer.onReachableChange((reachable) => {
        if (reachable) this.linked(peer);
        else {
          this.#told.delete(peer.id);
          void this.#lostLinks.lost(peer);
        }
      });
      // It may take itself for the lead as long as its own links last: whoever is out hears of it on the first one that stands.
      peer.onTrial(() => void this.#tell(peer));
    });
  }

  stop(): void {
    this.isStopped = true;
    this.#lostLinks.stop();
    this.#timer?.stop();
    this.#comesIn?.stop();
  }

  /** Tells a node that can be reached again what it may have missed. */
  linked(peer: Peer): void {
    this.#told.delete(peer.id);
    this.#stamp++;
    // At once: it is to know before it gets anything else on this link.
    void this.#tell(peer);
  }

  /** The ring has changed, or who holds what. */
  membersChanged(): void {
    this.#news++;
    this.#review();
  }

  noteProgram(keys: readonly ProgramKey[]): void {
    this.#policy.noteProgram(keys);
  }

  noteJob(address: Address, isReceived: boolean): void {
    this.#policy.noteJob(address, isReceived);
  }

  /** The prefixes that this node claims. */
  get claimed(): string[] {
    return this.#standings.claimsOf(this.around.self).map(({ prefix }) => prefix);
  }

  /** Claims these prefixes, and releases all others. */
  setClaims(prefixes: readonly string[]): void {
    const { hybridClock, self } = this.around;
    const { in: last, claims } = this.#standings.of(self);
    const version = Math.max(hybridClock.next(), (claims?.version ?? 0) + 1);
    const list = prefixes.map(
      (prefix) => claims?.list.find((old) => old.prefix === prefix) ?? { prefix, number: version },
    );
    this.#claimedAt = this.#news + 1;
    this.#says({ node: self, in: last, claims: { version, list } });
  }

  /** HOT PATH. The claim that decides who leads the key. */
  claimOn(placement: Placement, address: Address): LiveClaim | undefined {
    const claim = this.#claims.isEmpty ? undefined : this.#claims.covering(ownerKey(address), placement);
    return claim === undefined || this.around.strict().covers(address) ? undefined : claim;
  }

  leadOf(placement: Placement, address?: Address): Target | undefined {
    const claim = address && this.claimOn(placement, address);
    if (claim !== undefined) return primaryOf(placement, claim.node);
    const { targets, n } = placement;
    for (let place = 0; place < n; place++) {
      const target = targets[place];
      if (target !== undefined && this.#standings.isIn(target.id)) return target;
    }
    return undefined;
  }

  isOut(id: NodeId): boolean {
    return this.#standings.isOut(id);
  }

  peersKnownTo(id: NodeId): number {
    return this.#peersKnown.get(id) ?? this.#peerIds.length;
  }

  isNewerPeer(id: NodeId, known: number): boolean {
    return this.#peerIds.includes(id, known);
  }

  isInEpoch(epoch: number): boolean {
    return !this.hasEnded(this.around.self, epoch);
  }

  hasEnded(id: NodeId, epoch: number): boolean {
    const { in: last, out } = this.#standings.of(id);
    return last > epoch || out >= epoch;
  }

  leads(placement: Placement, address: Address): boolean {
    if (placement.ledAt === this.#stamp) return this.#claims.isEmpty || this.#isLead(placement, address);
    if (!this.#isLead(placement, address) || !this.#areTold()) return false;
    placement.ledAt = this.#stamp;
    placement.ledSinceUs = this.around.world.clock.monotonicUs();
    return true;
  }

  begin(change: LeaderWaiter): void {
    this.look();
    const placement = this.around.placementOf(change.address);
    if (this.leads(placement, change.address)) change.begin();
    else if (this.#isSlow || this.isStopped || !this.#isLead(placement, change.address)) change.goesElsewhere();
    else {
      this.#waiting.push(change);
      void this.#tellAll();
    }
  }

  whenBack(): Promise<void> | undefined {
    this.look();
    return this.#hasStoodStill ? this.#tellAll() : undefined;
  }

  via(id: NodeId): Peer | undefined {
    return this.#lostLinks.via(id);
  }

  get areAllWhole(): boolean {
    if (this.#wholeAt !== this.#stamp) this.#lookWhoIsWhole();
    return this.#areAllWhole;
  }

  hasAll({ id }: Target): boolean {
    return this.#standings.isWhole(id);
  }

  readersOf(primaries: readonly Target[], w: number): number {
    const { evicts, memberCount } = this.around;
    if (evicts() || primaries.some((target) => this.hasAll(target))) return 0;
    const members = memberCount();
    // With W = 1 any node could have the only copy, also one that never comes back.
    return w === 1 ? Math.min(members, this.#inReach().length + 1) : members - w + 1;
  }

  look(): void {
    if (this.#timer === undefined) return;
    const nowUs = this.around.world.clock.monotonicUs();
    const isLate = nowUs - this.#lookedUs > STANDSTILL_MS * 1000;
    this.#lookedUs = nowUs;
    if (isLate) this.#stoodStill();
  }

  wasRefused(): void {
    this.#stoodStill();
  }

  stepBack(): void {
    const { self } = this.around;
    if (this.#comesIn !== undefined) return;
    this.#comeInLater(STEP_BACK_MS);
    this.#says({ node: self, out: this.#standings.of(self).in });
  }

  /** Calls `cameIn` each time that this node is in anew, and may have missed something. */
  onComingIn(cameIn: () => void): void {
    this.#cameIn = cameIn;
  }

  /** The number of this node's last "in". */
  get lastIn(): number {
    return this.#standings.of(this.around.self).in;
  }

  /** Whether this node has all that was written before. */
  get isWhole(): boolean {
    return this.#standings.isWhole(this.around.self);
  }

  /** This node has missed nothing since that "in", nor before. All in reach hear of it, and nobody waits for that. */
  becameWhole(since: number): void {
    this.#take([{ node: this.around.self, whole: since }]);
    for (const peer of this.#inReach()) void this.#tell(peer);
  }

  /** Resolves when nothing is under way here of the keys that `lead` leads. */
  handOver(lead: NodeId): Promise<void> {
    return whenHandedOver(this.around.world.timers, this.leading(), (key) => this.#leadOfKey(key)?.id === lead);
  }

  /** Answers `QUERY_KIND.leads`. */
  readonly answer: AnswerQuery = (from, body, answer) => {
    const message = readable(() => readLeadsMessage(body));
    if (message === undefined) {
      answer(Buffer.alloc(0));
      return;
    }
    if (message.kind === 'reach') {
      void this.#lostLinks.reaches(message.node).then((does) => answer(Buffer.of(does ? 1 : 0)));
      return;
    }
    if (message.kind === 'owed') {
      answer(encodeOwed(this.around.owedTo(from)));
      return;
    }
    this.#take(message.standings);
    const isKnown = message.isLast || message.members.equals(this.#digest());
    const noted = (): void => answer(encodeNote(this.#standings, this.#digest(), isKnown, this.#told.get(from) ?? 0));
    // What is known of the members has its effects at the end of the turn.
    if (isKnown) this.around.world.timers.endOfTurn(() => void this.handOver(from).then(noted));
    else noted();
  };

  #lookWhoIsWhole(): void {
    this.#areAllWhole = this.isWhole && this.#inReach().every((peer) => this.hasAll({ id: peer.id, peer }));
    this.#wholeAt = this.#stamp;
  }

  /** Directly, or through somebody else. A node that is in also counts while its link is not sure: it may lead in this node's place. */
  #isInReach(peer: Peer): boolean {
    const isUnsure = peer.version() === undefined || peer.isOnTrial() || this.#lostLinks.isUnsure(peer.id);
    const isAwaited = isUnsure && this.#standings.isIn(peer.id);
    return peer.reachable() || this.via(peer.id) !== undefined || isAwaited;
  }

  #inReach(): Peer[] {
    return [...this.around.others.values()].filter((peer) => peer.reachable());
  }

  /** Where no primary is in, any node may run what merges. */
  #isLead(placement: Placement, address: Address): boolean {
    const lead = this.leadOf(placement, address);
    return lead === undefined || lead.peer === undefined;
  }

  #areTold(): boolean {
    if (this.#hasStoodStill || this.#writtenAt !== this.#news) return false;
    for (const peer of this.around.others.values()) {
      if (this.#isInReach(peer) && this.#told.get(peer.id) !== this.#news) return false;
    }
    return true;
  }

  /** `linksMs`: so long it waits for its links after that. Without them it could lead nothing, and would not know whom it has to tell. */
  #comeInLater(ms: number, linksMs = NOTICE_MS): void {
    if (this.isStopped) return;
    this.#comesIn ??= this.around.world.timers.after(ms, () => {
      this.#comesIn = undefined;
      if (this.#staysOut()) this.#comeInLater(LOST_AGAIN_MS);
      else if (linksMs <= 0 || this.#awaited().length === 0) this.#comeIn();
      else this.#comeInLater(LOST_AGAIN_MS, linksMs - LOST_AGAIN_MS);
    });
  }

  /** After a kill of all nodes it does not stay out: a stand-in would begin to read a long key, and hold up its return. */
  #comeInIfOthersLack(): void {
    const lacks = ({ id }: Peer): boolean => this.#standings.of(id).in > 0 && !this.#standings.isWhole(id);
    if (![...this.around.others.values()].some(lacks)) return;
    this.#isOutSinceStart = false;
    this.#comesIn?.stop();
    this.#comesIn = undefined;
    this.#comeInLater(0);
  }

  /** The nodes to which a link should be on its way. */
  #awaited(): Peer[] {
    return [...this.around.others.values()].filter((peer) => !peer.reachable() && this.#standings.isIn(peer.id));
  }

  #comeIn(): void {
    const { hybridClock, self } = this.around;
    const { in: last, out } = this.#standings.of(self);
    this.#isOutSinceStart = false;
    this.#says({ node: self, in: Math.max(hybridClock.next(), last + 1, out + 1) });
    this.#cameIn();
  }

  /** Says something that others have to know too. */
  #says(standing: Said): void {
    this.#take([standing]);
    void this.#tellAll();
  }

  #take(standings: readonly Said[]): void {
    const changed: NodeId[] = [];
    for (const standing of standings) {
      const news = this.#standings.take(standing, this.#news + 1);
      if (news !== undefined) this.#wholeAt = 0;
      if (news === 'who is in') changed.push(standing.node);
    }
    if (changed.length === 0) return;
    this.#claims = new ClaimIndex(
      this.#standings.changedSince(0).flatMap(({ node }) => this.#standings.claimsOf(node)),
    );
    if (this.#isOutSinceStart) this.#comeInIfOthersLack();
    this.#news++;
    this.#stamp++;
    // It may have come in while its link was on trial. Nobody else tells it that it is out again.
    for (const id of changed) {
      const peer = this.around.others.get(id);
      if (peer?.isOnTrial() === true && this.isOut(id)) void this.#tell(peer);
    }
    if (!this.#standings.isIn(this.around.self) && this.#timer !== undefined) {
      this.leading().revoke(() => true);
      this.#comeInLater(COME_IN_MS);
    }
    // Where no link has come by then, only others reach the node, or it has died since.
    for (const peer of this.#awaited()) {
      this.around.world.timers.after(NOTICE_MS, () => void this.#lostLinks.lost(peer));
    }
    this.#review();
  }

  /** Changes that wait to be led begin, or go to those who lead their keys now. */
  #review(): void {
    for (const change of this.#waiting.splice(0)) this.begin(change);
  }

  /** Resolves when all in reach know what this node knows. */
  #tellAll(): Promise<void> {
    if (this.#telling !== undefined) return this.#telling;
    const limit = this.around.world.timers.after(WAIT_TO_LEAD_MS, () => {
      this.#isSlow = true;
      this.#review();
    });
    this.#telling = this.#tellThem().then(() => {
      limit.stop();
      this.#telling = undefined;
      this.#isSlow = false;
      this.#review();
    });
    return this.#telling;
  }

  async #tellThem(): Promise<void> {
    const { others, world } = this.around;
    for (;;) {
      const untold = [...others.values()].filter(
        (peer) => this.#isInReach(peer) && (this.#hasStoodStill || this.#told.get(peer.id) !== this.#news),
      );
      const hasStoodStill = this.#hasStoodStill;
      const news = this.#news;
      const told = await Promise.all(untold.map((peer) => this.#tell(peer)));
      const areAll = told.every(Boolean);
      // As the others have done before they answered.
      if (areAll && !this.isStopped && this.#writtenAt !== news) await this.leading().whenCommitted();
      if (areAll) this.#writtenAt = news;
      if (this.isStopped) return;
      if (areAll && hasStoodStill && news === this.#news) this.#hasStoodStill = false;
      // Until a release is known, this node and the next leader each send the keys to the other, and neither waits.
      if (areAll && news < this.#claimedAt) continue;
      // What came meanwhile is only for those to hear who wait for it.
      if (areAll && (this.#areTold() || (this.#waiting.length === 0 && !this.#hasStoodStill))) return;
      if (!areAll) await new Promise<void>((resolve) => void world.timers.after(TELL_AGAIN_MS, resolve));
    }
  }

  /** Returns whether the node knows now what this one knew, or can't be reached. */
  async #tell(peer: Peer): Promise<boolean> {
    const { members, world } = this.around;
    const news = this.#news;
    const told = this.#told.get(peer.id) ?? 0;
    const peerCount = this.#peerIds.length;
    for (let compared = 0; ; compared++) {
      const isLast = members === undefined || compared >= COMPARED_MAX;
      const note = encodeNote(this.#standings, this.#digest(), isLast, told);
      const reply = await askAnyway(this, peer, QUERY_KIND.leads, note);
      if (typeof reply === 'string') return !this.#isInReach(peer);
      const answer = readable(() => readLeadsMessage(reply));
      if (answer?.kind !== 'note' && answer?.kind !== 'claims') {
        world.log.error({ peer: peer.id }, 'a node answered badly to who leads');
        return false;
      }
      this.#take(answer.standings);
      // It has noted what is known by now to be old.
      if (news !== this.#news) return true;
      if (answer.isLast) {
        this.#told.set(peer.id, news);
        this.#peersKnown.set(peer.id, peerCount);
        return true;
      }
      await members?.compareWith(peer.id);
      // By then this node goes by what it has learned.
      await new Promise<void>((resolve) => world.timers.endOfTurn(resolve));
      if (news !== this.#news) return true;
    }
  }

  /** By the name of its address. */
  #leadOfKey(name: string): Target | undefined {
    const { placementOf, routes } = this.around;
    const { db, key } = parseAddressName(name);
    const address = Address.of(db, bytesOfText(key), routes.partitionCount);
    return this.leadOf(placementOf(address), address);
  }

  /** Others may lead its keys by now. They say so when they are told. */
  #stoodStill(): void {
    this.#hasStoodStill = true;
    this.#stamp++;
    void this.#tellAll();
  }

  #digest(): Buffer {
    return this.around.members?.digest() ?? NO_DIGEST;
  }
}

const NO_DIGEST = Buffer.alloc(16);
