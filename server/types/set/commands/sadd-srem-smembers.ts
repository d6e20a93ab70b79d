/** `SADD`, `SREM`, `SMEMBERS`, `SISMEMBER`, `SMISMEMBER`, `SCARD` and `SSCAN`. */

import type { CommandRow } from '../../../commands/command.js';
import { elementScan, isPacked } from '../../../commands/element-scan.js';
import { onKey } from '../../../commands/on-key.js';
import { LOOKED_UP, NAMED } from '../../../datatypes/needed-elements.js';
import { eachOf } from '../../../datatypes/work.js';
import { type MemberSet, SET } from '../member-set.js';

/** The default `set-max-listpack-entries` of Redis. */
const PACKED_MEMBERS_MAX = 128;

export const memberCommands: readonly CommandRow[] = [
  onKey(SET, {
    name: 'sadd',
    needs: NAMED,
    onlyAdds: () => true,
    complexity: 'O(M) for M added elements',
    summary: 'Add members to a set. Returns how many of them are new',
    *run(set, { args, out }) {
      let added = 0;
      yield* eachOf(args.slice(2), (member) => {
        if (set.add(member.toString('latin1'))) added++;
      });
      out.integer(added);
      return undefined;
    },
  }),
  onKey(SET, {
    name: 'srem',
    needs: NAMED,
    complexity: 'O(M) for M named members',
    summary: 'Remove members from a set. Returns the number removed',
    *run(set, { args, out }) {
      let removed = 0;
      yield* eachOf(args.slice(2), (member) => {
        if (set.delete(member.toString('latin1'))) removed++;
      });
      out.integer(removed);
      return undefined;
    },
  }),
  onKey(SET, {
    name: 'smembers',
    complexity: 'O(N) to load and return all N members',
    summary: 'Get all members of a set',
    *run(set, { out }) {
      out.set(set.size);
      yield* eachOf(set.names(), (name) => out.bulk(Buffer.from(name, 'latin1')));
      return undefined;
    },
  }),
  onKey(SET, {
    name: 'sismember',
    needs: LOOKED_UP,
    summary: 'Check whether a set has a member',
    run(set, { args, out }) {
      out.integer(set.has(args[2].toString('latin1')) ? 1 : 0);
      return undefined;
    },
  }),
  onKey(SET, {
    name: 'smismember',
    needs: LOOKED_UP,
    complexity: 'O(M) for M named members',
    summary: 'Check whether a set has each of several members',
    run(set, { args, out }) {
      out.array(args.length - 2);
      for (const member of args.slice(2)) out.integer(set.has(member.toString('latin1')) ? 1 : 0);
      return undefined;
    },
  }),
  onKey(SET, {
    name: 'scard',
    needs: NAMED,
    summary: 'Count the members of a set',
    run(set, { out }) {
      out.integer(set.size);
      return undefined;
    },
  }),
  onKey(SET, {
    name: 'sscan',
    complexity: 'O(C) per call with COUNT C; a small collection is read whole',
    summary: 'Iterate over the members of a set. A scan can continue at any node',
    ...elementScan<MemberSet>(
      (set) => isPacked(set, PACKED_MEMBERS_MAX) || set.isOrdered,
      () => [],
    ),
  }),
];
