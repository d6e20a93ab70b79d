/** Implements `redis.call`: runs the normal command handlers inside the script's transaction. */

import type { Keys } from '../../../cluster/executor/keys.js';
import { denialOf, denialReason } from '../../acl/permission.js';
import { READ_ONLY } from '../../migration/from-redis/following.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { Caller, type JobContext } from '../../net/connection/job-context.js';
import { ReplySlot } from '../../net/connection/reply-queue.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import type { InterruptPoint, ScriptHost, Stop } from '../../scripting/script-host.js';
import type { TimeBudget } from '../../scripting/time-budget.js';
import { homeRefusal } from '../checks/home-check.js';
import { unconfirmedPatternError } from '../checks/pattern-check.js';
import { finish, type Handler } from '../command.js';
import type { RemoteCaller } from '../forwarding/run-requests.js';
import type { ScriptRecord } from '../forwarding/script-record.js';
import type { Server } from '../server.js';
import { explainMissingCommand } from '../unsupported-features.js';
import { type DetachedCall, runDetached } from './detached-call.js';
import { KeyListings } from './key-listings.js';

const UNKNOWN = 'ERR Unknown Redis command called from script';
/** How much of an unknown name is examined for advice. */
const NAME_BYTES_MAX = 128;
const WRONG_COUNT = 'ERR Wrong number of args calling Redis command from script';
const NOT_ALLOWED = 'ERR This Redis command is not allowed from script';
const LEVELS = ['debug', 'debug', 'info', 'warn'] as const;

/** A script's permissions beyond ACL rules, and the collectors for its side effects. */
export interface ScriptRights {
  readonly isReadonly: boolean;
  /** Allows writes even when the node is out of memory. */
  readonly writesAnyway: boolean;
  /** Called with each command's first argument, which is usually its key. */
  readonly uses: ((key: Buffer) => void) | undefined;
  readonly record: ScriptRecord;
  /** The request that runs the script. */
  readonly request: readonly Buffer[];
  /** Set if another node has forwarded the script. */
  readonly remote: RemoteCaller | undefined;
  /** Ends a run that has reached a barrier (`script-barriers.ts`). */
  readonly barriers: { stopAtBarrier(keys: Keys): void };
}

/** Captures the replies of a script's commands. */
class ScriptSlot extends ReplySlot {
  /** An already encoded reply, which bypasses `out`. */
  sent: Buffer | undefined;

  constructor(out: ReplyBuffer) {
    super({ out, isNext: () => true, newBuffer: () => out, complete: () => undefined });
  }

  override send(reply: Buffer): void {
    this.sent = reply;
    this.isComplete = true;
  }
}

/** Commands run one at a time, so all scripts on a server share one reply slot. */
const SLOTS = new WeakMap<Server, ScriptSlot>();

export class ScriptCalls extends Caller implements ScriptHost {
  isWaiting = false;
  #hasWritten = false;

  constructor(
    protected readonly server: Server,
    private readonly connection: ClientConnection,
    job: JobContext,
    protected readonly rights: ScriptRights,
    private readonly budget: TimeBudget,
  ) {
    super(job);
  }

  call(args: Buffer[], resp: 2 | 3, canPause = false): Buffer | Stop {
    const { server, connection, job } = this;
    this.budget.calls++;
    this.isWaiting = false;
    const command = server.commands.resolve(args);
    if (command === undefined) return this.#reject(command, unknownCommand(args));
    const traits = command.scriptTraits;
    const refusal = this.#refusal(command, args) ?? unconfirmedPatternError(server, command.row, args);
    if (job.keys.isStuck) return 'again';
    if (refusal !== undefined) return this.#reject(command, refusal);
    const elsewhere = homeRefusal(server, command.row, args);
    if (elsewhere !== undefined) {
      // Roll back, or a script that moves a job into a queue of another site would lose it.
      job.keys.abortRun(elsewhere);
      return 'again';
    }
    this.#hasWritten ||= traits.writes;
    const slot = SLOTS.get(server) ?? this.#newSlot();
    const { out } = slot;
    slot.resp = out.resp = resp;
    out.isOverfull = false;
    slot.isComplete = false;
    // Track undeclared keys from their first use, even by a write: a later read still sees a value that expires meanwhile.
    if (connection.tracker !== undefined) server.tracking.trackKeys(connection, connection.tracker, args, command);
    if (args[1] !== undefined) this.rights.uses?.(args[1]);
    if (traits.kind !== 'direct') return this.#callAtOrigin(command, args, slot);
    const observed = server.events.isOn ? server.events.observe(job, command) : job;
    const call = { server, connection, caller: this, job: observed, args, slot };
    const undo = canPause && job.keys.mayWait === true && this.budget.mayPause() ? this.#savepoint() : undefined;
    (traits.run as Handler)(call);
    const { sent } = slot;
    slot.sent = undefined;
    this.isWaiting = undo !== undefined && job.keys.missing?.length !== 0;
    if (this.isWaiting) undo?.();
    if (job.keys.isStuck) {
      out.clear();
      return 'again';
    }
    if (!slot.isComplete) {
      // Abandon the slot, so that the command's late reply is discarded.
      this.#newSlot();
      server.log.error({ command: command.fullName }, 'a command called from a script did not reply synchronously');
      return this.#reject(command, NOT_ALLOWED);
    }
    const reply = sent ?? out.takeAll();
    this.rights.record.ran(command, args, this.job.selected, reply);
    return reply;
  }

  mayRun(args: readonly Buffer[]): boolean | 'arity' | undefined {
    const command = this.server.commands.resolve(args);
    if (command === undefined) return undefined;
    if (!command.matchesArity(args.length)) return 'arity';
    return denialOf(this.job.user, command, args) === undefined;
  }

  log(level: number, text: string): void {
    this.server.log[LEVELS[level] ?? 'info']({ script: true }, text);
  }

  mustStop(point: InterruptPoint): Stop | 'pause' | undefined {
    return this.budget.next(point);
  }

  hasTimeLeft(): boolean {
    return this.budget.hasTimeLeft;
  }

  /** Returns a function that rolls back the next command, and stops the run until that can be repeated. */
  #savepoint(): () => void {
    const { keys, outbox = [] } = this.job;
    const [rollback, { length }] = [keys.savepoint(), outbox];
    return () => {
      rollback?.();
      outbox.length = length;
      keys.abortRun();
    };
  }

  /** A forwarded job cannot wait, because it shares its batch with others. It also lacks the client's connection. */
  #callAtOrigin(command: Command, given: readonly Buffer[], slot: ScriptSlot): Buffer | Stop {
    const { server, connection, job, rights } = this;
    const { kind } = command.scriptTraits;
    rights.remote?.giveUp();
    if (job.keys.isStuck) return 'again';
    const args = given.map((word) => Buffer.from(word));
    const detached = { command, args, job: job.withKeys(connection.clusterSession), resp: slot.resp };
    if (kind === 'barrier') {
      this.stopAt(detached);
      return 'again';
    }
    const listings = KeyListings.of(server, rights.request);
    const result =
      kind === 'listing'
        ? listings.replyTo(command.fullName, args, job, this.budget.calls)
        : listings.query(detached, job.keys, () => runDetached(server, connection, detached));
    if (job.keys.isStuck) return 'again';
    const isEncoded = kind === 'query' && Buffer.isBuffer(result);
    if (!isEncoded) finish({ server, connection, caller: this, job, args, slot }, result);
    const reply = isEncoded ? result : slot.out.takeAll();
    rights.record.ran(command, args, job.selected, reply);
    return reply;
  }

  protected stopAt(_barrier: DetachedCall): void {
    this.rights.barriers.stopAtBarrier(this.job.keys);
  }

  #newSlot(): ScriptSlot {
    const slot = new ScriptSlot(this.connection.replies.newBuffer());
    SLOTS.set(this.server, slot);
    return slot;
  }

  #reject(command: Command | undefined, error: string): Buffer {
    this.rights.record.rejected(command, error);
    return Buffer.from(`-${error.replace(/[\r\n]/g, ' ')}\r\n`, 'latin1');
  }

  #refusal(command: Command, args: readonly Buffer[]): string | undefined {
    if (!command.matchesArity(args.length)) return WRONG_COUNT;
    const { isAllowed, writes, publishes, needsMemory } = command.scriptTraits;
    if (!isAllowed) return NOT_ALLOWED;
    if (this.rights.isReadonly && (writes || publishes))
      return 'ERR Write commands are not allowed from read-only scripts.';
    if (writes && this.connection.follows !== this.server.following.id) return READ_ONLY;
    // As in Redis, a script that has already written may continue when memory is full.
    const mayLackMemory = needsMemory && !this.#hasWritten && !this.rights.writesAnyway;
    if (mayLackMemory && this.server.node.evictor.isOutOfMemory) {
      return "OOM command not allowed when used memory > 'maxmemory'.";
    }
    const { user } = this.job;
    const denial = user.isUnrestricted ? undefined : denialOf(user, command, args);
    if (denial === undefined) return undefined;
    // Only the origin can log a denial with its client.
    if (this.rights.remote !== undefined) this.rights.remote.giveUp();
    else if (this.rights.record.denied()) this.server.access.denial(this.connection, user, command, args, 'lua');
    return `ERR ACL failure in script: ${denialReason(user, command, denial)}`;
  }
}

function unknownCommand([name]: readonly Buffer[]): string {
  const explanation = explainMissingCommand(name.toString('latin1', 0, NAME_BYTES_MAX));
  return explanation === undefined ? UNKNOWN : `${UNKNOWN}: ${explanation}`;
}
