import type { NodeReply } from '../../protocol/resp/node-reply.js';

export type ReplyFields = ReadonlyMap<string, NodeReply>;

/** Reads a map, which RESP2 sends as an array of names and values. */
export function fieldsOf(reply: NodeReply): ReplyFields {
  const words = reply as readonly NodeReply[];
  const fields = new Map<string, NodeReply>();
  for (let at = 0; at < words.length; at += 2) fields.set(String(words[at]), words[at + 1]);
  return fields;
}
