/** Reads a document with a quorum, as `HGETALL` does. */

import { copyOf } from '../../../cluster/bytes/short-bytes.js';
import type { KeyState } from '../../../cluster/collections/data-type.js';
import { awaitingIn, keyStateOf } from '../../../cluster/collections/key-state.js';
import { KEEPS_CHANGING } from '../../../cluster/collections/row-source.js';
import type { Failure } from '../../../cluster/failure.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Session } from '../../../cluster/routing/session.js';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import { someHistory } from '../../../cluster/versioning/encoded.js';
import { LARGE } from '../../../cluster/versioning/kinds.js';
import { refersToRows } from '../../../cluster/versioning/merging/history.js';
import { encodeRequest } from '../../datatypes/key-function.js';
import { decodeFields, fieldsRequest } from '../../datatypes/large-fields.js';
import type { Selector } from '../../types/searchable.js';
import type { IndexDefinition } from '../definition/definition.js';
import type { StoredDocument } from '../documents/stored-document.js';
import { DOCUMENT_READS_MAX, RETURNED_FIELDS_MAX } from '../limits.js';
import type { RegisteredIndex } from '../registry/index-registry.js';
import { Deadlines } from './deadlines.js';
import { indexedNames, isOfType, largeDocument, mayBeLarge, smallDocument } from './key-documents.js';

/** Its content outlives the tick. For a large hash, `validUntilMs` covers only the fields that were read. */
export interface ReadDocument extends StoredDocument {
  /** The approximate size of the content. */
  readonly bytes: number;
}

type ReadNode = Pick<ClusterNode, 'replica' | 'keyspaces'>;
type Wanted = 'whole' | readonly Selector[];
type Outcome = ReadDocument | undefined | Failure;

const TOO_MANY_FIELDS: Failure = {
  code: 'Refused',
  reason: `a search cannot return all of a hash with more than ${RETURNED_FIELDS_MAX} fields: use RETURN`,
};

/**
 * Resolves to undefined if the key is missing or has another type. The content has at least the indexed fields and the
 * `wanted` ones. Never rejects.
 */
export async function readDocument(
  node: ReadNode,
  session: Session,
  { definition, db }: RegisteredIndex,
  key: string,
  wanted: Wanted,
): Promise<Outcome> {
  const address = session.addressOf(db, Buffer.from(key, 'latin1'));
  let asksLeader = mayBeLarge(definition) && session.isOpen(address);
  for (let reads = 0; reads < DOCUMENT_READS_MAX; reads++) {
    const large = asksLeader ? await readLarge(session, definition, address, wanted) : 'not large';
    if (large !== 'not large') return large;
    const small = await readSmall(node, session, definition, address, asksLeader);
    if (small !== 'large') return small;
    asksLeader = true;
  }
  return KEEPS_CHANGING;
}

/** With `hasAskedLeader`, a deleted header that awaits rows is known to have none. */
function readSmall(
  node: ReadNode,
  session: Session,
  definition: IndexDefinition,
  address: Address,
  hasAskedLeader: boolean,
): Promise<Outcome | 'large'> {
  const outcomeOf = (object: ObjectBytes, held: KeyState): Outcome | 'large' => {
    const { newest, nowMs } = held;
    const mayAwait = !hasAskedLeader && mayBeLarge(definition) && someHistory(object, refersToRows);
    if (mayAwait && awaitingIn(held)?.type === definition.type) return 'large';
    if (newest === undefined || !isOfType(definition, newest)) return undefined;
    if (newest.kind === LARGE) return 'large';
    const deadlines = new Deadlines(nowMs).add(object);
    const document = smallDocument(definition, address.key, object, copyOf(newest.value), held, deadlines);
    return document && { ...document, bytes: newest.value.length };
  };
  return new Promise((resolve) => {
    session.get(address, undefined, (_state, failure, object) =>
      resolve(failure ?? (object && outcomeOf(object, keyStateOf(node, address, object, session.nowMs())))),
    );
  });
}

function readLarge(
  session: Session,
  definition: IndexDefinition,
  address: Address,
  wanted: Wanted,
): Promise<Outcome | 'not large'> {
  const names =
    wanted === 'whole' ? [] : new Set([...indexedNames(definition), ...wanted.map(({ identifier }) => identifier)]);
  const request = encodeRequest(fieldsRequest(wanted === 'whole' ? RETURNED_FIELDS_MAX : [...names]), 2);
  const outcomeOf = (response: Buffer): Outcome | 'not large' => {
    const fields = decodeFields(copyOf(response));
    if (fields === 'missing') return undefined;
    if (fields === 'too many') return TOO_MANY_FIELDS;
    if (fields === 'not large') return fields;
    const deadlines = new Deadlines(0);
    for (const { expiryMs } of fields) deadlines.addDeadline(expiryMs);
    const document = largeDocument(definition, address.key, fields, deadlines.nextMs);
    return document && { ...document, bytes: response.length };
  };
  return new Promise((resolve) => {
    session.command(address, request, (failure, response) => resolve(failure ?? (response && outcomeOf(response))), {
      isContinuation: false,
      isShared: true,
    });
  });
}
