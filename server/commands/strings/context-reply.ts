import type { Address } from '../../../cluster/ring/address.js';
import { WRONG_TYPE } from '../../../cluster/updates/held.js';
import { decodeObject, type ObjectBytes } from '../../../cluster/version/codec.js';
import type { ContextTokens } from '../../../cluster/version/context-token.js';
import { foldSiblings } from '../../../cluster/version/folded.js';
import { contextAfterPut, isLive, type VersionVector } from '../../../cluster/version/object.js';
import type { ReplyBuffer } from '../../resp/reply-buffer.js';

/**
 * Writes `[token, [sibling, …]]`, newest first. A missing key has a token too, which has seen nothing. If the newest value is
 * a collection, it returns the error. Older ones beside a string are not shown: the newest value decides on the type.
 */
export function writeContextReply(
  out: ReplyBuffer,
  tokens: ContextTokens,
  address: Address,
  object: ObjectBytes | undefined,
  nowMs: number,
): typeof WRONG_TYPE | undefined {
  const { clock, siblings } = object === undefined ? { clock: new Map(), siblings: [] } : decodeObject(object);
  const live = foldSiblings(siblings, nowMs).filter((value) => isLive(value, nowMs));
  if (live[0]?.kind !== undefined) return WRONG_TYPE;
  const strings = live.filter(({ kind }) => kind === undefined);
  out.array(2);
  out.bulkText(tokens.issue(address, clock));
  out.array(strings.length);
  for (const { value } of strings) out.bulk(value);
  return undefined;
}

/** Writes the token for a client whose write with `context` resulted in `object`. */
export function writeToken(
  out: ReplyBuffer,
  tokens: ContextTokens,
  address: Address,
  context: VersionVector,
  object: ObjectBytes | undefined,
): void {
  const seen = object === undefined ? context : contextAfterPut(context, decodeObject(object));
  out.bulkText(tokens.issue(address, seen));
}
