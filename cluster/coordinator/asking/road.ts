/**
 * HOT PATH. The one road from this node to the leads of keys. What its clients ask in one turn of the event loop is one frame to each lead,
 * whatever the changes and commands are.
 *
 * ```
 *   this node                                     the lead                      another replica
 *   ── FORWARD_TOGETHER: an errand for each key ──> runs each in its key's turn
 *   <──────────── a reply to each, when it is done ─┘
 *   ── PUT_TOGETHER: what the lead has left to this node ─────────────────────> merges it
 * ```
 *
 * Commands of all clients on one key are one errand, and so are those that come while earlier ones are under way.
 */

import { replicate } from '../../quorum/replicate.js';
import { madeRow, type RowPut } from '../../quorum/row-put.js';
import type { Address } from '../../ring/address.js';
import { joinBytes, newestKind } from '../../version/encoded.js';
import { LARGE } from '../../version/kinds.js';
import { FieldWriter } from '../../wire/byte-fields.js';
import { encodeStamp } from '../../wire/forward-stamp.js';
import type { Peer } from '../../wire/peer.js';
import type { Change } from '../changes/change.js';
import { requestBytes } from '../changes/command.js';
import { BATCHES_UNDER_WAY_MAX, OBJECT_ANSWERED_MAX } from '../collections/limits.js';
import { isLead } from '../coordinate.js';
import type { Coordination } from '../coordination.js';
import type { Keys } from '../keys.js';
import { forwardThrough } from '../leading/relay.js';
import { FRAME_BYTES_FULL, FRAME_ERRANDS_MAX } from '../limits.js';
import type { AsksLeads, ClientCommand } from './asks-leads.js';
import { CommandErrand } from './command-errand.js';
import { type Carrier, ChangeErrand, type Errand, type Frame, type LeftRow } from './errand.js';
import { appendRequest, changeBytes, encodeRequest, type ForwardedReply } from './forwarded.js';

/** Begins the names of reads. No name of an address has such a character. */
const READ = '\u0100';
const FRAME_BYTES_EXPECTED = 1024;

/** The commands of one key, or the reads of it in the same words. */
interface CommandLine {
  readonly name: string;
  readonly waiting: CommandErrand[];
  underWay: number;
  isDue: boolean;
}

export class Road implements AsksLeads, Carrier {
  readonly newKeys: () => Keys;
  readonly #nodeOf: () => Coordination;
  readonly #lines = new Map<string, CommandLine>();
  /** What sets out when this turn ends. */
  #due: CommandLine[] = [];
  #frames: LeadFrame[] = [];
  #isEndAwaited = false;

  /** `nodeOf` gives that of which this is a part. */
  constructor(nodeOf: () => Coordination, newKeys: () => Keys) {
    this.#nodeOf = nodeOf;
    this.newKeys = newKeys;
  }

  get node(): Coordination {
    return this.#nodeOf();
  }

  change(address: Address, change: Change, done: (reply: ForwardedReply) => void): void {
    new ChangeErrand(this, address, change, done).start();
  }

  commands(address: Address, commands: readonly ClientCommand[], isShared: boolean): void {
    const { name } = address;
    if (isShared) {
      const words = requestBytes(commands[0].request).toString('latin1');
      const line = this.#lineOf(`${READ}${name.length} ${name}${words}`);
      if (line.waiting[0]?.shares(commands) !== true) this.#wait(line, address, commands);
    } else if (commands.some(({ onlyReads }) => onlyReads) || this.#runsAtOnce(address)) {
      // Answers of reads may be long, and should hold up no others.
      new CommandErrand(this, address, commands).start();
    } else {
      const line = this.#lineOf(name);
      if (line.waiting.at(-1)?.takes(commands) !== true) this.#wait(line, address, commands);
    }
  }

  /** Where this node leads, small collections have their turns as soon as somebody asks. */
  #runsAtOnce(address: Address): boolean {
    const { node } = this;
    return isLead(node, address) && !isOpen(node, address) && !this.#lines.get(address.name)?.waiting.length;
  }

  #lineOf(name: string): CommandLine {
    let line = this.#lines.get(name);
    if (line === undefined) {
      line = { name, waiting: [], underWay: 0, isDue: false };
      this.#lines.set(name, line);
    }
    return line;
  }

  #wait(line: CommandLine, address: Address, commands: readonly ClientCommand[]): void {
    const over = (): void => {
      line.underWay--;
      this.#goOn(line);
    };
    line.waiting.push(new CommandErrand(this, address, commands, over));
    this.#goOn(line);
  }

  #goOn(line: CommandLine): void {
    if (line.isDue || line.underWay >= BATCHES_UNDER_WAY_MAX) return;
    if (line.waiting.length > 0) {
      line.isDue = true;
      this.#due.push(line);
      this.#awaitEnd();
    } else if (line.underWay === 0) this.#lines.delete(line.name);
  }

  carry(errand: Errand, lead: Peer, via: Peer | undefined): void {
    const isLong = changeBytes(errand.change) >= FRAME_BYTES_FULL;
    if (isLong || via !== undefined) {
      new LeadFrame(this.node, lead).sendAlone(errand, via);
      return;
    }
    for (const frame of this.#frames) if (frame.lead === lead && frame.takes(errand)) return;
    const frame = new LeadFrame(this.node, lead);
    frame.takes(errand);
    this.#frames.push(frame);
    this.#awaitEnd();
  }

  #awaitEnd(): void {
    if (this.#isEndAwaited) return;
    this.#isEndAwaited = true;
    this.node.world.timers.endOfTurn(this.#turnEnds);
  }

  readonly #turnEnds = (): void => {
    const due = this.#due;
    this.#due = [];
    for (const line of due) {
      line.isDue = false;
      line.underWay++;
      line.waiting.shift()?.start();
      if (line.waiting.length > 0) this.#goOn(line);
    }
    const frames = this.#frames;
    this.#frames = [];
    this.#isEndAwaited = false;
    if (this.#due.length > 0) this.#awaitEnd();
    for (const frame of frames) frame.send();
  };
}

/** The errands of one turn for one lead. */
class LeadFrame implements Frame {
  readonly sentUs: number;
  readonly #node: Coordination;
  readonly #errands: Errand[] = [];
  #writer: FieldWriter | undefined;
  #unanswered = 0;
  #left: LeftRow[] = [];

  constructor(
    node: Coordination,
    readonly lead: Peer,
  ) {
    this.#node = node;
    this.sentUs = node.world.clock.monotonicUs();
  }

  /** False: it is full. */
  takes(errand: Errand): boolean {
    this.#writer ??= new FieldWriter(FRAME_BYTES_EXPECTED).raw(this.#stamp());
    if (this.#errands.length >= FRAME_ERRANDS_MAX || this.#writer.length >= FRAME_BYTES_FULL) return false;
    appendRequest(this.#writer, errand, this.#node.routes.partitionCount);
    this.#errands.push(errand);
    this.#unanswered++;
    errand.frame = this;
    return true;
  }

  send(): void {
    const { lead } = this;
    if (this.#writer !== undefined && lead.reachable()) lead.forwardTogether(this.#errands, this.#writer.finish());
    else for (const errand of this.#errands) errand.failed(lead, 'refused');
    this.#writer = undefined;
  }

  /** For large requests, and for those that another node relays. */
  sendAlone(errand: Errand, via: Peer | undefined): void {
    const { lead } = this;
    const body = encodeRequest(errand, this.#node.routes.partitionCount, this.#stamp());
    this.#unanswered++;
    errand.frame = this;
    if (via === undefined) {
      lead.forward(errand, body);
      return;
    }
    void forwardThrough(via, lead.id, body).then((reply) => {
      if (typeof reply === 'string') errand.failed(lead, reply);
      else errand.forwardReplied(lead, reply);
    });
  }

  #stamp(): Buffer {
    const { process, withinMs } = this.#node.forwarding;
    return encodeStamp({ process, sentUs: this.sentUs, withinMs });
  }

  /** What is left to this node waits for the other replies, but only for those of this turn. */
  answered(left?: LeftRow): void {
    if (left !== undefined) this.#left.push(left);
    if (--this.#unanswered === 0) this.#replicate();
    else if (left !== undefined && this.#left.length === 1) this.#node.world.timers.endOfTurn(() => this.#replicate());
  }

  /** Writes what only the lead has to the other replicas. Short rows with the same replicas and settings are one write. */
  #replicate(): void {
    const { keyspaces, routes } = this.#node;
    let left = this.#left;
    this.#left = [];
    while (left.length > 1) {
      const { address } = left[0].errand;
      const keyspace = keyspaces.ofRow(address);
      const placement = routes.placement(address.partition, keyspace.n);
      const group: LeftRow[] = [];
      const others: LeftRow[] = [];
      for (const row of left) {
        const { address: its } = row.errand;
        if (row.object.length > OBJECT_ANSWERED_MAX) this.#replicateGroup([row]);
        else if (keyspaces.ofRow(its) !== keyspace) others.push(row);
        else (routes.placement(its.partition, keyspace.n).group === placement.group ? group : others).push(row);
      }
      if (group.length > 0) this.#replicateGroup(group);
      left = others;
    }
    if (left.length > 0) this.#replicateGroup(left);
  }

  /** The rows succeed or fail together. */
  #replicateGroup(group: readonly LeftRow[]): void {
    const rows = group.length === 1 ? [madeRow(group[0].errand.address, group[0].object)] : joinedRows(group);
    replicate(this.#node, rows, { heldBy: this.lead.id }, (failure) => {
      for (const { errand, reply } of group) errand.replicated(reply, failure);
    });
  }
}

/** One row for each key. The lead may answer in another order than it has written. */
function joinedRows(group: readonly LeftRow[]): RowPut[] {
  const rows = new Map<string, RowPut>();
  for (const { errand, object } of group) {
    const { address } = errand;
    const earlier = rows.get(address.name)?.made;
    rows.set(address.name, madeRow(address, earlier === undefined ? object : joinBytes(earlier, object)));
  }
  return [...rows.values()];
}

/** Whether the elements of the collection under the key are open at its lead. */
export function isOpen({ replica }: Coordination, address: Address): boolean {
  const local = replica.peek(address);
  return local !== undefined && local !== null && newestKind(local) === LARGE;
}
