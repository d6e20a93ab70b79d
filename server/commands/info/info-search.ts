/** `INFO search`: this node's part of the indexes, and the searches that it has coordinated. */
import type { InfoSection } from './info-section.js';

export const searchSection: InfoSection = {
  name: 'search',
  isDefault: true,
  isRelevant: ({ search }) => search.registry.list().length > 0,
  fields({ search: { registry, indexes, coordinator } }) {
    const local = indexes.statistics();
    const { counters } = coordinator;
    return [
      // RediSearch has these three names.
      ['search_number_of_indexes', registry.list().length],
      ['search_used_memory_indexes', local.bytes],
      ['search_indexing', local.building],
      ['search_maxmemory', local.bytesMax],
      ['search_indexes_over_limit', local.overLimit.length],
      ['search_documents', local.documents],
      ['search_documents_failed', local.failures],
      ['search_backlog_keys', local.backlog],
      ['search_shards_building', local.shardsBuilding],
      ['search_queries', counters.searches],
      ['search_queries_failed', counters.failures],
      ['search_differing_keys', counters.differingKeys],
    ];
  },
};
