/**
 * Writes a large collection in steps, so that its node keeps serving other clients. Until it is complete the key has a
 * provisional TTL. So an interrupted import leaves no partial collection for long, and a key that was deleted or
 * evicted between two steps is noticed.
 */

import type { NodeClient, NodeReply } from '../../client/node-client.js';
import { withRetries } from '../../client/retry.js';
import type { FileKey } from '../../datatypes/rdb/file-parser.js';
import type { ImportSteps, StepTarget, Words } from '../../datatypes/rdb/rdb-codec.js';
import { MalformedData } from '../../datatypes/rdb/rdb-reader.js';
import { STRING_TYPE, typeOf } from '../../datatypes/rdb/value-types.js';

/** The TTL of a partly written collection, and the remaining TTL at which it is renewed. */
const PROVISIONAL_TTL_MS = 600_000;
const RENEW_BELOW_MS = PROVISIONAL_TTL_MS / 2;
/** Every provisional expiry ends in this millisecond value, so that a later import can recognise it. */
const MARKER_MS = 373;
const CHANGED = 'it was deleted, evicted or changed while it was written';

/** A step has failed with this reply. */
class StepFailure extends Error {}

/** Returns how to write a value in steps, or undefined if it is written at once. */
export function importSteps(key: FileKey): ImportSteps | undefined {
  const steps = key.type === STRING_TYPE ? undefined : typeOf(key, key.value).rdb.steps;
  return steps !== undefined && key.value.length >= steps.bytesMin ? steps : undefined;
}

/** Whether this can be the provisional expiry of a partial collection. */
export function isPartialExpiry(expiryMs: number, nowMs: number): boolean {
  return expiryMs % 1000 === MARKER_MS && expiryMs <= partialExpiry(nowMs);
}

function partialExpiry(nowMs: number): number {
  return Math.floor((nowMs + PROVISIONAL_TTL_MS) / 1000) * 1000 + MARKER_MS;
}

export class LargeCollectionImport implements StepTarget {
  #provisionalExpiryMs = 0;
  /** Number of items written so far. */
  #written = 0;

  /** `nowMs` gives the cluster's time. */
  constructor(
    private readonly client: NodeClient,
    private readonly key: FileKey,
    private readonly steps: ImportSteps,
    private readonly replaces: boolean,
    readonly nowMs: () => number,
  ) {}

  /** Writes the collection. Like `RESTORE`, resolves to an error reply on failure. */
  async write(): Promise<NodeReply> {
    const { name, expiryMs } = this.key;
    try {
      await this.steps.write(this.key, this);
    } catch (error) {
      if (error instanceof StepFailure) return this.#abort(error);
      if (!(error instanceof MalformedData)) throw error;
      return this.#abort(new Error(`its value is damaged: ${error.message}`));
    }
    // Nothing was written because all fields have expired.
    if (this.#provisionalExpiryMs === 0) return this.replaces ? this.#call('DEL', name) : null;
    // If the key was deleted midway, the next write recreated it without the provisional TTL.
    if (!(await this.#hasProvisionalTtl())) return new Error(CHANGED);
    const { lengthCommand } = this.steps;
    if (lengthCommand !== undefined && (await this.#call(lengthCommand, name)) !== this.#written) {
      return this.#abort(new Error(CHANGED));
    }
    const reply = await this.#call(...(expiryMs === 0 ? ['PERSIST', name] : ['PEXPIREAT', name, `${expiryMs}`]));
    const isGone = reply === 0 && (await this.#call('EXISTS', name)) === 0;
    return isGone ? new Error(CHANGED) : reply;
  }

  async begin(payload: Buffer, length = 0): Promise<void> {
    this.#provisionalExpiryMs = partialExpiry(this.nowMs());
    const restore = ['RESTORE', this.key.name, `${this.#provisionalExpiryMs}`, payload, 'ABSTTL'];
    const reply = await withRetries(async (mayBeDone) => {
      const isForced = this.replaces || (mayBeDone && (await this.#hasProvisionalTtl()));
      return this.client.call(...restore, ...(isForced ? ['REPLACE'] : []));
    });
    accepted(reply);
    this.#written = length;
  }

  async add(commands: readonly Words[], length = 0): Promise<void> {
    await this.#renew();
    const { lengthCommand } = this.steps;
    // Appending is not idempotent, so the length is checked before a retry.
    const reply = await withRetries(async (mayBeDone) => {
      const found =
        mayBeDone && lengthCommand && length > 0 ? await this.client.call(lengthCommand, this.key.name) : undefined;
      return found instanceof Error || found === this.#written + length ? found : this.#send(commands);
    });
    accepted(reply);
    this.#written += length;
  }

  async call(words: Words, tolerated?: RegExp): Promise<NodeReply> {
    const reply = await this.#call(...words);
    return reply instanceof Error && tolerated?.test(reply.message) ? reply : accepted(reply);
  }

  /** Applies all commands or none. They are sent in one tick, so those of other keys cannot come between them. */
  async #send(commands: readonly Words[]): Promise<NodeReply> {
    const all = commands.length === 1 ? commands : [['MULTI'], ...commands, ['EXEC']];
    const replies = await Promise.all(all.map((words) => this.client.call(...words)));
    return replies.flat().find((reply) => reply instanceof Error) ?? null;
  }

  /** Extends the provisional TTL in time. */
  async #renew(): Promise<void> {
    if (this.#provisionalExpiryMs - this.nowMs() >= RENEW_BELOW_MS) return;
    if (!(await this.#hasProvisionalTtl())) throw new StepFailure(CHANGED);
    this.#provisionalExpiryMs = partialExpiry(this.nowMs());
    await this.call(['PEXPIREAT', this.key.name, `${this.#provisionalExpiryMs}`]);
  }

  /** Deletes the partial collection and returns the error. */
  async #abort(reply: Error): Promise<Error> {
    if (await this.#hasProvisionalTtl()) await this.#call('DEL', this.key.name);
    return reply;
  }

  #call(...words: Words): Promise<NodeReply> {
    return withRetries(() => this.client.call(...words));
  }

  /** Whether the key still holds this import's partial collection. */
  async #hasProvisionalTtl(): Promise<boolean> {
    return (
      this.#provisionalExpiryMs !== 0 && (await this.#call('PEXPIRETIME', this.key.name)) === this.#provisionalExpiryMs
    );
  }
}

function accepted(reply: NodeReply): NodeReply {
  if (reply instanceof Error) throw new StepFailure(reply.message, { cause: reply });
  return reply;
}
