/** One key: what each replica holds, and the siblings of a string. */
import { createHash } from 'node:crypto';
import type { NodeReply } from '../client/node-client.js';
import type { Copies, Replica, ShownKey } from './api-fields.js';
import { lengthOf } from './elements.js';
import type { InsideClient } from './inside-client.js';
import { ELEMENT_BYTES_MAX, SIBLINGS_BYTES_MAX, VALUE_BYTES_MAX } from './limits.js';
import { Refusal } from './refusal.js';
import { bytesOf, excerptOf, fieldsOf, listOf, textOf } from './replies.js';

/** As in `DYNAMO VERSIONS`. */
const HASH_DIGITS = 16;

export async function keyView(client: InsideClient, key: Buffer): Promise<ShownKey> {
  // First: a read repairs what differs.
  const copies = await client.ask('DYNAMO', 'VERSIONS', key).then(copiesOf, (error: unknown) => {
    if (error instanceof Refusal && error.status === 403) return error.message;
    throw error;
  });
  const type = textOf(await client.ask('TYPE', key));
  const ttlMs = client.may('PTTL', key) ? Number(await client.ask('PTTL', key)) : -1;
  const known = { type, ttlMs: ttlMs < 0 ? null : ttlMs, copies };
  if (type !== 'string') return { ...known, length: await lengthOf(client, key, type), siblings: [], token: null };
  const length = client.may('STRLEN', key) ? Number(await client.ask('STRLEN', key)) : null;
  if (length === null || length <= VALUE_BYTES_MAX) return { ...known, length, ...(await siblingsOf(client, key)) };
  const beginning = textOf(await client.ask('GETRANGE', key, '0', String(ELEMENT_BYTES_MAX - 1)));
  return { ...known, length, siblings: [{ bytes: beginning, length, sha256: '' }], token: null };
}

async function siblingsOf(client: InsideClient, key: Buffer): Promise<Pick<ShownKey, 'siblings' | 'token'>> {
  const [token, values] = listOf(await client.ask('GET', key, 'CONTEXT'));
  let room = SIBLINGS_BYTES_MAX;
  const siblings = listOf(values)
    .map(bytesOf)
    .map((value) => {
      room -= value.length;
      const sha256 = createHash('sha256').update(value).digest('hex').slice(0, HASH_DIGITS);
      return { ...excerptOf(value, room < 0 ? ELEMENT_BYTES_MAX : VALUE_BYTES_MAX), sha256 };
    });
  // Nobody is to replace what he has not seen.
  const areWhole = siblings.every(({ bytes, length }) => bytes.length === length);
  return { siblings, token: areWhole && client.may('SET', key, '') ? textOf(token) : null };
}

function copiesOf(reply: NodeReply): Copies {
  const { partition, equal, replicas } = fieldsOf(reply);
  return { partition: Number(partition), areEqual: equal === 1, replicas: listOf(replicas).map(replicaOf) };
}

function replicaOf(reply: NodeReply): Replica {
  const { address, role, state, siblings, missing, superseded } = fieldsOf(reply);
  const replaced = listOf(superseded).map(textOf);
  const versions = listOf(siblings)
    .map(fieldsOf)
    .map(({ dot, written, tombstone, bytes, sha256 }) => ({
      dot: textOf(dot),
      written: textOf(written),
      isDeletion: tombstone === 1,
      isSuperseded: replaced.includes(textOf(dot)),
      bytes: Number(bytes),
      sha256: textOf(sha256),
    }));
  return {
    address: textOf(address),
    role: textOf(role),
    state: textOf(state),
    versions,
    missing: listOf(missing).length,
  };
}
