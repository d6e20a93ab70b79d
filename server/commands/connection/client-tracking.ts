/** `CLIENT TRACKING` and related subcommands: invalidation messages for client-side caching. */
import { isDeepStrictEqual } from 'node:util';
import type { Peer } from '../../../cluster/wire/peer.js';
import { AFTER_ALL } from '../../net/connection/command-order.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { TrackerOptions } from '../../net/connection/tracker.js';
import { ACQUIRE } from '../../protocol/catalog/order-class.js';
import { integerOf, keyword } from '../arguments/words.js';
import { areSettingsUnused } from '../barriers/pipeline-barrier.js';
import { type Call, type CommandRow, catching } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { binary, OK, respond, setOf } from '../reply.js';

const ONE_REDIRECT = 'ERR A client can only redirect to a single other client';
const NO_REDIRECT_TARGET = 'ERR The client ID you want redirect to does not exist';
const PREFIX_WITHOUT_BCAST = 'ERR PREFIX option requires BCAST mode to be enabled';
const OTHER_BCAST =
  "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.";
const OPT_WITH_BCAST = 'ERR OPTIN and OPTOUT are not compatible with BCAST';
const BOTH_OPTS = "ERR You can't specify both OPTIN mode and OPTOUT mode";
const OTHER_OPT =
  "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.";
const NOT_TRACKING =
  'ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled';
const YES_WITHOUT_OPTIN = 'ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.';
const NO_WITHOUT_OPTOUT = 'ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.';

interface TrackingOptions {
  readonly choice: TrackerOptions;
  readonly prefixes: readonly string[];
  /** The error at which parsing has stopped. As in Redis, a missing target before it is reported first. */
  readonly error: string | undefined;
}

/** Parses the options after `ON` or `OFF`. */
function optionsOf(args: readonly Buffer[]): TrackingOptions {
  const words = new Set<string>();
  const prefixes: string[] = [];
  let redirect = 0;
  let error: string | undefined;
  for (let at = 3; at < args.length && error === undefined; at++) {
    const word = keyword(args[at]);
    const value = args[at + 1];
    if (['BCAST', 'OPTIN', 'OPTOUT', 'NOLOOP'].includes(word)) {
      words.add(word);
    } else if (word === 'PREFIX' && value !== undefined) {
      prefixes.push(value.toString('latin1'));
      at++;
    } else if (word === 'REDIRECT' && value !== undefined) {
      if (redirect !== 0) error = ONE_REDIRECT;
      else redirect = Number(integerOf(value));
      if (redirect === 0) error = NO_REDIRECT_TARGET;
      at++;
    } else {
      error = SYNTAX_ERROR;
    }
  }
  const choice = {
    redirect,
    isBroadcast: words.has('BCAST'),
    isOptIn: words.has('OPTIN'),
    isOptOut: words.has('OPTOUT'),
    isNoLoop: words.has('NOLOOP'),
  };
  return { choice, prefixes, error };
}

/** Returns an error if the options conflict with each other or with the current tracking mode. */
function trackingError({ tracker }: ClientConnection, { choice, prefixes }: TrackingOptions): string | undefined {
  const { isBroadcast, isOptIn, isOptOut } = choice;
  const before = tracker?.options;
  if (!isBroadcast && prefixes.length > 0) return PREFIX_WITHOUT_BCAST;
  if (before !== undefined && before.isBroadcast !== isBroadcast) return OTHER_BCAST;
  if (isBroadcast && (isOptIn || isOptOut)) return OPT_WITH_BCAST;
  if (isOptIn && isOptOut) return BOTH_OPTS;
  if ((isOptIn && before?.isOptOut === true) || (isOptOut && before?.isOptIn === true)) return OTHER_OPT;
  return overlap(prefixes, [...(tracker?.prefixes ?? [])]);
}

function overlap(prefixes: readonly string[], existing: readonly string[]): string | undefined {
  // In sorted order, a prefix is followed by one that starts with it. Only an error needs the comparison of all pairs.
  const sorted = [...prefixes, ...existing].sort();
  if (!sorted.some((prefix, at) => sorted[at + 1]?.startsWith(prefix))) return undefined;
  for (const [at, prefix] of prefixes.entries()) {
    const known = existing.find((other) => overlaps(prefix, other));
    const given = prefixes.slice(at + 1).find((other) => overlaps(prefix, other));
    const what = known === undefined ? `another provided prefix '${given}'` : `an existing prefix '${known}'`;
    if (known === undefined && given === undefined) continue;
    return `ERR Prefix '${prefix}' overlaps with ${what}. Prefixes for a single client must not overlap.`;
  }
  return undefined;
}

function overlaps(a: string, b: string): boolean {
  return a.startsWith(b) || b.startsWith(a);
}

function tracking(call: Call) {
  const { server, connection, args, slot } = call;
  const [word, options] = [keyword(args[2]), optionsOf(args)];
  const { redirect } = options.choice;
  if (!server.peerClients.mayBeRemote(redirect)) return setTracking(call, word, options, undefined);
  connection.requests.runExclusive(slot, () => {
    void server.peerClients
      .locate([redirect])
      .then(([targetNode]) => catching(() => setTracking(call, word, options, targetNode))(call));
  });
}

function setTracking(call: Call, word: string, options: TrackingOptions, targetNode: Peer | undefined) {
  const { server, connection, slot } = call;
  const { redirect } = options.choice;
  if (redirect !== 0 && (targetNode ?? server.clients.byId(redirect)) === undefined) fail(NO_REDIRECT_TARGET);
  if (options.error !== undefined) fail(options.error);
  if (word !== 'ON' && word !== 'OFF') fail(SYNTAX_ERROR);
  const error = word === 'ON' ? trackingError(connection, options) : undefined;
  if (error !== undefined) fail(error, 'latin1');
  const done = (): void => respond(slot, OK);
  const end = (): void => {
    server.tracking.end(connection);
    done();
  };
  if (word === 'OFF') return connection.requests.runExclusive(slot, end, areSettingsUnused(call));
  const begin = (): void => {
    if (connection.isDisconnected) slot.complete();
    else void server.tracking.begin(connection, options.choice, options.prefixes, targetNode).then(done);
  };
  // Later commands wait until tracking is active, so that no read misses its invalidation.
  connection.requests.runAsFence(slot, 'tracking', begin, changesNothing(connection, options) ? AFTER_ALL : ACQUIRE);
}

/** A repeated `BCAST` is excluded, because it waits for the invalidations of earlier writes. */
function changesNothing({ tracker }: ClientConnection, { choice }: TrackingOptions): boolean {
  return !choice.isBroadcast && isDeepStrictEqual(choice, tracker?.options);
}

function caching({ connection, args, slot }: Call) {
  const { tracker } = connection;
  if (tracker === undefined) fail(NOT_TRACKING);
  const word = keyword(args[2]);
  if (word !== 'YES' && word !== 'NO') fail(SYNTAX_ERROR);
  if (word === 'YES' && !tracker.options.isOptIn) fail(YES_WITHOUT_OPTIN);
  if (word === 'NO' && !tracker.options.isOptOut) fail(NO_WITHOUT_OPTOUT);
  tracker.hasCachingFlag = true;
  respond(slot, OK);
}

function getRedirect({ connection, slot }: Call) {
  respond(slot, connection.tracker?.options.redirect ?? -1);
}

function trackingInfo({ connection, slot }: Call) {
  const { tracker } = connection;
  respond(slot, {
    flags: setOf(flagsOf(connection)),
    redirect: tracker?.options.redirect ?? -1,
    prefixes: [...(tracker?.prefixes ?? [])].sort().map(binary),
  });
}

function flagsOf({ tracker }: ClientConnection): readonly string[] {
  if (tracker === undefined) return ['off'];
  const { options, hasCachingFlag, isBroken } = tracker;
  const flags: readonly (readonly [string, boolean])[] = [
    ['on', true],
    ['bcast', options.isBroadcast],
    ['optin', options.isOptIn],
    ['caching-yes', options.isOptIn && hasCachingFlag],
    ['optout', options.isOptOut],
    ['caching-no', options.isOptOut && hasCachingFlag],
    ['noloop', options.isNoLoop],
    ['broken_redirect', isBroken],
  ];
  return flags.flatMap(([name, isOn]) => (isOn ? [name] : []));
}

/** Subcommands of `CLIENT`. */
export const trackingSubcommands: readonly CommandRow[] = [
  { name: 'tracking', summary: 'Notifies the client when keys it has read change on any node', run: tracking },
  { name: 'caching', summary: 'Chooses whether the keys of the next command are tracked', run: caching },
  {
    name: 'getredir',
    summary: 'Returns the id of the client that receives the invalidation messages',
    run: getRedirect,
  },
  { name: 'trackinginfo', summary: 'Returns the tracking settings of this connection', run: trackingInfo },
];
