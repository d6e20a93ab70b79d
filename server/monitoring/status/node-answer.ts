/** What a node is asked, and its replies. */
import { type InfoFields, readInfo } from '../../client/info-text.js';

/** What one node replied. */
export interface NodeAnswer {
  readonly info: InfoFields;
  /** The reply to `DYNAMO TRANSFERS`; an older node does not know it. */
  readonly transfers: unknown;
  /** The rules of each user. Undefined: the node has users of its own, or does not tell them to this one. */
  readonly users: ReadonlyMap<string, string> | undefined;
}

/** The sections of `INFO` that every node is asked for. */
export const SECTIONS = ['server', 'membership', 'dynamo', 'healing', 'latency', 'keyspace', 'persistence', 'tls'];

/** The commands whose replies make an answer; `sections` of INFO beside those that every node is asked for. */
export function questions(...sections: readonly string[]): readonly (readonly string[])[] {
  return [
    ['INFO', ...SECTIONS, ...sections],
    ['DYNAMO', 'TRANSFERS'],
    ['CLUSTER', 'INFO'],
    ['ACL', 'LIST'],
    ['CONFIG', 'GET', 'cluster-users'],
  ];
}

/** The answer in the replies to `questions`, or the reason why this is no node of a cluster. */
export function answerOf([info, transfers, cluster, users, option]: readonly unknown[]): NodeAnswer | string {
  if (typeof info !== 'string') return info instanceof Error ? info.message : 'it does not answer INFO';
  const fields = readInfo(`${info}\r\n${typeof cluster === 'string' ? cluster : ''}`);
  if (!fields.has('node_id')) return 'it is no cartwheel node';
  const hasOwn = Array.isArray(option) && option[1] === 'no';
  return { info: fields, transfers, users: hasOwn ? undefined : usersIn(users) };
}

/** Each line is `user NAME RULES`. */
function usersIn(lines: unknown): ReadonlyMap<string, string> | undefined {
  if (!Array.isArray(lines)) return undefined;
  return new Map(
    lines
      .map((line) => /^user (\S+) (.*)$/s.exec(String(line))?.slice(1) ?? [])
      .map(([name = '', rules = '']) => [name, rules]),
  );
}
