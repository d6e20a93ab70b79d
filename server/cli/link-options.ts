import {
  CONNECTION_OPTIONS,
  CONNECTION_USAGE,
  type Environment,
  type NodeAddress,
  parseCommandLine,
  readNodeAddress,
} from '../client/connection-options.js';

export const LINK_USAGE = `Usage: cartwheel link add HOST:PORT [--merge]    link this site, the new one, to the site with that link port
       cartwheel link status [--json]            show the state and lag of the links, and the homes
       cartwheel link home PREFIX SITE [--force] let only that site write the keys with this prefix
       cartwheel link home PREFIX --clear        remove the home of this prefix
       cartwheel link remove SITE [--lost]       stop replicating with that site, once its writes have arrived
  --merge    links although both sites have data, and merges it
  --force    does not wait for the other sites; a job can then be popped twice, or a lock granted twice
  --lost     does not wait for the site; the writes that it has not sent are missing
"This site" is the cluster of the node that these options select:
${CONNECTION_USAGE}Exit code: 0 on success, 1 on failure. For status, 2 if a link is not live or there is a warning.
See server/docs/sites.md.\n`;

const FLAGS = ['merge', 'json', 'force', 'clear', 'lost'] as const;
const FLAG = { type: 'boolean', default: false } as const;
const OPTIONS = { ...CONNECTION_OPTIONS, merge: FLAG, json: FLAG, force: FLAG, clear: FLAG, lost: FLAG } as const;
const FORMS = [
  { action: 'add', operands: ['HOST:PORT'], flags: ['merge'] },
  { action: 'status', operands: [], flags: ['json'] },
  { action: 'home', operands: ['PREFIX', 'SITE'], flags: ['force', 'clear'] },
  { action: 'remove', operands: ['SITE'], flags: ['lost'] },
] as const;

export interface LinkOptions {
  readonly node: NodeAddress;
  readonly action: (typeof FORMS)[number]['action'];
  readonly operands: readonly string[];
  readonly flags: Readonly<Record<(typeof FLAGS)[number], boolean>>;
}

/** Returns an error message for invalid arguments, or '' for `--help`. */
export function readLinkOptions(argv: readonly string[], environment: Environment): LinkOptions | string {
  const parsed = parseCommandLine(argv, OPTIONS, 3);
  if (typeof parsed === 'string') return parsed;
  const { values, positionals } = parsed;
  const [word, ...operands] = positionals;
  const form = FORMS.find(({ action }) => action === word);
  if (form === undefined) return 'expected add, status, home or remove';
  const stray = FLAGS.find((flag) => values[flag] && !form.flags.some((allowed) => allowed === flag));
  if (stray !== undefined) return `--${stray} does not apply to ${word}`;
  const expected = values.clear ? ['PREFIX'] : form.operands;
  if (operands.length !== expected.length) return `${word} takes ${expected.join(' and ') || 'only options'}`;
  const node = readNodeAddress(values, environment);
  return typeof node === 'string' ? node : { node, action: form.action, operands, flags: values };
}
