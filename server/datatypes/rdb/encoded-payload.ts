/** Builds the `DUMP` payload of a collection that is in memory, in steps. */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { eachOf, ITEMS_PER_STEP } from '../work.js';
import { appendFooterInSteps } from './payload.js';
import { PayloadWriter } from './payload-writer.js';
import type { RdbEncoder, VersionedPayload } from './rdb-codec.js';

/** Elements can be large, so also yield after this many bytes. */
const BYTES_PER_STEP = 1024 * 1024;

export function* encodedPayload(encoder: RdbEncoder, each: () => Iterable<Element>): Work<VersionedPayload> {
  yield* eachOf(each(), (element) => encoder.survey(element));
  const to = new PayloadWriter();
  const losses = encoder.begin(to);
  let count = 0;
  let pauseAtBytes = BYTES_PER_STEP;
  for (const element of each()) {
    encoder.write(to, element);
    if (++count % ITEMS_PER_STEP !== 0 && to.size < pauseAtBytes) continue;
    pauseAtBytes = to.size + BYTES_PER_STEP;
    yield;
  }
  const version = encoder.end(to);
  return { pieces: yield* appendFooterInSteps(to.pieces, version), losses };
}
