/** The arguments of `BF.RESERVE` and `BF.INSERT`, with RedisBloom's errors. The functions throw a `CommandError`. */
import { integerOf, keyword } from '../../../commands/arguments/words.js';
import { fail, wrongArity } from '../../../commands/command-error.js';
import { parseDouble } from '../../../datatypes/parse-double.js';
import { DEFAULT_RESERVATION, type Reservation } from '../layer.js';
import { EXPANSION_MAX, FIRST_CAPACITY_MAX } from '../limits.js';

const RESERVE_WORDS_MAX = 7;

function errorRateOf(word: Buffer, invalid: string, outOfRange = invalid): number {
  const rate = parseDouble(word) ?? fail(invalid);
  return rate > 0 && rate < 1 ? rate : fail(outOfRange);
}

function numberOf(word: Buffer, min: number, max: number, invalid: string, outOfRange = invalid): number {
  const number = Number(integerOf(word, invalid));
  return number >= min && number <= max ? number : fail(outOfRange);
}

/** As in RedisBloom, unknown words are ignored. */
export function parseReserve(args: readonly Buffer[]): Reservation {
  if (args.length > RESERVE_WORDS_MAX) fail(wrongArity('bf.reserve'));
  const errorRate = errorRateOf(
    args[2],
    'ERR bad error rate',
    'ERR error rate must be in the range (0.000000, 1.000000)',
  );
  const capacity = numberOf(
    args[3],
    1,
    FIRST_CAPACITY_MAX,
    'ERR bad capacity',
    `ERR capacity must be in the range [1, ${FIRST_CAPACITY_MAX}]`,
  );
  const options = args.slice(4);
  const words = options.map(keyword);
  const at = words.indexOf('EXPANSION');
  const isFixed = words.includes('NONSCALING');
  if (at < 0) return { ...DEFAULT_RESERVATION, errorRate, capacity, isScaling: !isFixed };
  const given = options.at(at + 1) ?? fail('ERR no expansion');
  const expansion = numberOf(
    given,
    0,
    EXPANSION_MAX,
    'ERR bad expansion',
    `ERR expansion must be in the range [0, ${EXPANSION_MAX}]`,
  );
  if (isFixed && expansion > 0) fail('Nonscaling filters cannot expand');
  return { errorRate, capacity, expansion, isScaling: expansion > 0 };
}

export interface Insertion {
  /** Undefined if a missing filter must not be created. */
  readonly reservation: Reservation | undefined;
  /** The index of the first item among the arguments. */
  readonly itemsAt: number;
}

/** RedisBloom recognises the options by their first letters. */
export function parseInsert(args: readonly Buffer[]): Insertion {
  let { capacity, errorRate, expansion, isScaling } = DEFAULT_RESERVATION;
  let creates = true;
  let at = 2;
  const next = (): Buffer => args.at(at++) ?? fail(wrongArity('bf.insert'));
  for (let word = keyword(next()); word[0] !== 'I'; word = keyword(next())) {
    if (word.startsWith('ER')) errorRate = errorRateOf(next(), 'Bad error rate');
    else if (word[0] === 'E') expansion = numberOf(next(), 0, EXPANSION_MAX, 'Bad expansion');
    else if (word[0] === 'C') capacity = numberOf(next(), 1, FIRST_CAPACITY_MAX, 'Bad capacity');
    else if (word[0] !== 'N') fail('Unknown argument received');
    else if (word[2] === 'C') creates = false;
    else isScaling = false;
  }
  if (at === args.length) fail(wrongArity('bf.insert'));
  isScaling &&= expansion > 0;
  return { reservation: creates ? { capacity, errorRate, expansion, isScaling } : undefined, itemsAt: at };
}
