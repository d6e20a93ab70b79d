/**
 * The operations on several keys of this node's clients. Those that come in one turn of the event loop run in one transaction: they take their
 * keys once, and what they have written is written once. If one has a key that others want later, these wait here for its end, and then run
 * together too. So many clients pay for the messages between the nodes together, also where all of them work on one queue.
 */
import { leadOf } from '../coordinate.js';
import type { Coordination } from '../coordination.js';
import type { JointOperation, PlaceInLine, RunsOperations } from './joint-operation.js';
import { TOGETHER_MAX } from './limits.js';
import { Sending } from './sending.js';
import type { TakenKey } from './taken.js';

class SharedTransaction implements PlaceInLine {
  /** Those that have not begun. */
  readonly operations: JointOperation[] = [];
  /** An empty object. If it were the first transaction of the line, a busy queue would keep all of them in memory. */
  readonly line: object;
  readonly at: number;
  hasBegun = false;
  hasEnded = false;
  /** Those that wait for the end of this one. */
  next: SharedTransaction | undefined;

  constructor(before?: SharedTransaction) {
    this.line = before?.line ?? {};
    this.at = before === undefined ? 0 : before.at + 1;
  }

  get takesMore(): boolean {
    return !this.hasBegun && this.operations.length < TOGETHER_MAX;
  }
}

export class Transactions implements RunsOperations {
  readonly #nodeOf: () => Coordination;
  readonly #sending: Sending;
  /** The last one that wants a key, by the key's name. */
  readonly #shared = new Map<string, SharedTransaction>();
  /** What has come in this turn, and waits for nobody. That for strict keys goes by their leads: one that stands still holds up no others. */
  readonly #coming = new Map<string, SharedTransaction>();

  /** `nodeOf` gives that of which this is a part. */
  constructor(nodeOf: () => Coordination) {
    this.#nodeOf = nodeOf;
    this.#sending = new Sending(nodeOf);
  }

  wasGiven(key: TakenKey): void {
    this.#sending.wasGiven(key);
  }

  run(operation: JointOperation, after: PlaceInLine | undefined): PlaceInLine {
    const anywhere = (): SharedTransaction => this.#before(operation) ?? this.#comingNow(operation);
    let shared = after instanceof SharedTransaction ? after : anywhere();
    while (!shared.takesMore) {
      // An operation that was sent to another node may outlast the transaction in which it stood.
      if (shared.hasEnded) shared = shared.next ?? anywhere();
      else shared = shared.next ??= new SharedTransaction(shared);
    }
    shared.operations.push(operation);
    for (const { address } of operation.keys) this.#shared.set(address.name, shared);
    return shared;
  }

  #before({ keys }: JointOperation): SharedTransaction | undefined {
    for (const { address } of keys) {
      const shared = this.#shared.get(address.name);
      if (shared !== undefined) return shared;
    }
    return undefined;
  }

  #comingNow({ isStrict, keys }: JointOperation): SharedTransaction {
    const node = this.#nodeOf();
    const leads = isStrict ? `by ${[...new Set(keys.map(({ address }) => leadOf(node, address)?.id))].sort()}` : '';
    const coming = this.#coming.get(leads);
    if (coming?.takesMore === true) return coming;
    const shared = new SharedTransaction();
    this.#coming.set(leads, shared);
    node.world.timers.endOfTurn(() => {
      if (this.#coming.get(leads) === shared) this.#coming.delete(leads);
      void this.#begin(shared);
    });
    return shared;
  }

  async #begin(shared: SharedTransaction): Promise<void> {
    shared.hasBegun = true;
    const operations = shared.operations.splice(0);
    await this.#sending.run(operations);
    shared.hasEnded = true;
    for (const { keys } of operations) {
      for (const { address } of keys) if (this.#shared.get(address.name) === shared) this.#shared.delete(address.name);
    }
    if (shared.next !== undefined) void this.#begin(shared.next);
  }
}
