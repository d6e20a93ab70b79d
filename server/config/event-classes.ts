/** `notify-keyspace-events`: the letters of Redis, which stand for classes of events and for the channels to which these go. */
import type { OptionType } from './option-types.js';

/** As Redis 7.0 names them in its error. Later ones have `a` too, for arrays. */
const ALL_OF_REDIS = 'Ag$lshzxeKEtmdn';
const ALL_LETTERS = `${ALL_OF_REDIS}a`;
/** `A` stands for these, of which there are none of modules (`d`). */
const ALL_CLASSES = 'g$lshzxetda';
/** In the order in which Redis shows them. */
export const EVENT_LETTERS = `${ALL_CLASSES}nKEm`;

/** Values have all letters but `A`. */
export const eventClasses: OptionType<string> = {
  bounds: `none, or letters of ${ALL_LETTERS}`,
  parse(text) {
    if ([...text].some((letter) => !ALL_LETTERS.includes(letter))) {
      return {
        ok: false,
        reason: `Invalid event class character. Use '${ALL_OF_REDIS}'.`,
        saysBounds: false,
      };
    }
    const letters = text.replace('A', ALL_CLASSES);
    return { ok: true, value: [...EVENT_LETTERS].filter((letter) => letters.includes(letter)).join('') };
  },
  print: (letters) => letters.replace(ALL_CLASSES, 'A'),
};
