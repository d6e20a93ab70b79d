/** Builds the replies of `ACL GETUSER` and `ACL LOG` in the format of Redis. */
import type { LogEntry } from '../../acl/access-log.js';
import type { Selector } from '../../acl/selector.js';
import type { User } from '../../acl/user.js';
import { binary, double, type Fields, type Reply, setOf } from '../reply.js';

const MS_PER_S = 1000;

export function userReply(user: User): Reply {
  return {
    flags: setOf(user.flags()),
    passwords: user.passwords,
    ...rulesOf(user.root),
    selectors: user.selectors.map(rulesOf),
  };
}

function rulesOf(selector: Selector): Fields {
  return {
    commands: binary(selector.commandRules()),
    keys: binary(selector.keyRules()),
    channels: binary(selector.channelRules()),
  };
}

export function logEntryReply(entry: LogEntry, nowMs: number): Reply {
  return {
    count: entry.count,
    reason: entry.reason,
    context: entry.context,
    object: binary(entry.object),
    username: binary(entry.user),
    'age-seconds': double(Math.max(0, Math.trunc(nowMs - entry.lastMs)) / MS_PER_S),
    'client-info': entry.client,
    'entry-id': entry.id,
    'timestamp-created': Math.trunc(entry.firstMs),
    'timestamp-last-updated': Math.trunc(entry.lastMs),
  };
}
