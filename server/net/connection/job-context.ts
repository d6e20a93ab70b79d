/** HOT PATH. The context in which commands run. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { User } from '../../acl/user.js';
import { UNBATCHED_KEYS_MAX } from './limits.js';
import type { Outgoing } from './transaction.js';

/** What runs a command: the client itself, its `EXEC`, or a script. */
type JobKind = 'request' | 'transaction' | 'script';

/**
 * A context as plain data, from which another node can rebuild it. That node supplies the time, and returns the outbox
 * with the reply.
 */
export interface PortableContext {
  readonly selected: number;
  /** The stored database that `selected` maps to at the origin. */
  readonly db: number;
  /** The user's name. Undefined if the user is unrestricted. */
  readonly user: string | undefined;
  /** See `User.fingerprint`. Empty if the user is unrestricted. */
  readonly permissions: string;
}

/**
 * The database, time, user and outbox of a job. It is immutable, so a job that runs late, or runs again, is not
 * affected by the client's later requests. A connection reuses its context until its database or user changes.
 */
export class JobContext {
  constructor(
    /** The client's session, or the transaction that holds the job's locks. */
    readonly keys: Keys,
    /** The database number that the client sees. */
    readonly selected: number,
    readonly user: User,
    readonly kind: JobKind = 'request',
    /** Collects the messages that a transaction or script publishes. They are sent once it commits. */
    readonly outbox: Outgoing[] | undefined = undefined,
  ) {}

  /**
   * Rebuilds another node's context. Returns undefined if the two nodes disagree about the user or about a `SWAPDB`.
   */
  static restore(
    { selected, db, user: name, permissions }: PortableContext,
    keys: Keys,
    findUser: (name: string | undefined) => User | undefined,
  ): JobContext | undefined {
    const user = findUser(name);
    if (user === undefined || (name !== undefined && user.fingerprint !== permissions)) return undefined;
    return keys.storedDatabase(selected) === db ? new JobContext(keys, selected, user) : undefined;
  }

  toPortable(): PortableContext {
    const { selected, db, user } = this;
    return user.isUnrestricted
      ? { selected, db, user: undefined, permissions: '' }
      : { selected, db, user: user.name, permissions: user.fingerprint };
  }

  /** The stored database that `selected` maps to. */
  get db(): number {
    return this.keys.storedDatabase(this.selected);
  }

  /** Whether the command is part of a transaction or script, and therefore must not block. */
  get isNested(): boolean {
    return this.kind !== 'request';
  }

  /** Whether the keys are locked, so that every access to them is synchronous. */
  get holdsLocks(): boolean {
    return this.keys.missing !== undefined;
  }

  /**
   * Whether a command with this many keys may pause. Scripts and short transactions need their replies synchronously.
   */
  mayPause(keyCount: number): boolean {
    return !this.holdsLocks || (this.kind === 'transaction' && keyCount > UNBATCHED_KEYS_MAX);
  }

  /** See `Keys.nowMs`. */
  nowMs(): number {
    return this.keys.nowMs();
  }

  /** Returns the address of a key in the selected database. */
  addressOf(key: Buffer): Address {
    return this.keys.addressOf(this.db, key);
  }

  withDatabase(selected: number): JobContext {
    return new JobContext(this.keys, selected, this.user, this.kind, this.outbox);
  }

  withUser(user: User): JobContext {
    return user === this.user ? this : new JobContext(this.keys, this.selected, user, this.kind, this.outbox);
  }

  withKeys(keys: Keys): JobContext {
    return keys === this.keys ? this : new JobContext(keys, this.selected, this.user, this.kind, this.outbox);
  }

  /** Returns the context of one run of a transaction or script. */
  nested(kind: Exclude<JobKind, 'request'>, keys: Keys, outbox: Outgoing[] | undefined): JobContext {
    return new JobContext(keys, this.selected, this.user, kind, outbox);
  }
}

/** Issues a sequence of commands: a connection, or one run of a transaction or script. */
export class Caller {
  /** `job` is the context of the caller's next command. */
  constructor(public job: JobContext) {}

  select(number: number): void {
    this.job = this.job.withDatabase(number);
  }
}
