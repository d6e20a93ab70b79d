/** A RESP2 or RESP3 reply as nested arrays of strings. Arrays, maps and sets are not distinguished. */
export type ReplyTree = string | readonly ReplyTree[];

/**
 * Parses the first reply in `bytes`. Bulk strings yield their contents; other scalars keep their type prefix (`:5`,
 * `_`).
 */
export function treeOf(bytes: string): ReplyTree {
  return readAt(bytes, 0).tree;
}

/** Splits `bytes` into individual raw replies. */
export function repliesIn(bytes: string): string[] {
  const replies: string[] = [];
  let at = 0;
  while (at < bytes.length) {
    const { end } = readAt(bytes, at);
    replies.push(bytes.slice(at, end));
    at = end;
  }
  return replies;
}

function readAt(bytes: string, from: number): { tree: ReplyTree; end: number } {
  const lineEnd = bytes.indexOf('\r\n', from);
  if (lineEnd < 0) throw new Error(`incomplete reply: ${bytes}`);
  const type = bytes[from] ?? '';
  const line = bytes.slice(from + 1, lineEnd);
  const size = Number(line);
  const start = lineEnd + 2;
  if (!'$=*%~>'.includes(type) || size < 0) return { tree: type + line, end: start };
  if (type === '$' || type === '=') return { tree: bytes.slice(start, start + size), end: start + size + 2 };
  const items: ReplyTree[] = [];
  let end = start;
  for (let left = type === '%' ? size * 2 : size; left > 0; left--) {
    const item = readAt(bytes, end);
    items.push(item.tree);
    end = item.end;
  }
  return { tree: items, end };
}

/** Looks up each of `names` in a flat list of name-value pairs. A missing name yields ''. */
export function valuesOf(tree: ReplyTree | undefined, names: readonly string[]): ReplyTree[] {
  if (tree === undefined || typeof tree === 'string') return names.map(() => '');
  return names.map((name) => {
    const at = tree.findIndex((item, index) => index % 2 === 0 && item === name);
    return at < 0 ? '' : (tree[at + 1] ?? '');
  });
}
