/** What somebody asks of one key: commands of the server, or a plain change. Its lead runs it on what the key holds (`turn.ts`). */
import type { Failure } from '../../failure.js';
import type { CommandRequest, OpenKey } from '../../ports/commands.js';
import { TOO_MANY_ACTORS } from '../../quorum/put-refusals.js';
import type { NodeId } from '../../ring/ring.js';
import type { ObjectBytes } from '../../version/codec.js';
import type { Decimal } from '../../version/decimal.js';
import { NEVER_US } from '../../wire/forward-stamp.js';
import type { Change } from '../changes/change.js';
import type { ChangeOutcome } from '../changes/held.js';

const PREVIOUS_UNKNOWN: Failure = {
  code: 'OutcomeUnknown',
  reason: 'the coordinator became unreachable, and what it changed can not be told from what was there',
};

/** What it finds of the key (`key-view.ts`). */
interface ViewOfKey {
  /** The key as the server's commands find it. */
  open(): OpenKey;
  /** Applies a change. `ranSince`: as for `AskedChange`. Undefined: it can't be known whether it was applied before. */
  apply(change: Change, ranSince: number | undefined): ChangeOutcome | undefined;
}

/** How a node has asked. */
export interface Asking {
  /** Nothing begins after this time (monotonic). */
  readonly notAfterUs?: number;
  /** What the node that has asked holds of the key, if it is a primary too. That is one read of R, and it may write the result to the others. */
  readonly seen?: Seen | undefined;
  /** Is called if the commands have begun and will not end soon. */
  readonly takesLong?: (() => void) | undefined;
}

export abstract class Asked {
  notAfterUs: number;
  readonly seen: Seen | undefined;
  takesLong: (() => void) | undefined;

  constructor({ notAfterUs = NEVER_US, seen, takesLong }: Asking = {}) {
    this.notAfterUs = notAfterUs;
    this.seen = seen;
    this.takesLong = takesLong;
  }

  abstract readonly count: number;
  /** Whether what comes of several is one write. */
  abstract readonly isJoined: boolean;
  /** Runs it, perhaps once more on something else: then the last time counts. */
  abstract run(view: ViewOfKey): void;
  /**
   * It has run, and what came of it is written, or has failed. `object`: what the key holds then. `isLeft`: only this node has that, and the
   * node that has asked writes it to the others.
   */
  abstract ended(failure: Failure | undefined, counter: number, object: ObjectBytes | undefined, isLeft: boolean): void;
}

/** What came of commands. `object`: what the key holds now, if it is short. `isLeft`: as for `Asked.ended`. */
export type CommandsDone = (
  failure: Failure | undefined,
  answers: readonly Buffer[],
  counter: number,
  object: ObjectBytes | undefined,
  isLeft: boolean,
) => void;

export class AskedCommands extends Asked {
  readonly isJoined = true;
  answers: readonly Buffer[] = [];

  constructor(
    readonly requests: readonly CommandRequest[],
    readonly done: CommandsDone,
    asking?: Asking,
  ) {
    super(asking);
  }

  get count(): number {
    return this.requests.length;
  }

  run(view: ViewOfKey): void {
    const open = view.open();
    this.answers = this.requests.map((request) => open.run(request));
  }

  ended(failure: Failure | undefined, counter: number, object: ObjectBytes | undefined, isLeft: boolean): void {
    this.done(failure, failure === undefined ? this.answers : [], counter, object, isLeft);
  }
}

/**
 * The result of a change: whether it took effect, the newest value before it (or the answer of a change that computes), and what the key holds
 * after all that had their turn with it. `isLeft`: as for `Asked.ended`.
 */
export type ChangeDone = (
  failure: Failure | undefined,
  applied: boolean,
  previous: Buffer | undefined,
  object: ObjectBytes | undefined,
  isLeft: boolean,
) => void;

export class AskedChange extends Asked {
  readonly count = 1;
  #outcome: ChangeOutcome | undefined;
  #failure: Failure | undefined;

  /** `ranSince`: another node was asked before, and may have applied the change with a counter above this one. Undefined: this is the first run. */
  constructor(
    readonly change: Change,
    readonly ranSince: number | undefined,
    readonly done: ChangeDone,
    asking?: Asking,
  ) {
    // What has run before is looked for in all that others hold.
    super(ranSince === undefined || asking === undefined ? asking : { ...asking, seen: undefined });
  }

  /** Increments add up. Of others somebody may have to know what each has left. */
  get isJoined(): boolean {
    return this.change.kind === 'increment';
  }

  run(view: ViewOfKey): void {
    const outcome = view.apply(this.change, this.ranSince);
    this.#outcome = outcome;
    this.#failure = undefined;
    if (outcome === undefined) this.#failure = PREVIOUS_UNKNOWN;
    else if (outcome.refusal !== undefined) this.#failure = { code: 'NotApplicable', reason: outcome.refusal };
  }

  /** What this has added to a counter. */
  get added(): Decimal | undefined {
    const { change } = this;
    return change.kind === 'increment' && this.#outcome?.applied === true ? change.by : undefined;
  }

  /** The key has too many actors for what this writes. */
  isRefused(): void {
    this.#failure ??= TOO_MANY_ACTORS;
  }

  ended(failed: Failure | undefined, _counter: number, object: ObjectBytes | undefined, isLeft: boolean): void {
    const failure = failed ?? this.#failure;
    const applied = failure === undefined && this.#outcome?.applied === true;
    const previous = failure === undefined ? this.#outcome?.previous : undefined;
    this.done(failure, applied, previous, failure === undefined ? object : undefined, isLeft);
  }
}

/** Nothing was done: whoever has asked finds out who leads the key. */
export const NOT_LEAD = { code: 'Overloaded', reason: 'another node leads the key' } as const satisfies Failure;

/** Another node that has asked for an operation. */
export interface Asker {
  readonly id: NodeId;
  /** When it has asked, at the earliest, and after which time nothing may begin (monotonic). */
  readonly askedUs: number;
  readonly notAfterUs: number;
}

/** What another primary held of a key when it asked for a change. */
export interface Seen {
  /** Entries of a clock. */
  readonly clock: Buffer;
  readonly askedUs: number;
}
