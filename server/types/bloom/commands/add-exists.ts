/** HOT PATH. The commands that create a filter, add items and look them up. */
import type { Work } from '../../../../cluster/collections/key-command.js';
import type { CommandRow } from '../../../commands/command.js';
import { CommandError, caught } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import { onParsed } from '../../../commands/parsed-row.js';
import type { KeyCall } from '../../../datatypes/key-type.js';
import type { Paged } from '../../../datatypes/paged.js';
import type { ReplyBuffer } from '../../../protocol/resp/reply-buffer.js';
import { BLOOM, Filter } from '../filter.js';
import { ItemHash } from '../item-hash.js';
import { DEFAULT_RESERVATION } from '../layer.js';
import { PAGES_PER_STEP } from '../limits.js';
import { described, NOT_FOUND } from './bloom-row.js';
import { type Insertion, parseInsert, parseReserve } from './reservation-arguments.js';

const ONE_ITEM = 'O(H*L) for H hash functions and L layers';
const MANY_ITEMS = 'O(M*H*L) for M items, H hash functions and L layers';
const WITH_DEFAULTS: Insertion = { reservation: DEFAULT_RESERVATION, itemsAt: 2 };

type Answer = boolean | string;

/** Returns an answer for each item, up to the first error, or else an error for the whole command. */
function* answersFor(
  filter: Filter,
  items: readonly Buffer[],
  answer: (item: ItemHash) => Answer,
): Work<Answer[] | string> {
  const answers: Answer[] = [];
  let checkedLayers = 0;
  for (const item of items) {
    if (filter.layers.length > checkedLayers) {
      const refusal = filter.refusalOf(items.length);
      if (refusal !== undefined) return refusal;
      checkedLayers = filter.layers.length;
    }
    const given = answer(new ItemHash(item));
    answers.push(given);
    if (typeof given === 'string') break;
    if (filter.accesses < PAGES_PER_STEP) continue;
    filter.accesses = 0;
    yield;
  }
  return answers;
}

function writeAnswers(out: ReplyBuffer, answers: readonly Answer[], isList: boolean): undefined {
  if (isList) out.array(answers.length);
  for (const answer of answers) {
    if (typeof answer === 'string') out.error(answer);
    else out.boolean(answer);
  }
}

function* insert(
  elements: Paged,
  { reservation, itemsAt }: Insertion,
  { args, out }: KeyCall,
  isList = true,
): Work<string | undefined> {
  const filter = Filter.open(elements) ?? (reservation ? Filter.create(elements, reservation) : NOT_FOUND);
  if (typeof filter === 'string') return filter;
  const answers = yield* answersFor(filter, args.slice(itemsAt), (item) => filter.add(item));
  if (typeof answers === 'string') return answers;
  if (!isList && typeof answers[0] === 'string') return answers[0];
  yield* filter.save();
  return writeAnswers(out, answers, isList);
}

function addRow(name: string, isList: boolean, summary: string): CommandRow {
  return onKey(BLOOM, {
    ...described({
      name,
      summary,
      ...formOf(isList),
      isWrite: true,
      isFast: false,
      isBounded: true,
      onlyAdds: () => true,
    }),
    run: (elements, call) => insert(elements, WITH_DEFAULTS, call, isList),
  });
}

function existsRow(name: string, isList: boolean, summary: string): CommandRow {
  const writeAbsent = (args: readonly Buffer[], out: ReplyBuffer): undefined =>
    writeAnswers(out, Array(args.length - 2).fill(false), isList);
  return onKey(BLOOM, {
    ...described({ name, summary, ...formOf(isList), isWrite: false, isFast: true, wrongType: writeAbsent }),
    *run(elements, { args, out }) {
      const filter = Filter.open(elements);
      if (filter === undefined) return writeAbsent(args, out);
      const answers = yield* answersFor(filter, args.slice(2), (item) => filter.has(item));
      return typeof answers === 'string' ? answers : writeAnswers(out, answers, isList);
    },
  });
}

function formOf(isList: boolean): { arity: number; complexity: string; syntax: string } {
  return isList
    ? { arity: -3, complexity: MANY_ITEMS, syntax: 'item:string*' }
    : { arity: 3, complexity: ONE_ITEM, syntax: 'item:string' };
}

function mayCreate(args: readonly Buffer[]): boolean {
  const insertion = caught(() => parseInsert(args));
  return !(insertion instanceof CommandError) && insertion.reservation !== undefined;
}

export const itemCommands: readonly CommandRow[] = [
  onParsed(BLOOM, {
    ...described({
      name: 'bf.reserve',
      summary: 'Create a Bloom filter with an error rate and an initial capacity',
      arity: -4,
      complexity: 'O(1)',
      syntax: 'error_rate:double capacity:integer expansion:integer=EXPANSION? nonscaling:pure-token=NONSCALING?',
      isWrite: true,
      isFast: true,
    }),
    parse: parseReserve,
    *run(elements, reservation, { out }) {
      const filter = Filter.open(elements) ? 'ERR item exists' : Filter.create(elements, reservation);
      if (typeof filter === 'string') return filter;
      yield* filter.save();
      return void out.ok();
    },
  }),
  addRow('bf.add', false, 'Add an item to a Bloom filter. Returns whether it is new'),
  addRow('bf.madd', true, 'Add items to a Bloom filter. Returns for each whether it is new'),
  onParsed(BLOOM, {
    ...described({
      name: 'bf.insert',
      summary: 'Add items to a Bloom filter, with options for creating it',
      arity: -4,
      complexity: MANY_ITEMS,
      syntax:
        'capacity:integer=CAPACITY? error:double=ERROR? expansion:integer=EXPANSION? nocreate:pure-token=NOCREATE? nonscaling:pure-token=NONSCALING? items:pure-token=ITEMS item:string*',
      isWrite: true,
      isFast: false,
      isBounded: true,
      onlyAdds: mayCreate,
    }),
    parse: parseInsert,
    run: insert,
  }),
  existsRow('bf.exists', false, 'Check whether an item may have been added to a Bloom filter'),
  existsRow('bf.mexists', true, 'Check for each item whether it may have been added to a Bloom filter'),
];
