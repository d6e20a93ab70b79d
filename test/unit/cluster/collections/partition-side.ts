/** Models one side of a network partition. */

import assert from 'node:assert/strict';
import type { KeyState } from '../../../../cluster/collections/data-type.js';
import { type KeyContext, runToCompletion } from '../../../../cluster/collections/key-command.js';
import { keyStateOf } from '../../../../cluster/collections/key-state.js';
import { OneRow } from '../../../../cluster/collections/one-row.js';
import { nodeRandom } from '../../../../cluster/ports/node-random.js';
import type { PlacementDependencies } from '../../../../cluster/quorum/dependencies.js';
import { applyUpdate, type Update } from '../../../../cluster/updates/update.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { decodeObject, encodeObject, type ObjectBytes, type Written } from '../../../../cluster/versioning/codec.js';
import { joinBytes } from '../../../../cluster/versioning/encoded.js';
import type { Revision } from '../../../../cluster/versioning/merging/revision.js';
import { type Dot, NEVER_WRITTEN, put, type VersionVector } from '../../../../cluster/versioning/object.js';
import { keyFunctions } from '../../../../server/commands/table.js';
import { commandSetOf, encodeRequest } from '../../../../server/datatypes/key-function.js';
import { addressAt } from '../../address-at.js';

export const COMMANDS = commandSetOf(keyFunctions);
const DELETE: Update = { kind: 'delete', context: undefined };
const NEVER_FLUSHED = {
  keyspaces: { ofRow: () => ({ reconcile: 'newest' }) },
  replica: { flushedUpTo: () => 0 },
} as unknown as PlacementDependencies;

export function requestOf(words: readonly string[]): Buffer {
  return encodeRequest(
    words.map((word) => Buffer.from(word)),
    2,
  );
}

export function heldOf(object: ObjectBytes | null): KeyState {
  return keyStateOf(NEVER_FLUSHED, addressAt(0, 0, 'k'), object, 1);
}

/** The state of a key on one side of a network partition. */
export class Side implements KeyContext {
  /** Shared by all sides, so that later writes have higher counters. */
  static #counter = 1;
  readonly nowMs = 1;
  readonly random = nodeRandom;
  readonly isManyRows = false;
  readonly valueBytesMax = 2 ** 20;
  object: ObjectBytes | null = null;

  /** `position` is the index of this side's leader in the key's preference list. */
  constructor(
    readonly actor: ActorId,
    readonly position = 0,
  ) {}

  nextDot(): Dot {
    return { actor: this.actor, counter: Side.#counter++ };
  }

  revision(dot: Dot): Revision {
    const key = {
      absentOrigin: NEVER_WRITTEN,
      reapedBefore: undefined,
      isManyRows: false,
      hiddenRows: { clock: new Map(), isAwaiting: false },
    };
    return { dot, nowMs: this.nowMs, key, settled: 0, prunable: 0, renewable: 0, aheadMs: 0 };
  }

  /** Runs a command on the key. Returns the strings and numbers of its reply. */
  run(...words: string[]): string {
    const [name = '', ...rest] = words;
    if (name === 'DEL') return this.#delete();
    const command = COMMANDS.decode(requestOf([name, 'k', ...rest]));
    assert(command.type !== undefined, `${name} is not a key command`);
    const live = OneRow.open(command.type, heldOf(this.object), this);
    const running = command.run(live, this);
    const reply = Buffer.isBuffer(running) ? running : runToCompletion(running);
    if (live?.isChanged === true) this.#put(undefined, live.encode(), live.lastDot);
    return String(reply)
      .split('\r\n')
      .filter((line) => !/^[*$]|^$/.test(line))
      .join(' ');
  }

  #delete(): string {
    const applying = {
      hasSeen: () => false,
      nowMs: this.nowMs,
      newestDecides: true,
      revise: () => this.revision(this.nextDot()),
    };
    const { written = [], context } = applyUpdate(this.object, DELETE, applying);
    for (const value of written) this.#put(context, value, this.nextDot());
    return '';
  }

  #put(context: VersionVector | undefined, written: Written, dot: Dot): void {
    const held = this.object === null ? undefined : decodeObject(this.object);
    this.object = encodeObject(put(held, context, { ...written, value: Buffer.from(written.value), dot }));
  }
}

/** Merges the two sides, as when the network partition heals. */
export function meet(one: Side, other: Side): void {
  const [a, b] = [one.object, other.object];
  one.object = a && b ? joinBytes(a, b) : (a ?? b);
  other.object = a && b ? joinBytes(b, a) : (a ?? b);
}
