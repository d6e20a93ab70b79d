import { readFileSync } from 'node:fs';
import { compileGlob } from '../../../cluster/bytes/glob.js';
import { audit } from '../../../cluster/ports/log.js';
import { DEFAULT_USER } from '../../acl/user-store.js';
import { canonicalName } from '../../config/option-aliases.js';
import { ignoredOptionsMessage } from '../../config/redis-options.js';
import { replaceFile } from '../../config/replace-file.js';
import { rewrittenConfig } from '../../config/rewrite-config.js';
import { decodeUtf8 } from '../../config/text-lines.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { secretValues } from '../arguments/secret-arguments.js';
import { type Call, type CommandRow, runSubcommand } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { replyAfterBroadcast } from '../errors.js';
import { binary, OK, respond } from '../reply.js';
import type { Server } from '../server.js';
import { HELP_ROW } from '../subcommand-help.js';

function get({ server, args, slot }: Call) {
  const requested = args.slice(2).map((argument) => argument.toString('latin1'));
  const names = new Map(requested.filter((text) => !isPattern(text)).map((name) => [name.toLowerCase(), name]));
  const patterns = [...new Set(requested.filter(isPattern))].map(compileGlob);
  const shown = server.settings.shown((name) => names.has(name) || patterns.some((matches) => matches(name)));
  // As in Redis, an option requested by its exact name is echoed in the client's letter case.
  respond(slot, new Map(shown.map(([name, value]) => [names.get(name) ?? name, binary(value)])));
}

function isPattern(text: string): boolean {
  return /[*?[]/.test(text);
}

function set(call: Call) {
  const { server, connection, args } = call;
  if (args.length % 2 !== 0) fail(SYNTAX_ERROR);
  const pairs: [string, string][] = [];
  for (let at = 2; at < args.length; at += 2) {
    pairs.push([args[at]?.toString('latin1') ?? '', args[at + 1]?.toString('latin1') ?? '']);
  }
  const refusal = server.settings.change(pairs);
  if (refusal !== undefined) {
    const { name, reason } = refusal;
    const text =
      reason === undefined
        ? `ERR Unknown option or number of arguments for CONFIG SET - '${name}'`
        : `ERR CONFIG SET failed (possibly related to argument '${name}') - ${reason}`;
    fail(text, 'latin1');
  }
  const names = new Set(pairs.map(([name]) => canonicalName(name.toLowerCase())));
  auditChange(server, connection, names);
  server.insight.history.marks.recordConfigChange(names);
  const broadcast = names.has('requirepass') ? server.access.replicate([DEFAULT_USER]) : undefined;
  // The client's next write may go to another node, and must emit its events there.
  const announcement = names.has('notify-keyspace-events') ? server.events.announcement : undefined;
  replyAfterBroadcast(call, announcement?.then(() => broadcast) ?? broadcast);
}

/** Logs who has changed which options, and their new values. Secrets are hidden as in `CONFIG GET`. */
function auditChange(
  { settings, log }: Server,
  { login, address }: ClientConnection,
  names: ReadonlySet<string>,
): void {
  const values = settings.shown((name) => names.has(name)).map(([name, value]) => `${name} ${decodeUtf8(value)}`);
  const { foreign } = settings.config;
  const noEffectReason = ignoredOptionsMessage(
    Object.fromEntries(Object.entries(foreign).filter(([name]) => names.has(name))),
  );
  const fields = {
    ...audit(login.user.name, address, 'options set'),
    options: values.join(', '),
    reason: noEffectReason,
  };
  log.info(fields, 'the options of this node have changed');
}

function resetStatistics({ server, slot }: Call) {
  server.resetStatistics();
  respond(slot, OK);
}

function rewrite({ server, slot }: Call) {
  const { config, access, log } = server;
  if (config.configFile === '') fail('ERR The server is running without a config file');
  const users = access.users.declarations();
  try {
    const content = readFileSync(config.configFile, 'latin1');
    // A `user default` directive overrides `requirepass`, so that option is then omitted.
    const declaresDefault = users.some((user) => user.startsWith(`${DEFAULT_USER} `));
    const rewritten =
      config.aclfile === ''
        ? rewrittenConfig(content, declaresDefault ? { ...config, requirepass: '' } : config, users)
        : rewrittenConfig(content, config, undefined);
    replaceFile(config.configFile, Buffer.from(rewritten, 'latin1'));
    if (config.aclfile === '') access.markPersisted();
  } catch (error) {
    const reason = error instanceof Error ? systemReason(error) : String(error);
    log.error({ file: config.configFile, reason }, 'CONFIG REWRITE has failed');
    fail(`ERR Rewriting config file: ${reason}`);
  }
  log.info({ file: config.configFile }, 'CONFIG REWRITE wrote the configuration file');
  respond(slot, OK);
}

/** Extracts the strerror text from a Node error such as `ENOENT: no such file or directory, open …`. */
function systemReason({ message }: Error): string {
  const reason = /^\w+: ([^,]*)/.exec(message)?.[1] ?? message;
  return reason.charAt(0).toUpperCase() + reason.slice(1);
}

const subcommands: readonly CommandRow[] = [
  {
    name: 'get',
    complexity: 'O(N) where N is the number of options',
    summary: 'Returns the options whose names match a pattern',
    run: get,
  },
  {
    name: 'set',
    complexity: 'O(N) where N is the number of options',
    summary: 'Atomically changes options of this node',
    secretArguments: secretValues,
    run: set,
  },
  { name: 'resetstat', summary: 'Resets the counters and latency statistics of this node', run: resetStatistics },
  {
    name: 'rewrite',
    summary: 'Writes the current options to the configuration file, preserving its comments and order',
    run: rewrite,
  },
  HELP_ROW,
];

export const configCommands: readonly CommandRow[] = [
  {
    name: 'config',
    complexity: 'See each subcommand',
    summary: 'Manages the configuration of this node',
    subcommands,
    run: runSubcommand,
  },
];
