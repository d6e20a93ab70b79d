/** `LCS`: the longest common subsequence of two strings. */

import { checkKey } from '../arguments/key-argument.js';
import { integerOf, keyword } from '../arguments/words.js';
import type { CommandRow, Handler } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { Gather } from '../gather.js';
import type { Reply } from '../reply.js';
import { visibleString } from '../visible-sibling.js';
import { commonLength, commonRuns } from './common-subsequence.js';

/**
 * The cell size of Redis's LCS table, which has one cell per pair of input bytes. The table's size limits the input
 * lengths.
 */
const REDIS_CELL_BYTES = 4;
const FIRST_OPTION = 3;
const NOTHING = Buffer.alloc(0);
const NOT_STRINGS = 'ERR The specified keys must contain string values';

interface LcsOptions {
  readonly output: 'string' | 'length' | 'pieces';
  readonly minMatchLen: bigint;
  readonly withLengths: boolean;
}

/** The options after the two keys. */
function parseOptions(args: readonly Buffer[]): LcsOptions {
  const flags = new Set<string>();
  let minMatchLen = 0n;
  for (let i = FIRST_OPTION; i < args.length; i++) {
    const word = keyword(args[i]);
    if (word === 'MINMATCHLEN' && i + 1 < args.length) {
      minMatchLen = integerOf(args[++i]);
    } else if (word === 'IDX' || word === 'LEN' || word === 'WITHMATCHLEN') {
      flags.add(word);
    } else {
      fail(SYNTAX_ERROR);
    }
  }
  if (flags.has('IDX') && flags.has('LEN')) {
    fail('ERR If you want both the length and indexes, please just use IDX.');
  }
  const output = flags.has('IDX') ? 'pieces' : flags.has('LEN') ? 'length' : 'string';
  return { output, minMatchLen, withLengths: flags.has('WITHMATCHLEN') };
}

const lcs: Handler = (call) => {
  const { server, job, args } = call;
  checkKey(call, args[1]);
  checkKey(call, args[2]);
  let areStrings = true;
  const gather = new Gather<Buffer>(call, 2, ([a = NOTHING, b = NOTHING]) => {
    // Redis checks key types before it validates the options.
    if (!areStrings) fail(NOT_STRINGS);
    const options = parseOptions(args);
    if ((a.length + 1) * (b.length + 1) * REDIS_CELL_BYTES > server.config.protoMaxBulkLen) {
      fail('ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len');
    }
    return commonReply(a, b, options);
  });
  for (const index of [0, 1]) {
    const address = job.addressOf(args[1 + index]);
    job.keys.get(address, undefined, (_state, failure, object) => {
      const shown = visibleString(server, address, object, job.nowMs());
      server.statistics.countLookup(shown !== undefined);
      areStrings &&= typeof shown !== 'string';
      const value = typeof shown === 'string' ? undefined : shown;
      // Copy the value: the buffer is valid only in this tick, and the other key may arrive later.
      gather.arrived(index, failure, value && Buffer.from(value));
    });
  }
};

function commonReply(a: Buffer, b: Buffer, { output, minMatchLen, withLengths }: LcsOptions): Reply {
  if (output === 'length') return commonLength(a, b);
  const pieces = commonRuns(a, b);
  if (output === 'string') {
    return Buffer.concat(pieces.map(({ aStart, length }) => a.subarray(aStart, aStart + length)).reverse());
  }
  const shown = pieces.filter(({ length }) => BigInt(length) >= minMatchLen);
  const matches = shown.map(({ aStart, bStart, length }) => {
    const ranges = [aStart, bStart].map((start) => [start, start + length - 1]);
    return withLengths ? [...ranges, length] : ranges;
  });
  return { matches, len: pieces.reduce((sum, { length }) => sum + length, 0) };
}

export const lcsCommands: readonly CommandRow[] = [
  {
    name: 'lcs',
    complexity: 'O(A*B) for strings of A and B bytes',
    summary: 'Compare two strings, and return their longest common subsequence',
    run: lcs,
  },
];
