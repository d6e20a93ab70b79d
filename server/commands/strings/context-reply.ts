import type { Address } from '../../../cluster/ring/address.js';
import { WRONG_TYPE } from '../../../cluster/updates/update-kind.js';
import { decodeObject, type ObjectBytes } from '../../../cluster/versioning/codec.js';
import type { ContextTokens } from '../../../cluster/versioning/context-token.js';
import { foldSiblings } from '../../../cluster/versioning/folded.js';
import { isLive } from '../../../cluster/versioning/object.js';
import { fail } from '../command-error.js';
import type { Reply } from '../reply.js';

/**
 * Builds the reply `[token, [sibling, …]]`, newest first. A missing key gets a token with an empty context. The newest
 * sibling determines the type: if it is a collection the command fails, and older collection siblings are omitted.
 * With `meta`, the reply also has the newest value's expiry time and whether the key is strict.
 */
export function contextReply(
  tokens: ContextTokens,
  address: Address,
  object: ObjectBytes | undefined,
  nowMs: number,
  meta?: { readonly isStrict: boolean },
): Reply {
  const { clock, siblings } = object === undefined ? { clock: new Map(), siblings: [] } : decodeObject(object);
  const live = foldSiblings(siblings, nowMs).filter((value) => isLive(value, nowMs));
  if (live[0]?.kind !== undefined) fail(WRONG_TYPE);
  const strings = live.filter(({ kind }) => kind === undefined);
  const reply = [tokens.issue(address, clock), strings.map(({ value }) => value)];
  return meta === undefined ? reply : [...reply, strings[0]?.expiryMs ?? 0, meta.isStrict ? 1 : 0];
}
