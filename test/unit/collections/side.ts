/** One side of a cluster whose nodes can't all see each other. */

import { commandChange, decodeAnswers } from '../../../cluster/routing/command-list.js';
import { applyChange, type Change } from '../../../cluster/updates/change.js';
import type { ActorId } from '../../../cluster/version/actor.js';
import { decodeObject, encodeObject, type ObjectBytes } from '../../../cluster/version/codec.js';
import { joinBytes } from '../../../cluster/version/encoded.js';
import { put } from '../../../cluster/version/object.js';
import { commandSetOf, encodeRequest } from '../../../server/collections/key-function.js';
import { keyFunctions } from '../../../server/commands/table.js';

const openWith = commandSetOf(keyFunctions);
const DELETE: Change = { kind: 'delete', context: undefined };

/** The replicas that one side of a divided cluster reaches. */
export class Side {
  /** Of all sides: what is written later is newer. */
  static #counter = 1;
  object: ObjectBytes | null = null;

  /** `place`: that of its lead among the nodes of the key. */
  constructor(
    readonly actor: ActorId,
    readonly place = 0,
  ) {}

  /** Runs a command on the key. Returns the strings and numbers of its reply. */
  run(...words: string[]): string {
    const [name = '', ...rest] = words;
    const isDeletion = name === 'DEL';
    const request = encodeRequest(
      [name, 'k', ...rest].map((word) => Buffer.from(word)),
      2,
    );
    const { written, context, previous } = applyChange(this.object, isDeletion ? DELETE : commandChange([request]), {
      nowMs: 1,
      newestDecides: true,
      actor: this.actor,
      absentEpoch: undefined,
      mint: () => Side.#counter++,
      place: this.place,
      openWith,
    });
    for (const value of written ?? []) {
      const dot = { actor: this.actor, counter: Side.#counter++ };
      const held = this.object === null ? undefined : decodeObject(this.object);
      this.object = encodeObject(put(held, context, { ...value, value: Buffer.from(value.value), dot }));
    }
    if (isDeletion || previous === undefined) return '';
    const [reply = ''] = decodeAnswers(previous).answers.map(String);
    return reply
      .split('\r\n')
      .filter((line) => !/^[*$]|^$/.test(line))
      .join(' ');
  }
}

/** Both sides see each other again. */
export function meet(one: Side, other: Side): void {
  const [a, b] = [one.object, other.object];
  one.object = a && b ? joinBytes(a, b) : (a ?? b);
  other.object = a && b ? joinBytes(b, a) : (a ?? b);
}
