/** Generated sections of a Markdown page. */

/** Puts `content` between the markers of `name`. Throws as `splitAtSection` does. */
export function replaceSection(text: string, name: string, content: string): string {
  const { head, tail } = splitAtSection(text, name);
  return `${head}\n\n${content.trim()}\n\n${tail}`;
}

/**
 * Finds the content between `<!-- NAME:begin -->` and `<!-- NAME:end -->`. Throws unless each marker appears exactly
 * once, in that order.
 */
export function splitAtSection(text: string, name: string): { head: string; content: string; tail: string } {
  const [begin, end] = [`<!-- ${name}:begin -->`, `<!-- ${name}:end -->`];
  const [before, rest, ...moreBegins] = text.split(begin);
  const [content, after, ...moreEnds] = (rest ?? '').split(end);
  if (after === undefined || moreBegins.length + moreEnds.length > 0) {
    throw new Error(`expected '${begin}' and then '${end}', each once`);
  }
  return { head: before + begin, content, tail: end + after };
}
