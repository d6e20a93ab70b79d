/** Commands on one key that a client sends while an earlier one is under way. They travel together, and each gets its answer. */
import type { Failure } from '../../failure.js';
import type { CommandRequest } from '../../ports/commands.js';
import type { Address } from '../../ring/address.js';
import { type CommandDone, commandChange } from '../changes/command.js';
import type { Operate } from '../changes/operation.js';
import { COMMANDS_A_TURN_MAX } from '../collections/limits.js';

interface Part {
  readonly request: CommandRequest;
  readonly done: CommandDone;
  readonly onlyReads: boolean;
}

export class CommandBatch {
  #parts: Part[] = [];
  /** Whether the one answer is good for all who ask in the same words. */
  isShared = false;
  /** Until when it may be sent again. Undefined: it was sent once at most. */
  sentUntilUs: number | undefined;

  constructor(readonly address: Address) {}

  /** Returns false if there are too many already. */
  takes(request: CommandRequest, done: CommandDone, onlyReads: boolean): boolean {
    if (this.#parts.length >= COMMANDS_A_TURN_MAX) return false;
    this.#parts.push({ request, done, onlyReads });
    return true;
  }

  /** Takes out the commands that only read. Undefined: there are none. */
  takeReads(): CommandBatch | undefined {
    if (!this.hasReads) return undefined;
    const reads = new CommandBatch(this.address);
    reads.#parts = this.#parts.filter(({ onlyReads }) => onlyReads);
    reads.sentUntilUs = this.sentUntilUs;
    this.#parts = this.#parts.filter(({ onlyReads }) => !onlyReads);
    return reads;
  }

  /** Whether one of the commands only reads. Its answer may be long. */
  get hasReads(): boolean {
    return this.#parts.some(({ onlyReads }) => onlyReads);
  }

  get parts(): readonly Part[] {
    return this.#parts;
  }

  get requests(): CommandRequest[] {
    return this.#parts.map(({ request }) => request);
  }

  get change(): Operate {
    return { ...commandChange(this.requests), onlyReads: this.#parts.every(({ onlyReads }) => onlyReads) };
  }

  answered(failure: Failure | undefined, answers: readonly Buffer[]): void {
    for (const [at, { done }] of this.#parts.entries()) done(failure, answers[at]);
  }
}
