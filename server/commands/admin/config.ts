import { readFileSync } from 'node:fs';
import { audit } from '../../../cluster/ports/log.js';
import { DEFAULT_USER } from '../../acl/user-store.js';
import { usualName } from '../../config/option-aliases.js';
import { withoutEffect } from '../../config/redis-options.js';
import { replaceFile } from '../../config/replace-file.js';
import { rewrittenConfig } from '../../config/rewrite-config.js';
import { readable } from '../../config/text-lines.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { compileGlob } from '../../protocol/catalog/glob.js';
import { secretValues } from '../arguments/secret-arguments.js';
import { type Call, type CommandRow, runSubcommand } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { answerOnceTold } from '../errors.js';
import { binary, OK, respond } from '../reply.js';
import type { Server } from '../server.js';
import { HELP_ROW } from '../subcommand-help.js';

function get({ server, args, slot }: Call) {
  const asked = args.slice(2).map((argument) => argument.toString('latin1'));
  const names = new Map(asked.filter((text) => !isPattern(text)).map((name) => [name.toLowerCase(), name]));
  const patterns = [...new Set(asked.filter(isPattern))].map(compileGlob);
  const shown = server.settings.shown((name) => names.has(name) || patterns.some((matches) => matches(name)));
  // As in Redis, an option that was asked for by its name is shown with the letters of the question.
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
  const names = new Set(pairs.map(([name]) => usualName(name.toLowerCase())));
  auditChange(server, connection, names);
  server.insight.history.marks.changed(names);
  const told = names.has('requirepass') ? server.access.tell([DEFAULT_USER]) : undefined;
  answerOnceTold(call, told);
}

/** Logs who has changed which options, and their new values. Secrets are hidden as in `CONFIG GET`. */
function auditChange(
  { settings, log }: Server,
  { login, address }: ClientConnection,
  names: ReadonlySet<string>,
): void {
  const values = settings.shown((name) => names.has(name)).map(([name, value]) => `${name} ${readable(value)}`);
  const { foreign } = settings.config;
  const inVain = withoutEffect(Object.fromEntries(Object.entries(foreign).filter(([name]) => names.has(name))));
  const fields = { ...audit(login.user.name, address, 'options set'), options: values.join(', '), reason: inVain };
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
    // What `requirepass` says counts for nothing beside a line for that user.
    const isSaid = users.some((user) => user.startsWith(`${DEFAULT_USER} `));
    const rewritten =
      config.aclfile === ''
        ? rewrittenConfig(content, isSaid ? { ...config, requirepass: '' } : config, users)
        : rewrittenConfig(content, config, undefined);
    replaceFile(config.configFile, Buffer.from(rewritten, 'latin1'));
    if (config.aclfile === '') access.configured();
  } catch (error) {
    const reason = error instanceof Error ? systemReason(error) : String(error);
    log.error({ file: config.configFile, reason }, 'CONFIG REWRITE has failed');
    fail(`ERR Rewriting config file: ${reason}`);
  }
  log.info({ file: config.configFile }, 'CONFIG REWRITE wrote the configuration file');
  respond(slot, OK);
}

/** `ENOENT: no such file or directory, open …` as the C library says it. */
function systemReason({ message }: Error): string {
  const reason = /^\w+: ([^,]*)/.exec(message)?.[1] ?? message;
  return reason.charAt(0).toUpperCase() + reason.slice(1);
}

const subcommands: readonly CommandRow[] = [
  {
    name: 'get',
    complexity: 'O(N) where N is the number of options',
    summary: 'Tells the options whose names match a pattern',
    run: get,
  },
  {
    name: 'set',
    complexity: 'O(N) where N is the number of options',
    summary: 'Changes options of this node, all that are given or none',
    secretArguments: secretValues,
    run: set,
  },
  { name: 'resetstat', summary: 'Sets all counts and latencies of this node back', run: resetStatistics },
  {
    name: 'rewrite',
    summary: 'Writes the options as they stand now to the configuration file, which keeps its comments and its order',
    run: rewrite,
  },
  HELP_ROW,
];

export const configCommands: readonly CommandRow[] = [
  {
    name: 'config',
    complexity: 'Depends on subcommand.',
    summary: 'About the options of this node',
    subcommands,
    run: runSubcommand,
  },
];
