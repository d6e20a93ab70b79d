/** Helpers for decoding the node's RESP2 replies. */
import type { NodeReply } from '../../protocol/resp/node-reply.js';
import type { Excerpt } from './forms.js';
import { ELEMENT_BYTES_MAX } from './limits.js';

type Reply = NodeReply | undefined;

export function listOf(reply: Reply): readonly NodeReply[] {
  return Array.isArray(reply) ? reply : [];
}

export function bytesOf(reply: Reply): Buffer {
  return Buffer.isBuffer(reply) ? reply : Buffer.from(typeof reply === 'number' ? String(reply) : '');
}

/** Decodes a reply as latin1. */
export function textOf(reply: Reply): string {
  return bytesOf(reply).toString('latin1');
}

export function excerptOf(reply: Reply, bytesMax = ELEMENT_BYTES_MAX): Excerpt {
  const bytes = bytesOf(reply);
  return { bytes: bytes.toString('latin1', 0, bytesMax), length: bytes.length };
}

/** Splits a flat array of alternating names and values into pairs. */
export function pairsOf(reply: Reply): [NodeReply, NodeReply][] {
  const list = listOf(reply);
  return list.flatMap((item, at): [NodeReply, NodeReply][] => (at % 2 === 0 ? [[item, list[at + 1] ?? null]] : []));
}

export function fieldsOf(reply: Reply): Readonly<Record<string, Reply>> {
  return Object.fromEntries(pairsOf(reply).map(([name, value]) => [textOf(name), value]));
}
