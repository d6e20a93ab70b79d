/** `DYNAMO EMPTY` and `DYNAMO FILL`: bulk-load strings into an empty database, for `cartwheel import`. */
import type { BackfillRow } from '../../../cluster/services/backfill.js';
import { checkKeys, checkValues } from '../arguments/key-argument.js';
import { parseInt64 } from '../arguments/words.js';
import { type Handler, refuse } from '../command.js';
import { fail, NOT_AN_INTEGER, wrongArity } from '../command-error.js';
import { respondWith } from '../errors.js';
import { respond } from '../reply.js';

const FIRST_KEY = 3;
/** Arguments per entry: key, value and expiry. */
const STEP = 3;
const NOT_COUNTED = 'TRYAGAIN not all nodes have reported whether they have keys';
const EVENTS_ENABLED = 'ERR keyspace events are on: use RESTORE';
/** Links rely on the time of a write, and `FILL` backdates it. */
const LINKED = 'ERR this site has links: use RESTORE';

/** Replies with a timestamp token for `FILL`, or null if the database has keys. */
export const empty: Handler = ({ server, slot, job }) => {
  const counter = server.node.hybridClock.next();
  server.node.countKeys(job.db, (count, missing) => {
    if (count === 0 && missing > 0) refuse(server, slot, NOT_COUNTED);
    else if (count === 0 && server.node.sites?.isLinked) refuse(server, slot, LINKED);
    else respond(slot, count > 0 ? undefined : `${counter}`);
  });
};

/**
 * Writes keys as of the token's time, so newer writes are preserved. Replies with the number of keys that already
 * existed.
 */
export const fill: Handler = (call) => {
  const { server, connection, job, args } = call;
  if ((args.length - FIRST_KEY) % STEP !== 0) fail(wrongArity('dynamo|fill'));
  checkKeys(call, FIRST_KEY, STEP);
  checkValues(call, FIRST_KEY + 1, STEP);
  const counter = Number(parseInt64(args[2]));
  if (!(counter > 0 && counter <= server.node.hybridClock.last)) fail('ERR the token was not issued by this node');
  const { clusterSession } = connection;
  // A bulk load emits no keyspace events, so subscribers would miss these keys.
  if (job.keys !== clusterSession) fail(EVENTS_ENABLED);
  if (server.node.sites?.isLinked) fail(LINKED);
  const rows: BackfillRow[] = [];
  for (let at = FIRST_KEY; at < args.length; at += STEP) {
    const expiryMs = Number(parseInt64(args[at + 2]));
    if (!(expiryMs >= 0 && expiryMs <= Number.MAX_SAFE_INTEGER)) fail(NOT_AN_INTEGER);
    rows.push({ address: job.addressOf(args[at]), value: args[at + 1], expiryMs });
  }
  server.node.backfill.fill(rows, counter, (failure, kept) => respondWith(call, failure, () => kept));
};
