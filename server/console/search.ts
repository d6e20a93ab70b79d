/** Reads indexes and searches them with the `FT` commands, which check the user's access to their prefixes. */
import type { NodeReply } from '../protocol/resp/node-reply.js';
import { excerptOf, fieldsOf, listOf, pairsOf, textOf } from '../types/view/replies.js';
import type { IndexDetails, IndexField, SearchResults } from './api-types.js';
import type { InProcessClient } from './in-process-client.js';
import { RESULT_BYTES_MAX, RESULTS_PER_PAGE } from './limits.js';

export interface SearchPage {
  readonly index: Buffer;
  readonly query: Buffer;
  /** The fields to return. Whole documents can be large. */
  readonly fields: readonly Buffer[];
  /** Empty for the order of relevance. */
  readonly sortBy: Buffer;
  readonly isDescending: boolean;
  readonly offset: number;
}

export async function indexNames(client: InProcessClient): Promise<string[]> {
  return listOf(await client.call('FT._LIST')).map(textOf);
}

export async function indexDetails(client: InProcessClient, index: Buffer): Promise<IndexDetails> {
  const info = fieldsOf(await client.call('FT.INFO', index));
  const definition = fieldsOf(info.index_definition);
  const errors = fieldsOf(info['Index Errors']);
  return {
    on: textOf(definition.key_type),
    prefixes: listOf(definition.prefixes).map(textOf),
    fields: listOf(info.attributes).map(fieldOf),
    documents: Number(info.num_docs),
    failures: Number(info.hash_indexing_failures),
    lastFailure:
      textOf(errors['last indexing error']) === 'N/A'
        ? null
        : { key: textOf(errors['last indexing error key']), reason: excerptOf(errors['last indexing error']) },
  };
}

/** Three pairs are followed by options, of which only some have a value. */
function fieldOf(attribute: NodeReply): IndexField {
  const [, identifier = '', , name = '', , type = '', ...options] = listOf(attribute).map(textOf);
  return { identifier, name, type, options: options.map((word) => word || '""').join(' ') };
}

export async function searchResults(client: InProcessClient, page: SearchPage): Promise<SearchResults> {
  const { index, query, fields, sortBy, isDescending, offset } = page;
  const reply = await client.call(
    ...['FT.SEARCH', index, query, 'DIALECT', '2', 'LIMIT', String(offset), String(RESULTS_PER_PAGE)],
    ...(sortBy.length === 0 ? [] : ['SORTBY', sortBy, isDescending ? 'DESC' : 'ASC']),
    ...['RETURN', String(fields.length), ...fields],
  );
  const [total, ...hits] = listOf(reply);
  const documents = fields.length === 0 ? hits.map((key) => [key, null]) : pairsOf(hits);
  const rows = documents.map(([key, content]) => {
    const values = new Map(pairsOf(content).map(([name, value]) => [textOf(name), excerptOf(value, RESULT_BYTES_MAX)]));
    return { key: textOf(key), values: fields.map((name) => values.get(textOf(name)) ?? null) };
  });
  return { total: Number(total), rows };
}
