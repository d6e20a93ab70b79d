/** `DYNAMO LINK` manages the links between sites, and `DYNAMO WAITSITES` waits for them. */
import type { Sites } from '../../../cluster/sites/sites.js';
import { parseLinkAddress } from '../../config/option-groups/sites.js';
import type { Block } from '../../net/connection/client-state.js';
import type { ArgumentRow } from '../../protocol/catalog/described-command.js';
import { integerOf, keyword, timeoutMsOf } from '../arguments/words.js';
import { withBarrier } from '../barriers/pipeline-barrier.js';
import { type Call, finish, type Handler } from '../command.js';
import { CommandError, fail, SYNTAX_ERROR, UNBLOCKED, wrongArity } from '../command-error.js';
import { OK, type Reply, respond } from '../reply.js';

/** The reply of `DYNAMO LINK STATUS`, as JSON. */
export type LinkReport = ReturnType<Sites['overview']> & { readonly links: ReturnType<Sites['status']> };

interface Action {
  readonly operands: readonly string[];
  /** An optional last word. */
  readonly flag?: string;
  run(call: Call, operands: readonly string[], hasFlag: boolean): void;
}

/** The homes are part of every greeting between sites. */
const PREFIX_BYTES_MAX = 1024;

const ACTIONS: ReadonlyMap<string, Action> = new Map([
  ['ADD', { operands: ['host:port'], flag: 'MERGE', run: add }],
  ['STATUS', { operands: [], run: status }],
  ['HOME', { operands: ['prefix', 'site'], flag: 'FORCE', run: moveHome }],
  ['CLEARHOME', { operands: ['prefix'], flag: 'FORCE', run: moveHome }],
  ['REMOVE', { operands: ['site'], flag: 'LOST', run: remove }],
]);

export const LINK_ARGUMENTS: readonly ArgumentRow[] = [
  {
    name: 'action',
    type: 'oneof',
    arguments: Array.from(ACTIONS, ([token, { operands, flag }]): ArgumentRow => {
      if (flag === undefined) return tokenRow(token);
      const rows = operands.map((name): ArgumentRow => ({ name, type: 'string' }));
      return { ...tokenRow(token), type: 'block', arguments: [...rows, { ...tokenRow(flag), flags: ['optional'] }] };
    }),
  },
];

function tokenRow(token: string): ArgumentRow {
  return { name: token.toLowerCase(), type: 'pure-token', token };
}

export const link: Handler = withBarrier((call) => {
  const [name, ...words] = call.args.slice(2);
  const { operands, flag, run } = ACTIONS.get(keyword(name)) ?? fail(SYNTAX_ERROR);
  if (words.length < operands.length) fail(wrongArity('dynamo|link'));
  const flags = words.splice(operands.length).map(keyword);
  if (flags.length > 1 || flags.some((word) => word !== flag)) fail(SYNTAX_ERROR);
  const texts = words.map((word) => word.toString('latin1'));
  run(call, texts, flags.length > 0);
});

function add(call: Call, [text]: readonly string[], merges: boolean): void {
  const address = parseLinkAddress(text) ?? fail("ERR expected the other site's link port as host:port");
  if (call.server.config.linkSecretFile === '') fail('ERR this node needs the options site-name and link-secret-file');
  void sitesOf(call)
    .add(address, merges)
    .then((outcome) => {
      if (typeof outcome === 'string') return finishChange(call, outcome);
      const sites = outcome.map(({ name, partitionCount, keyCount }) => [name, partitionCount, keyCount]);
      finishChange(call, undefined, sites);
    });
}

function status(call: Call): void {
  const sites = sitesOf(call);
  respond(call.slot, JSON.stringify({ ...sites.overview(), links: sites.status() } satisfies LinkReport));
}

/** Without a site, clears the home. */
function moveHome(call: Call, [prefix, site]: readonly string[], isForced: boolean): void {
  if (prefix.length > PREFIX_BYTES_MAX) fail(`ERR a prefix is limited to ${PREFIX_BYTES_MAX} bytes`);
  // A pattern would match no key, and leave the intended ones without a home.
  if (site !== undefined && prefix.includes('*')) fail('ERR a home takes a prefix such as lock:, not a pattern with *');
  void sitesOf(call)
    .moveHome(prefix, site, isForced)
    .then((error) => finishChange(call, error));
}

function remove(call: Call, [site]: readonly string[], isLost: boolean): void {
  void sitesOf(call)
    .remove(site, isLost)
    .then((error) => finishChange(call, error));
}

function finishChange(call: Call, error: string | undefined, reply: Reply = OK): void {
  const { args, connection, server } = call;
  const fields = { request: args.slice(2).join(' '), user: connection.login.user.name };
  if (error === undefined) server.log.info(fields, 'a client changed the links of this site');
  finish(call, error === undefined ? reply : new CommandError(`ERR ${error}`));
}

export const waitSites: Handler = (call) => {
  const { args, connection, job, slot } = call;
  const [count, timeoutMs, sites] = [Number(integerOf(args[2])), timeoutMsOf(args[3]), sitesOf(call)];
  // No other site can have the writes of a transaction or script that is still running.
  if (job.isNested) return respond(slot, 0);
  connection.requests.runExclusive(slot, () => {
    const block: Block = { end: undefined, canUnblock: true, hasTimeout: timeoutMs > 0 };
    connection.block = block;
    connection.requests.markBlocked();
    const isCancelled = (): boolean => connection.isClosed || block.end !== undefined;
    void sites.waitForSites(count, timeoutMs || Number.POSITIVE_INFINITY, isCancelled).then((reached) => {
      connection.block = undefined;
      finish(call, block.end === 'error' ? new CommandError(UNBLOCKED) : reached);
    });
  });
};

function sitesOf({ server }: Call): Sites {
  return server.node.sites ?? fail('ERR this node cannot be linked');
}
