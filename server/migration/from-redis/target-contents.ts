/** Lists and deletes the target cluster's data, and replaces its function libraries. */
import { createHash } from 'node:crypto';
import type { NodeReply } from '../../client/node-client.js';
import { encodeIndex, type IndexArguments } from '../../datatypes/rdb/index-aux.js';
import { clusterIndexes, dropCopiedIndex } from './source-indexes.js';
import type { ClusterTarget } from './target.js';
import { type DbKey, FUNCTIONS } from './touched-keys.js';

const SCAN_COUNT = '5000';
const NO_SUCH_DATABASE = /out of range/;

/** Every key, library and search index, a page at a time. */
export async function* listContents(target: ClusterTarget): AsyncGenerator<readonly DbKey[], void> {
  yield (await listLibraries(target)).map(({ identity }) => identity);
  yield (await clusterIndexes(target)).map(identityOf);
  yield* listKeys(target);
}

/**
 * Deletes the data left by an earlier copy. A merge keeps the cluster's pre-existing keys, libraries and indexes; otherwise
 * everything is deleted.
 */
export async function eraseCopy(target: ClusterTarget): Promise<void> {
  const { own } = target;
  if (own === undefined) {
    accepted(await target.call(0, 'FLUSHALL'));
    accepted(await target.call(0, 'FUNCTION', 'FLUSH'));
    return;
  }
  for await (const keys of listKeys(target)) {
    const copied = keys.filter((key) => !own.has(key));
    if (copied.length > 0) accepted(await target.call(copied[0].db, 'DEL', ...copied.map(({ name }) => name)));
  }
  await deleteCopiedLibraries(target);
  for (const args of await clusterIndexes(target))
    if (!own.has(identityOf(args))) await dropCopiedIndex(target, args[0]);
}

/**
 * Replaces the copied libraries with `payload`, the source's reply to `FUNCTION DUMP`. A refusal is recorded in
 * `target.refused`.
 */
export function writeLibraries(target: ClusterTarget, payload: NodeReply): Promise<void> {
  return target.refused.rewrite([FUNCTIONS], async () => {
    const merges = target.own !== undefined;
    if (merges && Buffer.isBuffer(payload)) await deleteCopiedLibraries(target);
    const policy = merges ? 'REPLACE' : 'FLUSH';
    const reply = Buffer.isBuffer(payload) ? await target.call(0, 'FUNCTION', 'RESTORE', payload, policy) : payload;
    if (reply instanceof Error) target.refused.add(FUNCTIONS, reply.message);
  });
}

async function* listKeys(target: ClusterTarget): AsyncGenerator<readonly DbKey[], void> {
  for (let db = 0; ; db++) {
    let cursor = '0';
    do {
      const reply = await target.call(db, 'SCAN', cursor, 'COUNT', SCAN_COUNT);
      if (reply instanceof Error && NO_SUCH_DATABASE.test(reply.message)) return;
      const [next, names] = accepted(reply) as [Buffer, Buffer[]];
      cursor = String(next);
      if (names.length > 0) yield names.map((name) => ({ db, name }));
    } while (cursor !== '0');
  }
}

/**
 * A library is identified by its code, so one that the source has overwritten no longer counts as the cluster's own.
 */
async function listLibraries(target: ClusterTarget): Promise<{ readonly name: Buffer; readonly identity: DbKey }[]> {
  const libraries = accepted(await target.call(0, 'FUNCTION', 'LIST', 'WITHCODE')) as Buffer[][];
  return libraries.map((fields) => {
    const field = (name: string): Buffer => fields[fields.findIndex((each) => String(each) === name) + 1];
    const digest = createHash('sha256').update(field('library_code')).digest();
    return { name: field('library_name'), identity: { db: FUNCTIONS.db, name: digest } };
  });
}

/** Likewise, an index is identified by its definition. */
function identityOf(args: IndexArguments): DbKey {
  return { db: FUNCTIONS.db, name: createHash('sha256').update(encodeIndex(args)).digest() };
}

async function deleteCopiedLibraries(target: ClusterTarget): Promise<void> {
  for (const { name, identity } of await listLibraries(target)) {
    if (!target.own?.has(identity)) accepted(await target.call(0, 'FUNCTION', 'DELETE', name));
  }
}

function accepted(reply: NodeReply): NodeReply {
  if (reply instanceof Error) throw reply;
  return reply;
}
