import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Session } from '../../../cluster/routing/session.js';
import type { Login } from '../../acl/login.js';
import type { Subscriptions } from '../../notifications/pubsub/subscriptions.js';
import type { Tracker } from '../../notifications/tracking/tracker.js';
import type { ReplyBuffer, RespVersion } from '../../protocol/resp/reply-buffer.js';
import { VALUE_BYTES_GUESSED } from '../admission/limits.js';
import { type Outgoing, type QueuedRequests, WatchedKeys } from './transaction.js';

/** A command that waits for something. */
export interface Block {
  /** How `CLIENT UNBLOCK` ended the wait. */
  end: 'timeout' | 'error' | undefined;
  /** Whether `CLIENT UNBLOCK` may end it. */
  readonly mayEnd: boolean;
  /** Called if the client disconnects before the wait ends. */
  readonly abandon?: () => void;
  /** Called when `CLIENT UNBLOCK` has set `end`. */
  readonly ended?: () => void;
}

/** Who a client is, what it has chosen, and what its commands have begun. */
export class ClientState {
  /** The database that `SELECT` has chosen, as the client numbers it. */
  selected = 0;
  resp: RespVersion = 2;
  name = '';
  libraryName = '';
  libraryVersion = '';
  /** What it claims to be capable of (`CLIENT CAPA`), a letter for each. */
  capabilities = '';
  /** The last command's full name, e.g. `client|list`. */
  lastCommand = '';
  /** Set by `READONLY`, `ASKING`, `CLIENT NO-EVICT` and `CLIENT NO-TOUCH`. */
  isReadonly = false;
  isAsking = false;
  isNoEvict = false;
  isNoTouch = false;
  /** Whether the client has asked which nodes are masters. It is then shown only each node's own keys. */
  knowsMasters = false;
  /** What its command waits for, other than replicas. */
  block: Block | undefined = undefined;
  /** The requests since `MULTI`. Undefined: there is no open transaction. */
  transaction: QueuedRequests | undefined = undefined;
  /** How many commands the running transaction has. 0: none is running. */
  executing = 0;
  /** Takes the replies of these commands, and what comes between them. */
  answers: ReplyBuffer | undefined = undefined;
  watched = new WatchedKeys();
  /** Set by `MONITOR`. */
  isMonitor = false;
  /** Set by `DYNAMO FOLLOW AS`: it may write what the cluster copies from elsewhere. */
  follows: string | undefined = undefined;
  /** What the copying process uses the connection for. It has one connection per use. */
  followsFor: string | undefined = undefined;
  /** Undefined: there are none. */
  subscriptions: Subscriptions | undefined = undefined;
  /** Set by `CLIENT TRACKING`. Undefined: it hears of no changes. */
  tracker: Tracker | undefined = undefined;
  /** What a running transaction or script publishes: it is sent when that has taken effect. */
  outbox: Outgoing[] | undefined = undefined;
  /** Set by `SYNC`. What the client sends then goes to `receive`, not to commands. `status`: its line in `INFO replication`, if any. */
  replica: { receive(chunk: Buffer): void; status(): string | undefined } | undefined = undefined;
  /** Is called once, when bytes were sent or the client has gone. For a reply that is made while it is sent. */
  whenSent: (() => void) | undefined = undefined;

  /**
   * The expected length of values when it asks for many at a time, from those that it has received. Grows quickly and
   * shrinks slowly.
   */
  valueBytesExpected = VALUE_BYTES_GUESSED;

  /** What its commands ask for keys: the cluster, or in a transaction the keys of that. */
  session: Keys;

  /** `own` asks the cluster. */
  constructor(
    readonly own: Session,
    readonly login: Login,
  ) {
    this.session = own;
  }

  /** Whether its commands ask the cluster, and not the keys of a transaction or a script. */
  get asksCluster(): boolean {
    return this.session.missing === undefined;
  }

  /** The stored database of its commands, from `selected` and `SWAPDB`. */
  get db(): number {
    return this.session.storedDatabase(this.selected);
  }

  /** The address of a key in that database. */
  addressOf(key: Buffer): Address {
    return this.session.addressOf(this.db, key);
  }

  /** Whether what it sends belongs to a transaction. */
  get isInTransaction(): boolean {
    return this.transaction !== undefined || this.executing > 0;
  }

  /** Notes the length of one of many values that it has asked for at once. */
  noteValue(bytes: number): void {
    const surprise = bytes - this.valueBytesExpected;
    this.valueBytesExpected = Math.max(
      VALUE_BYTES_GUESSED,
      this.valueBytesExpected + (surprise > 0 ? surprise : surprise / 16),
    );
  }

  /** Forgets what was queued and watched. */
  endTransaction(): void {
    this.transaction = undefined;
    this.watched = new WatchedKeys();
  }
}
