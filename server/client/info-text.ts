/** The fields of an `INFO` reply, keyed by name. */
export type InfoFields = ReadonlyMap<string, string>;

/** Parses `name:value` lines, ignoring section headers and empty lines. */
export function readInfo(text: string): InfoFields {
  const fields = new Map<string, string>();
  for (const line of text.split('\r\n')) {
    const colon = line.indexOf(':');
    if (colon > 0 && !line.startsWith('#')) fields.set(line.slice(0, colon), line.slice(colon + 1));
  }
  return fields;
}

/** Reads `a=1,b=2` from one field. A value contains no comma, but may contain `=`. */
export function readPairs(text: string): ReadonlyMap<string, string> {
  return new Map(
    text.split(',').map((pair) => {
      const equals = pair.indexOf('=');
      return [pair.slice(0, equals), pair.slice(equals + 1)];
    }),
  );
}

/** Returns undefined if the text is missing, empty or not a number. */
export function numberOf(text: string | undefined): number | undefined {
  if (text === undefined || text === '') return undefined;
  const value = Number(text);
  return Number.isNaN(value) ? undefined : value;
}
