/** BITFIELD and BITFIELD_RO: a string as an array of integers of any width. */

import {
  applyBitfield,
  type BitfieldStep,
  bitfieldUpdate,
  bytesNeeded,
  decodeBitfieldResults,
} from '../../../cluster/updates/bitfield.js';
import { checkKey, checkLength } from '../arguments/key-argument.js';
import type { Call, CommandRow, Handler } from '../command.js';
import { fail } from '../command-error.js';
import { readPartOfString, updateKey } from '../single-key.js';
import { onlyReads, parseBitfieldArguments } from './bitfield-arguments.js';

const EMPTY = Buffer.alloc(0);

const bitField: Handler = (call) => {
  const { server, args } = call;
  const steps = parseBitfieldArguments(server, args);
  if (steps.every(({ kind }) => kind === 'get')) return readFields(call, steps);
  checkKey(call, args[1]);
  checkLength(call, bytesNeeded(steps));
  updateKey(call, bitfieldUpdate(steps), (_applied, answer = EMPTY) => decodeBitfieldResults(answer));
};

const bitFieldRo: Handler = (call) => {
  const { server, args } = call;
  const steps = parseBitfieldArguments(server, args);
  if (steps.some(({ kind }) => kind !== 'get')) fail('ERR BITFIELD_RO only supports the GET subcommand');
  readFields(call, steps);
};

function readFields(call: Call, steps: readonly BitfieldStep[]): void {
  readPartOfString(call, (value) => decodeBitfieldResults(applyBitfield(value, steps).response));
}

export const bitfieldCommands: readonly CommandRow[] = [
  {
    name: 'bitfield',
    keys: {
      first: 1,
      last: 1,
      step: 1,
      flags: ['RW', 'access', 'update', 'variable_flags'],
      flagsFor: (args) => (onlyReads(args) ? ['RO', 'access'] : ['RW', 'access', 'update']),
      notes: 'This command allows both access and modification of the key',
    },
    complexity: 'O(F) for F fields, plus O(B) to rewrite a value of B bytes',
    summary: 'Read, set and increment integers at bit offsets of a string',
    run: bitField,
  },
  {
    name: 'bitfield_ro',
    complexity: 'O(F) for F fields, once the value is loaded',
    summary: 'Perform arbitrary bitfield integer operations on strings. Read-only variant of BITFIELD',
    run: bitFieldRo,
  },
];
