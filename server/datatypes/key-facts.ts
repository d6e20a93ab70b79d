/**
 * Key facts are flags that describe a command's effect on its key. On request, the executing node appends them to the
 * reply:
 *
 * ```
 *   request:  … | 1
 *   response: reply | facts u8    HAS_FACTS distinguishes this byte from the newline that ends a reply
 * ```
 */

/** Whether the key was missing before the command, is missing after it, or was changed. */
export const WAS_MISSING = 1;
export const IS_MISSING = 2;
export const CHANGED = 4;
/** The stream was trimmed. */
export const TRIMMED = 8;
/** A consumer was added to one of the stream's groups. */
export const NEW_CONSUMER = 16;
/** Flag: elements were removed from the collection. */
export const REMOVED = 32;
/** The change triggers no keyspace notification. */
export const QUIET = 64;
/** Set in every facts byte. Only successful commands have one. */
export const HAS_FACTS = 128;

const FACTS_REQUESTED = Buffer.of(1);

/** Marks a request so that its response includes the facts byte. */
export function requestingFacts(request: Buffer): Buffer {
  return Buffer.concat([request, FACTS_REQUESTED]);
}

/** Splits a response into the reply and the facts byte. `facts` is 0 for an error reply. */
export function splitFacts(response: Buffer): { readonly reply: Buffer; readonly facts: number } {
  const last = response.at(-1) ?? 0;
  return (last & HAS_FACTS) === 0 ? { reply: response, facts: 0 } : { reply: response.subarray(0, -1), facts: last };
}
