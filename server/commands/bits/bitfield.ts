/** BITFIELD and BITFIELD_RO: a string as an array of integers of any width. */

import {
  applyBitfield,
  type BitfieldStep,
  bitfieldChange,
  bytesNeeded,
  decodeBitfieldAnswer,
} from '../../../cluster/updates/bitfield.js';
import type { ReplyBuffer } from '../../resp/reply-buffer.js';
import { refusesKey, refusesLength } from '../arguments/key-argument.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { changeString } from '../strings/change-string.js';
import { readString } from '../strings/read-string.js';
import { onlyReads, parseBitfieldArguments } from './bitfield-arguments.js';

const NOTHING = Buffer.alloc(0);

const bitField: Handler = (call) => {
  const { server, slot, args } = call;
  const steps = parseBitfieldArguments(server, args);
  if (typeof steps === 'string') return refuse(server, slot, steps);
  if (steps.every(({ kind }) => kind === 'get')) return readFields(call, steps);
  if (refusesKey(call, args[1]) || refusesLength(call, bytesNeeded(steps))) return;
  changeString(call, bitfieldChange(steps), (answer = NOTHING) => writeResults(slot.out, answer));
};

const bitFieldRo: Handler = (call) => {
  const { server, slot, args } = call;
  const steps = parseBitfieldArguments(server, args);
  if (typeof steps === 'string') return refuse(server, slot, steps);
  if (steps.some(({ kind }) => kind !== 'get')) {
    return refuse(server, slot, 'ERR BITFIELD_RO only supports the GET subcommand');
  }
  readFields(call, steps);
};

function readFields(call: Call, steps: readonly BitfieldStep[]): void {
  const { slot } = call;
  readString(call, (value) => {
    writeResults(slot.out, applyBitfield(value, steps).answer);
    return undefined;
  });
}

function writeResults(out: ReplyBuffer, answer: Buffer): void {
  const results = decodeBitfieldAnswer(answer);
  out.array(results.length);
  for (const result of results) {
    if (result === undefined) out.nullBulk();
    else out.integer(result);
  }
}

/** BITFIELD, BITFIELD_RO. */
export const bitfieldCommands: readonly CommandRow[] = [
  {
    name: 'bitfield',
    takesMany: true,
    keys: {
      first: 1,
      last: 1,
      step: 1,
      flags: ['RW', 'access', 'update', 'variable_flags'],
      flagsFor: (args) => (onlyReads(args) ? ['RO', 'access'] : ['RW', 'access', 'update']),
      notes: 'This command allows both access and modification of the key',
    },
    complexity: 'O(1) for each subcommand specified, and O(N) where N is the length of the value if one writes',
    summary: 'Perform arbitrary bitfield integer operations on strings',
    run: bitField,
  },
  {
    name: 'bitfield_ro',
    takesMany: true,
    complexity: 'O(1) for each subcommand specified',
    summary: 'Perform arbitrary bitfield integer operations on strings. Read-only variant of BITFIELD',
    run: bitFieldRo,
  },
];
