/**
 * HOT PATH. Turns of several keys that write before others are read (`taken-back.ts`). Those that begin in one turn of the event loop, as pipelines
 * have them, are one step where their replicas are the same: another replica is asked whether it has the versions that this node knows, and is sent
 * the new ones behind that question.
 *
 * ```
 *   this node                                         a replica                another
 *   ── have you these versions? ── the new ones ────> answers both             takes the new ones
 * ```
 */
import type { KeyspaceRow } from '../../keyspaces/keyspaces.js';
import type { Placement } from '../../placement/placement.js';
import type { Hedgeable } from '../../quorum/hedge.js';
import { nextPrimary } from '../../quorum/replica-choice.js';
import { replicateLoaded } from '../../quorum/replicate.js';
import { encodeSameQuestion, isSame } from '../../quorum/same-versions.js';
import type { ObjectBytes } from '../../version/codec.js';
import type { Peer, ReplyHandler } from '../../wire/peer.js';
import type { Coordination } from '../coordination.js';
import type { GathersUnread, UnreadRow, WritesUnread } from './writes-unread.js';

/** So many are one step. */
const TOGETHER_MAX = 512;
const NOTHING: Buffer = Buffer.alloc(0);

export class UnreadTogether implements GathersUnread {
  readonly #nodeOf: () => Coordination;
  #steps: UnreadStep[] = [];

  /** `nodeOf` gives that of which this is a part. */
  constructor(nodeOf: () => Coordination) {
    this.#nodeOf = nodeOf;
  }

  takes(turn: WritesUnread, placement: Placement, keyspace: KeyspaceRow): boolean {
    let step = this.#steps.find((each) => each.takes(placement, keyspace));
    if (step === undefined) {
      if (!areCompared(placement, keyspace)) return false;
      const node = this.#nodeOf();
      step = new UnreadStep(node, placement, keyspace);
      this.#steps.push(step);
      if (this.#steps.length === 1) node.world.timers.endOfTurn(this.#begin);
    }
    step.turns.push(turn);
    return true;
  }

  readonly #begin = (): void => {
    const steps = this.#steps;
    this.#steps = [];
    for (const step of steps) step.begin();
  };
}

/** Whether the local replica and one other form a read quorum. */
function areCompared({ n }: Placement, { r, durability }: KeyspaceRow): boolean {
  return r === 2 && n !== 1 && durability === 'buffer';
}

class UnreadStep implements ReplyHandler, Hedgeable {
  readonly turns: WritesUnread[] = [];
  readonly #node: Coordination;
  readonly #placement: Placement;
  readonly #keyspace: KeyspaceRow;
  #written: readonly WritesUnread[] = [];
  /** What the other replica says; empty: it has failed, or is late. */
  #answer: Buffer | undefined;
  #objects: readonly ObjectBytes[] | undefined;

  constructor(node: Coordination, placement: Placement, keyspace: KeyspaceRow) {
    this.#node = node;
    this.#placement = placement;
    this.#keyspace = keyspace;
  }

  takes({ group }: Placement, keyspace: KeyspaceRow): boolean {
    return group === this.#placement.group && keyspace === this.#keyspace && this.turns.length < TOGETHER_MAX;
  }

  begin(): void {
    const { replica, world, hedges } = this.#node;
    const [first, ...others] = this.turns;
    if (others.length === 0 || !replica.takesAtOnce) {
      for (const turn of this.turns) turn.writeAlone();
      return;
    }
    const rows: UnreadRow[] = [];
    this.#written = this.turns.filter((turn) => {
      const row = turn.row();
      if (row !== undefined) rows.push(row);
      return row !== undefined;
    });
    if (first === undefined || rows.length === 0) return;
    const nowUs = world.clock.monotonicUs();
    const peer = this.#placement.targets[nextPrimary(this.#placement, 0, nowUs)]?.peer;
    if (peer === undefined) this.#answer = NOTHING;
    else {
      // Before the new versions, on the same link.
      peer.query(this, encodeSameQuestion(rows));
      hedges.add(this, peer, nowUs);
    }
    const isWritten = replicateLoaded(this.#node, rows, { asLeader: true }, (failure, objects) => {
      if (failure === undefined) {
        this.#objects = objects;
        this.#settle();
      } else for (const turn of this.#written) turn.wrote(failure, undefined, true);
    });
    if (isWritten) return;
    // A key has left memory, and nothing was written.
    this.#answer = NOTHING;
    for (const turn of this.#written) turn.writeAlone();
  }

  forwardReplied(_peer: Peer, body: Buffer): void {
    this.#answered(Buffer.from(body));
  }

  failed(): void {
    this.#answered(NOTHING);
  }

  late(): void {
    this.#answered(NOTHING);
  }

  putReplied(): void {
    throw new Error('a question was answered as a put');
  }

  getReplied(): void {
    throw new Error('a question was answered as a get');
  }

  #answered(answer: Buffer): void {
    if (this.#answer !== undefined) return;
    this.#answer = answer;
    this.#settle();
  }

  /** Ends the turns once all is written and it is known what others had. */
  #settle(): void {
    const answer = this.#answer;
    const objects = this.#objects;
    if (answer === undefined || objects === undefined) return;
    this.#objects = undefined;
    for (let i = 0; i < this.#written.length; i++) this.#written[i].wrote(undefined, objects[i], isSame(answer, i));
  }
}
