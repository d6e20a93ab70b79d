/** HOT PATH. Settles commands in the order in which the application sent them, whichever connection replies first. */
import type { Command } from 'ioredis';
import { Queue } from './queue.js';
import { kindOf, type Request } from './request.js';

/** A class, because V8 can allocate an object literal in old space, where it would keep its command alive. */
class Reply {
  readonly resolve: Command['resolve'];
  readonly reject: Command['reject'];
  state: 'open' | 'resolved' | 'rejected' | 'released' = 'open';
  value: unknown = undefined;

  constructor(
    readonly command: Command,
    readonly queue: Queue<Reply>,
    readonly mayOvertake: boolean,
  ) {
    this.resolve = command.resolve;
    this.reject = command.reject;
  }
}

export class ReplyOrder {
  #replies = new Queue<Reply>();

  /**
   * @param onReply is called once for each command, after its request's `unanswered` has been reduced
   * @param isAwaited tells whether `blockingTimeout` has ended the command while its connection awaits the reply
   */
  constructor(
    private readonly onReply: (request: Request, error: Error | undefined) => void,
    private readonly isAwaited: (command: Command, request: Request) => boolean,
  ) {}

  get isEmpty(): boolean {
    return this.#replies.length === 0;
  }

  /** Intercepts the outcome of the command. `mayOvertake` is for a command that the application did not send. */
  expect(command: Command, request: Request, mayOvertake = false): void {
    const reply = new Reply(command, this.#replies, mayOvertake);
    this.#replies.push(reply);
    // V8 also allocates a function in old space if it is assigned directly to a property.
    const resolve = (value: unknown): void => {
      const isEarly = value === null && hasBlockingTimeout(command) && this.isAwaited(command, request);
      if (reply.state === 'released' || isEarly) deliver(reply, 'resolved', value);
      else if (reply.state === 'open') this.#settle(reply, request, 'resolved', value);
    };
    const reject = (error: Error): void => {
      if (reply.state === 'released' || isTimeout(error)) deliver(reply, 'rejected', error);
      else if (reply.state === 'open') this.#settle(reply, request, 'rejected', error);
    };
    command.resolve = resolve;
    command.reject = reject;
  }

  /** Starts afresh. The commands so far still settle in their order, but without `onReply`. */
  detach(): void {
    this.#replies = new Queue();
  }

  /** Delivers the replies that have arrived, and stops intercepting the others. */
  release(): void {
    for (const reply of this.#replies.drain()) {
      if (reply.state === 'open') reply.state = 'released';
      else deliverHeld(reply);
    }
  }

  #settle(reply: Reply, request: Request, state: Reply['state'], value: unknown): void {
    reply.state = state;
    reply.value = value;
    request.unanswered--;
    if (reply.mayOvertake) deliverHeld(reply);
    const replies = reply.queue;
    for (let first = replies.first; first !== undefined && first.state !== 'open'; first = replies.first) {
      replies.shift();
      deliverHeld(first);
    }
    if (replies === this.#replies) this.onReply(request, state === 'rejected' ? (value as Error) : undefined);
  }
}

/** The option `blockingTimeout` resolves these with null while they are in flight, even an `XREAD` without `BLOCK`. */
function hasBlockingTimeout(command: Command): boolean {
  const { role } = kindOf(command);
  return role === 'blocking' || role === 'stream-read';
}

/** The error of the option `commandTimeout`, after which the command is still in flight. A script can relay its text. */
function isTimeout({ name, message }: Error): boolean {
  return message === 'Command timed out' && name !== 'ReplyError';
}

function deliverHeld(reply: Reply): void {
  if (reply.state !== 'released') deliver(reply, reply.state, reply.value);
  // The start of a transaction can be sent again, and its second reply must stop the timer of `commandTimeout`.
  reply.state = 'released';
}

function deliver({ command, resolve, reject }: Reply, state: Reply['state'], value: unknown): void {
  if (state === 'resolved') resolve.call(command, value);
  else reject.call(command, value as Error);
}
