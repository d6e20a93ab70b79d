import type { Session } from '../../../cluster/routing/session.js';
import type { Login } from '../../acl/login.js';
import type { ReplyBuffer, RespVersion } from '../../protocol/resp/reply-buffer.js';
import { Caller, JobContext } from './job-context.js';
import { VALUE_BYTES_ESTIMATE_MIN } from './limits.js';
import type { Subscriptions } from './subscriptions.js';
import type { Tracker } from './tracker.js';
import { type QueuedRequests, WatchedKeys } from './transaction.js';

/** The state of a blocked command. */
export interface Block {
  /** How `CLIENT UNBLOCK` ended the wait. */
  end: 'timeout' | 'error' | undefined;
  /** Whether `CLIENT UNBLOCK` may end the wait. */
  readonly canUnblock: boolean;
  /** Whether the command has set a time limit for the wait. */
  hasTimeout?: boolean;
  /** Whether the command is being served at this moment. */
  readonly isTrying?: () => boolean;
  /** Called if the client disconnects before the wait ends. */
  readonly abandon?: () => void;
  /** Called when `CLIENT UNBLOCK` has set `end`. */
  readonly onUnblocked?: () => void;
  /** Drops a command that has not started. Call only once the connection is closing. */
  readonly drop?: () => void;
}

/** A reply that depends on another node, and is inserted at `offset` once the transaction has run. */
export interface LateReply {
  readonly offset: number;
  /** Never rejects. */
  readonly write: Promise<(out: ReplyBuffer) => void>;
}

/** A transaction whose commands are running. */
interface Execution {
  readonly caller: Caller;
  readonly commandCount: number;
  /** Collects the replies, and any output interleaved with them. */
  readonly replies: ReplyBuffer;
  /** The replies that are still missing from `replies`, in order. */
  readonly late: LateReply[];
}

/** Per-client state: identity, settings, and any open transaction, subscriptions or blocked command. */
export class ClientState extends Caller {
  resp: RespVersion = 2;
  name = '';
  libraryName = '';
  libraryVersion = '';
  /** Capabilities declared with `CLIENT CAPA`, one letter each. */
  capabilities = '';
  /** The last command's full name, e.g. `client|list`. */
  lastCommand = '';
  /** Set by `READONLY`, `ASKING`, `CLIENT NO-EVICT` and `CLIENT NO-TOUCH`. */
  isReadonly = false;
  isAsking = false;
  isNoEvict = false;
  isNoTouch = false;
  /** Whether the client has queried the cluster's masters. If so, each node lists only its own keys to it. */
  knowsMasters = false;
  /** Set by `DYNAMO ROUTES LINK`. Sent after the last reply, to say that no further request has run. */
  closingNotice: string | undefined = undefined;
  /** Set while the client is blocked. Waiting for replica responses does not count. */
  block: Block | undefined = undefined;
  /** The requests queued since `MULTI`, or undefined outside a transaction. */
  transaction: QueuedRequests | undefined = undefined;
  /** Set while the commands of `EXEC` run. They use their own context, not that of the connection. */
  execution: Execution | undefined = undefined;
  watched = new WatchedKeys();
  /** The watches of the transactions in flight. */
  #checked: Set<WatchedKeys> | undefined;
  /** Set by `MONITOR`. */
  isMonitor = false;
  /** Set by `DYNAMO FOLLOW AS`, which lets the client write the data being replicated from an external source. */
  follows: string | undefined = undefined;
  /** What the replication process uses this connection for. It opens one connection per purpose. */
  followPurpose: string | undefined = undefined;
  /** Undefined if the client has no subscriptions. */
  subscriptions: Subscriptions | undefined = undefined;
  /** Set while `CLIENT TRACKING` is on. */
  tracker: Tracker | undefined = undefined;
  /**
   * Set by `SYNC`. Input then goes to `receive` instead of being parsed as commands. `status` returns the replica's
   * line in `INFO replication`, if any.
   */
  replica:
    | { receive(chunk: Buffer): void; sentBytes(): number; status(masterOffset: number): string | undefined }
    | undefined = undefined;
  /** One-shot callback, run when output has been sent or the client disconnects. Used to stream replies. */
  onSent: (() => void) | undefined = undefined;

  /**
   * Estimated value size for this client's multi-key reads, based on earlier values. Grows quickly and shrinks slowly.
   */
  valueBytesExpected = VALUE_BYTES_ESTIMATE_MIN;

  constructor(
    readonly clusterSession: Session,
    readonly login: Login,
  ) {
    super(new JobContext(clusterSession, 0, login.user));
  }

  /** The database number to report for this client. */
  get selected(): number {
    return (this.execution?.caller ?? this).job.selected;
  }

  /** Whether the client is queueing or executing a transaction. */
  get isInTransaction(): boolean {
    return this.transaction !== undefined || this.execution !== undefined;
  }

  /** Updates `valueBytesExpected` with the size of one value from a multi-key read. */
  recordValueSize(bytes: number): void {
    const delta = bytes - this.valueBytesExpected;
    this.valueBytesExpected = Math.max(
      VALUE_BYTES_ESTIMATE_MIN,
      this.valueBytesExpected + (delta > 0 ? delta : delta / 16),
    );
  }

  /** Discards the queued commands and watched keys. */
  endTransaction(): void {
    this.transaction = undefined;
    this.unwatch();
  }

  unwatch(): void {
    this.watched.release();
    this.watched = new WatchedKeys();
  }

  /** Like `endTransaction`, but keeps watching until the returned function is called. */
  submitTransaction(): () => void {
    const { watched } = this;
    this.transaction = undefined;
    this.watched = new WatchedKeys();
    if (watched.holds.length > 0) this.#checked = (this.#checked ?? new Set<WatchedKeys>()).add(watched);
    return () => {
      this.#checked?.delete(watched);
      watched.release();
    };
  }

  protected releaseWatches(): void {
    this.watched.release();
    for (const watched of this.#checked ?? []) watched.release();
  }
}
