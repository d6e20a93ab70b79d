/** `DYNAMO EMPTY` and `DYNAMO FILL`: many strings at once for a database that was empty, as `cartwheel import` writes them. */
import type { Gap } from '../../../cluster/services/fill-gaps.js';
import { checkKeys, checkValues } from '../arguments/key-argument.js';
import { parseInt64 } from '../arguments/words.js';
import { type Handler, refuse } from '../command.js';
import { fail, NOT_AN_INTEGER, wrongArity } from '../command-error.js';
import { respondWith } from '../errors.js';
import { respond } from '../reply.js';

const FIRST_KEY = 3;
/** A key, its value, and when it expires. */
const STEP = 3;
const NOT_COUNTED = 'TRYAGAIN not all nodes have told whether they have keys';
const ASIDE = 'ERR keyspace events are on: use RESTORE';

/** Answers a token for this moment, or null if the database has keys. */
export const empty: Handler = ({ server, slot, connection }) => {
  const counter = server.node.hybridClock.next();
  server.node.countKeys(connection.db, (count, missing) => {
    if (count === 0 && missing > 0) refuse(server, slot, NOT_COUNTED);
    else respond(slot, count > 0 ? undefined : `${counter}`);
  });
};

/** Writes keys that were missing when the token was given. What others have written since stays. Answers how many were there. */
export const fill: Handler = (call) => {
  const { server, connection, args } = call;
  if ((args.length - FIRST_KEY) % STEP !== 0) fail(wrongArity('dynamo|fill'));
  checkKeys(call, FIRST_KEY, STEP);
  checkValues(call, FIRST_KEY + 1, STEP);
  const counter = Number(parseInt64(args[2]));
  if (!(counter > 0 && counter <= server.node.hybridClock.last)) fail('ERR this is no token of this node');
  const { own, session } = connection;
  // Whoever listens to these would not hear of the keys.
  if (session !== own) fail(ASIDE);
  const rows: Gap[] = [];
  for (let at = FIRST_KEY; at < args.length; at += STEP) {
    const expiryMs = Number(parseInt64(args[at + 2]));
    if (!(expiryMs >= 0 && expiryMs <= Number.MAX_SAFE_INTEGER)) fail(NOT_AN_INTEGER);
    rows.push({ address: connection.addressOf(args[at]), value: args[at + 1], expiryMs });
  }
  server.node.gaps.fill(rows, counter, (failure, kept) => respondWith(call, failure, () => kept));
};
