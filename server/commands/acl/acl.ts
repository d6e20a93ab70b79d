/** The `ACL` command. Names and rules are latin1, with one character per byte. */
import { randomBytes } from 'node:crypto';
import { UNKNOWN_NAME_BYTES_MAX } from '../../acl/limits.js';
import { denialOf, denialReason } from '../../acl/permission.js';
import { allFrom } from '../arguments/secret-arguments.js';
import { integerOf, keyword } from '../arguments/words.js';
import { withBarrier } from '../barriers/pipeline-barrier.js';
import { type Call, type CommandRow, runSubcommand } from '../command.js';
import { fail, wrongArity } from '../command-error.js';
import { replyAfterBroadcast } from '../errors.js';
import { binary, OK, respond } from '../reply.js';
import { HELP_ROW, subcommandError } from '../subcommand-help.js';
import { logEntryReply, userReply } from './acl-replies.js';

const NO_FILE =
  'ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store users in the Redis configuration.';
const NOT_SAVED = 'ERR There was an error trying to save the ACLs. Please check the server logs for more information';
const PASSWORD_BITS = 256n;
const PASSWORD_BITS_MAX = 4096n;
const BITS_REFUSED = `ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to ${PASSWORD_BITS_MAX}`;
const BITS_PER_DIGIT = 4;
const LOG_ENTRIES_SHOWN = 10n;

function textOf(argument: Buffer | undefined): string {
  return argument === undefined ? '' : argument.toString('latin1');
}

function whoAmI({ job, slot }: Call) {
  respond(slot, binary(job.user.name));
}

function users({ server, slot }: Call) {
  const names = server.access.users.all().map(({ name }) => name);
  respond(slot, names.map(binary));
}

function list({ server, slot }: Call) {
  const lines = server.access.users.all().map((user) => `user ${user.name} ${user.describe()}`);
  respond(slot, lines.map(binary));
}

function getUser({ server, args, slot }: Call) {
  const user = server.access.users.find(textOf(args[2]));
  respond(slot, user && userReply(user));
}

function setUser(call: Call) {
  // The rules are applied without yielding, and each key pattern is compared with all earlier ones.
  const { server, connection, args } = call;
  const [name = '', ...rules] = args.slice(2).map(textOf);
  const refusal = server.access.setUser(name, rules, connection);
  if (refusal !== undefined) fail(`ERR ${refusal}`, 'latin1');
  replyAfterBroadcast(call, server.access.replicate([name]));
}

function deleteUsers(call: Call) {
  const { server, connection, args } = call;
  const names = args.slice(2).map(textOf);
  if (names.includes(server.access.users.default.name)) fail("ERR The 'default' user cannot be removed");
  // Also replicate the deletion of unknown users, which other nodes may have. Every node stores the name, so its length
  // is limited.
  const replicated = names.filter(
    (name) => server.access.users.find(name) !== undefined || name.length <= UNKNOWN_NAME_BYTES_MAX,
  );
  const count = server.access.deleteUsers(names, connection);
  replyAfterBroadcast(call, server.access.replicate(replicated), count);
}

function categories({ server, args, slot }: Call) {
  if (args.length > 3) fail(subcommandError(args), 'latin1');
  const { catalogue } = server.access.users;
  if (args[2] === undefined) return respond(slot, [...catalogue.categories]);
  const category = textOf(args[2]).toLowerCase();
  if (!catalogue.categories.has(category)) fail(`ERR Unknown category '${textOf(args[2])}'`, 'latin1');
  const commands = catalogue.all.filter((command) => command.isImplemented && command.categories.has(category));
  const names = commands.map(({ fullName }) => fullName);
  respond(slot, names);
}

function log({ server, args, slot }: Call) {
  if (args.length > 3) fail(subcommandError(args), 'latin1');
  if (keyword(args[2]) === 'RESET') {
    server.access.log.reset();
    return respond(slot, OK);
  }
  const count = Math.max(0, Number(args[2] === undefined ? LOG_ENTRIES_SHOWN : integerOf(args[2])));
  // The log has the machine's time.
  const nowMs = server.clock.nowMs() - server.node.clock.advancedMs;
  const entries = server.access.log.entries.slice(0, count).map((entry) => logEntryReply(entry, nowMs));
  respond(slot, entries);
}

function generatePassword({ args, slot }: Call) {
  if (args.length > 3) fail(subcommandError(args), 'latin1');
  const bits = args[2] === undefined ? PASSWORD_BITS : integerOf(args[2]);
  if (bits <= 0n || bits > PASSWORD_BITS_MAX) fail(BITS_REFUSED);
  const digits = Math.ceil(Number(bits) / BITS_PER_DIGIT);
  respond(slot, randomBytes(digits).toString('hex').slice(0, digits));
}

function load(call: Call) {
  const { server, connection } = call;
  if (server.config.aclfile === '') fail(NO_FILE);
  const outcome = server.access.reload(connection);
  if (typeof outcome === 'string') fail(`ERR ${outcome}`, 'latin1');
  replyAfterBroadcast(call, outcome);
}

function save({ server, slot }: Call) {
  if (server.config.aclfile === '') fail(NO_FILE);
  try {
    server.access.users.save();
  } catch (error) {
    server.log.error({ reason: String(error), path: server.config.aclfile }, 'the ACL file could not be written');
    fail(NOT_SAVED);
  }
  server.access.markPersisted();
  respond(slot, OK);
}

/** Reports whether a user may run a request. Redis commands that Cartwheel lacks count as unknown. */
function dryRun({ server, args, slot }: Call) {
  const user = server.access.users.find(textOf(args[2]));
  if (user === undefined) fail(`ERR User '${textOf(args[2])}' not found`, 'latin1');
  const request = args.slice(3);
  const command = server.commands.resolve(request) ?? fail(`ERR Command '${textOf(args[3])}' not found`, 'latin1');
  if (!command.matchesArity(request.length) || command.row.hasValidForm?.(request) === false)
    fail(wrongArity(command.fullName));
  const denial = denialOf(user, command, request);
  if (denial === undefined) return respond(slot, OK);
  respond(slot, binary(denialReason(user, command, denial, request)));
}

const PER_USER = 'O(N) where N is the number of users';
const PER_RULE = 'O(N) where N is the number of rules';

const subcommands: readonly CommandRow[] = [
  {
    name: 'cat',
    complexity: 'O(N) where N is the number of commands',
    summary: "Names all categories, or one category's commands",
    run: categories,
  },
  {
    name: 'deluser',
    complexity: PER_USER,
    summary: 'Removes users and closes their connections, on all nodes',
    secretArguments: allFrom(2),
    run: withBarrier(deleteUsers),
  },
  { name: 'dryrun', summary: 'Checks whether a user may run a command, without running it', run: dryRun },
  { name: 'genpass', summary: 'Generates a random password', run: generatePassword },
  {
    name: 'getuser',
    complexity: PER_RULE,
    summary: 'Returns the rules of a user',
    secretArguments: allFrom(2),
    run: getUser,
  },
  { name: 'list', complexity: PER_USER, summary: 'Lists the rules of all users', run: list },
  {
    name: 'load',
    complexity: PER_USER,
    summary: 'Reloads the ACL file of this node and applies it to all nodes',
    run: withBarrier(load),
  },
  {
    name: 'log',
    complexity: 'O(N) where N is the number of entries shown',
    summary: 'Lists recent denials on this node',
    run: log,
  },
  {
    name: 'save',
    complexity: PER_USER,
    summary: 'Writes the users to the ACL file of this node',
    run: save,
  },
  {
    name: 'setuser',
    complexity: PER_RULE,
    summary: 'Creates a user or changes its rules, on all nodes',
    secretArguments: allFrom(2),
    run: withBarrier(setUser),
  },
  { name: 'users', complexity: PER_USER, summary: 'Lists the users', run: users },
  { name: 'whoami', summary: 'Returns the user of this connection', run: whoAmI },
  HELP_ROW,
];

export const aclCommands: readonly CommandRow[] = [
  {
    name: 'acl',
    complexity: 'See each subcommand',
    summary: 'Manages users and their permissions',
    subcommands,
    run: runSubcommand,
  },
];
