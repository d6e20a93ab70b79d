import { distance } from 'fastest-levenshtein';

/**
 * Returns the closest known word, for "did you mean" hints. Allows two edits or a third of the word's length, whichever
 * is more.
 */
export function nearestWord(word: string, known: Iterable<string>): string | undefined {
  let best: string | undefined;
  let leastEdits = Math.max(2, Math.floor(word.length / 3)) + 1;
  for (const candidate of known) {
    const edits = distance(word, candidate);
    if (edits < leastEdits) {
      best = candidate;
      leastEdits = edits;
    }
  }
  return best;
}
