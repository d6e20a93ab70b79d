/**
 * HOT PATH. Subjects the pops of blocking commands to the wait queues at the key's leader
 * (`../services/blocking/README.md`).
 */
import { tryDecode } from '../bytes/byte-fields.js';
import type { CommandRequest, CommandSet, KeyCommand, KeyContext } from '../collections/key-command.js';
import type { LiveValue } from '../collections/live-value.js';
import { type PopTurn, takesOldEnough } from '../collections/pop-turn.js';
import type { Executor } from '../executor/executor.js';
import type { Job } from '../executor/job.js';
import { type CommandsDone, CommandsJob } from '../executor/jobs.js';
import type { Address } from '../ring/address.js';
import { hasTurn, splitTurn } from './command-list.js';

export interface Pop {
  readonly turn: PopTurn;
  /** Whether its latest run has taken elements, and has not been rolled back. */
  readonly hasTaken: boolean;
}

export interface WaitQueues {
  /** Whether every client that blocked earlier has taken its elements. */
  isNext(address: Address, turn: PopTurn): boolean;
  /** Calls `submit` for a blocked client's pop, if possible after those of the clients ahead of it. */
  sequence(address: Address, pop: Pop, submit: () => void): void;
  popEnded(address: Address, pop: Pop, isServed: boolean): void;
}

export class PopGate {
  /** Set by the service for blocked clients, which is a higher layer. */
  queues: WaitQueues | undefined;

  constructor(
    private readonly executor: Pick<Executor, 'submit'>,
    private readonly commands: CommandSet | undefined,
  ) {}

  jobOf(address: Address, requests: readonly CommandRequest[], done: CommandsDone): CommandsJob {
    const { queues } = this;
    if (queues === undefined || !requests.some(hasTurn)) return new CommandsJob(address, requests, done);
    const gated = requests.map((request) => this.#gated(queues, address, request) ?? request);
    const [first] = gated;
    const isWaiting = gated.length === 1 && first instanceof GatedPop && first.turn.isWaiting;
    return isWaiting ? new WaiterJob(first, done) : new CommandsJob(address, gated, done);
  }

  submit(job: Job, address: Address): void {
    if (job instanceof WaiterJob) job.pop.queues.sequence(address, job.pop, () => this.executor.submit(job, address));
    else this.executor.submit(job, address);
  }

  #gated(queues: WaitQueues, address: Address, request: CommandRequest): GatedPop | undefined {
    if (!Buffer.isBuffer(request)) return request.turn && new GatedPop(queues, address, request.turn, request);
    if (!hasTurn(request)) return undefined;
    return tryDecode(() => {
      const { turn, command } = splitTurn(request);
      return this.commands && new GatedPop(queues, address, turn, this.commands.decode(command));
    });
  }
}

/** The pop of a client that is in the wait queue. */
class WaiterJob extends CommandsJob {
  constructor(
    readonly pop: GatedPop,
    done: CommandsDone,
  ) {
    super(pop.address, [pop], (failure, replies, object) => {
      pop.queues.popEnded(pop.address, pop, failure === undefined && pop.hasTaken);
      done(failure, replies, object);
    });
    pop.job = this;
  }
}

class GatedPop implements KeyCommand, Pop {
  /** Set for the pop of a client in the wait queue. */
  job: Pick<Job, 'state'> | undefined;
  #isTaken = false;
  readonly merges = false;
  readonly argumentCount: number;
  readonly type: KeyCommand['type'];
  readonly visitsAll: boolean;
  readonly readsOrder: boolean | undefined;

  constructor(
    readonly queues: WaitQueues,
    readonly address: Address,
    readonly turn: PopTurn,
    private readonly command: KeyCommand,
  ) {
    this.argumentCount = command.argumentCount;
    this.type = command.type;
    this.visitsAll = command.visitsAll;
    this.readsOrder = command.readsOrder;
  }

  get hasTaken(): boolean {
    return this.#isTaken && this.job?.state !== 'waiting';
  }

  get bytes(): Buffer {
    return this.command.bytes;
  }

  need(): ReturnType<KeyCommand['need']> {
    return this.command.need();
  }

  run(live: LiveValue | undefined, key: KeyContext): ReturnType<KeyCommand['run']> {
    const { queues, address, turn } = this;
    this.#isTaken = false;
    return this.command.run(live, key, (counter) => {
      this.#isTaken = takesOldEnough(turn)(counter) && queues.isNext(address, turn);
      return this.#isTaken;
    });
  }
}
