/** Loads the details of one key: its versions on each replica and, for a string, its siblings. */
import { createHash } from 'node:crypto';
import type { NodeReply } from '../client/node-client.js';
import { HttpError } from '../types/view/http-error.js';
import { ELEMENT_BYTES_MAX } from '../types/view/limits.js';
import { bytesOf, excerptOf, fieldsOf, listOf, pairsOf, textOf } from '../types/view/replies.js';
import type { Copies, KeyDetails, Replica, ShownSibling } from './api-types.js';
import type { InProcessClient } from './in-process-client.js';
import { KEY_TYPES } from './key-types.js';
import { versionOf } from './key-versions.js';
import { SIBLINGS_BYTES_MAX, VALUE_BYTES_MAX } from './limits.js';
import { readOnlyReason } from './permissions.js';

/** Length of the SHA-256 prefix that `DYNAMO VERSIONS` reports. */
const HASH_DIGITS = 16;

export async function keyView(client: InProcessClient, key: Buffer): Promise<KeyDetails> {
  // Fetch the versions first, because reading the key triggers read repair.
  const copies = await client.call('DYNAMO', 'VERSIONS', key).then(copiesOf, (error: unknown) => {
    if (error instanceof HttpError && error.status === 403) return error.message;
    throw error;
  });
  const version = await versionOf({ client, key });
  const type = textOf(await client.call('TYPE', key));
  const ttlMs = client.canRun('PTTL', key) ? Number(await client.call('PTTL', key)) : -1;
  const readOnly = readOnlyReason({ client, key });
  const described = pairsOf(await KEY_TYPES.get(type)?.properties?.({ client, key }));
  const properties = described.map(([name, value]) => [textOf(name), textOf(value)] as const);
  const known = { type, ttlMs: ttlMs < 0 ? null : ttlMs, copies, version, readOnly, properties };
  if (type !== 'string') return { ...known, length: await lengthOf(client, key, type), siblings: [] };
  const length = client.canRun('STRLEN', key) ? Number(await client.call('STRLEN', key)) : null;
  if (length === null || length <= VALUE_BYTES_MAX)
    return { ...known, length, siblings: await siblingsOf(client, key) };
  const beginning = textOf(await client.call('GETRANGE', key, '0', String(ELEMENT_BYTES_MAX - 1)));
  return { ...known, length, siblings: [{ bytes: beginning, length, sha256: '' }] };
}

async function lengthOf(client: InProcessClient, key: Buffer, type: string): Promise<number | null> {
  const command = KEY_TYPES.get(type)?.length;
  return command === undefined ? null : Number(await client.call(command, key));
}

async function siblingsOf(client: InProcessClient, key: Buffer): Promise<ShownSibling[]> {
  const [, values] = listOf(await client.call('GET', key, 'CONTEXT'));
  let bytesLeft = SIBLINGS_BYTES_MAX;
  return listOf(values)
    .map(bytesOf)
    .map((value) => {
      bytesLeft -= value.length;
      const sha256 = createHash('sha256').update(value).digest('hex').slice(0, HASH_DIGITS);
      return { ...excerptOf(value, bytesLeft < 0 ? ELEMENT_BYTES_MAX : VALUE_BYTES_MAX), sha256 };
    });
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
