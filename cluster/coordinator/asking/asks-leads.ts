import type { Failure } from '../../failure.js';
import type { CommandRequest } from '../../ports/commands.js';
import type { Address } from '../../ring/address.js';
import type { Change } from '../changes/change.js';
import type { ForwardedReply } from './forwarded.js';

/** A command that a client waits for. */
export interface ClientCommand {
  readonly request: CommandRequest;
  readonly onlyReads: boolean;
  /** `answer` is good for the call. */
  answered(failure: Failure | undefined, answer: Buffer | undefined): void;
}

/** The road to the leads (`road.ts`). Whoever asks keeps its own order: what is asked side by side may run in any. */
export interface AsksLeads {
  change(address: Address, change: Change, done: (reply: ForwardedReply) => void): void;
  /** Commands that run one after the other. `isShared`: it is one read, and all who ask in the same words may get its answer. */
  commands(address: Address, commands: readonly ClientCommand[], isShared: boolean): void;
}
