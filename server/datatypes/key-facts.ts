/**
 * What a node that runs a command on a key can tell about the key beside the reply. It stands behind the reply, for whoever asks:
 *
 * ```
 *   request: … | 1
 *   answer:  reply | facts u8       with TOLD, so that it is not the end of a line, with which each reply ends
 * ```
 */

/** Flags. */
export const WAS_MISSING = 1;
export const IS_MISSING = 2;
export const CHANGED = 4;
/** The first entries of a stream were removed. */
export const TRIMMED = 8;
/** A group of a stream has a new consumer. */
export const NEW_CONSUMER = 16;
/** Elements of the collection were removed. */
export const REMOVED = 32;
/** It has changed only what no event tells of. */
export const QUIET = 64;
/** The command has succeeded. */
export const TOLD = 128;

const ASKED = Buffer.of(1);

/** The request, so that the answer has facts too. */
export function askingFacts(request: Buffer): Buffer {
  return Buffer.concat([request, ASKED]);
}

/** The reply, and the facts behind it; 0: there are none, because it is an error. */
export function partsOf(answer: Buffer): { readonly reply: Buffer; readonly facts: number } {
  const last = answer.at(-1) ?? 0;
  return (last & TOLD) === 0 ? { reply: answer, facts: 0 } : { reply: answer.subarray(0, -1), facts: last };
}
