/**
 * Small applications of the libraries that need search. Each step uses another connection than the one before, without
 * a pause, so every search must see the writes that were acknowledged through other nodes.
 */
import { Embeddings } from '@langchain/core/embeddings';
import { Annotation, Command, END, interrupt, START, StateGraph } from '@langchain/langgraph';
import type { BaseStore } from '@langchain/langgraph-checkpoint';
import { RedisSaver } from '@langchain/langgraph-checkpoint-redis';
import { RedisStore } from '@langchain/langgraph-checkpoint-redis/store';
import { FluentRedisVectorStore, Geo, Num, RedisVectorStore, Tag, Text } from '@langchain/redis';
import type { ExecutionContext } from 'ava';
import { Client, EntityId, Schema, SearchError } from 'redis-om';

// Tracing would send every run to LangSmith.
for (const name of Object.keys(process.env)) if (/^LANG(SMITH|CHAIN)_/.test(name)) delete process.env[name];

export interface SearchApplication {
  readonly name: string;
  /** The keys that its ACL user needs. */
  readonly keyPatterns: readonly string[];
  /** Takes three URLs. */
  run(t: ExecutionContext, urls: readonly string[]): Promise<void>;
}

const TOPICS = ['tea', 'coffee', 'bike', 'train'];

/** Counts the words of each topic. */
class TopicEmbeddings extends Embeddings {
  constructor() {
    super({});
  }

  async embedQuery(text: string): Promise<number[]> {
    return TOPICS.map((topic) => text.split(topic).length - 0.9);
  }

  embedDocuments(texts: string[]): Promise<number[][]> {
    return Promise.all(texts.map((text) => this.embedQuery(text)));
  }
}

async function connect(t: ExecutionContext, url: string): Promise<Client> {
  const client = await new Client().open(url);
  t.teardown(() => client.close());
  return client;
}

const SHOPS = Array.from({ length: 25 }, (_, at) => ({
  name: `Shop no. ${at}`,
  about: at % 5 === 0 ? 'Repairing old bikes' : 'Selling green tea',
  rating: at % 3,
  isOpen: at % 2 === 0,
  opened: new Date(Date.UTC(2000 + at, 0)),
  location: { longitude: 13, latitude: 52 + at / 10 },
  payments: at < 3 ? ['cash', 'credit card'] : ['cash'],
}));

async function runDirectory(t: ExecutionContext, urls: readonly string[], dataStructure: 'HASH' | 'JSON') {
  const fields = {
    name: { type: 'string' },
    about: { type: 'text' },
    rating: { type: 'number', sortable: true },
    isOpen: { type: 'boolean' },
    opened: { type: 'date', sortable: true },
    location: { type: 'point' },
    payments: { type: 'string[]' },
  } as const;
  const clients = await Promise.all(urls.map((url) => connect(t, url)));
  const repositories = clients.map((client) => client.fetchRepository(new Schema('shop', fields, { dataStructure })));
  let calls = 0;
  const shops = () => repositories[calls++ % repositories.length];
  const where = (field: keyof typeof fields) => shops().search().where(field);
  const found = async (search: { allIds(): Promise<string[]> }) => (await search.allIds()).map(Number);

  for (const [id, shop] of SHOPS.entries()) {
    if (id === 10) await shops().createIndex();
    await shops().save(String(id), shop);
  }
  t.is(await shops().search().count(), 25);
  t.like(await where('name').equals('shop no. 7').first(), { ...SHOPS[7], [EntityId]: '7' });
  t.deepEqual(await found(where('about').matches('repair bike').sortDesc('opened')), [20, 15, 10, 5, 0]);
  t.deepEqual(await found(where('payments').contains('credit card').and('isOpen').true()), [0, 2]);
  t.deepEqual(await found(where('opened').after('2022-06-01').or('name').equals('Shop no. 1')), [1, 23, 24]);
  t.deepEqual(await found(where('location').inRadius((circle) => circle.origin(13, 53).radius(12).km)), [9, 10, 11]);
  await t.throwsAsync(where('about').matchesExactly('the tea').all(), { instanceOf: SearchError });

  // Most ratings are equal, so the pages fit together only if all nodes break ties alike.
  const pages: string[] = [];
  for (let at = 0; at < 25; at += 4) pages.push(...(await shops().search().sortAsc('rating').pageOfIds(at, 4)));
  const byRating = [...SHOPS.keys()].sort((a, b) => SHOPS[a].rating - SHOPS[b].rating);
  t.deepEqual(pages.map(Number), byRating);

  await shops().save('4', { ...SHOPS[4], rating: 9 });
  t.is(await shops().search().maxId('rating'), '4');
  await shops().remove(await where('isOpen').not.true().allIds());
  t.is(await shops().search().count(), 13);

  const changed = new Schema('shop', { ...fields, name: { type: 'text' } }, { dataStructure });
  await clients[0].fetchRepository(changed).createIndex();
  t.deepEqual(await found(clients[1].fetchRepository(changed).search().where('name').matches('24')), [24]);
}

const Conversation = Annotation.Root({
  said: Annotation<string>,
  log: Annotation<string[]>({ reducer: (log, added) => [...log, ...added], default: () => [] }),
});
const MEMORIES = ['memories', 'user-42'];

/** Recalls the nearest memory, and asks for approval before it stores what was said. */
function assistant(checkpointer: RedisSaver, store: RedisStore) {
  return (
    new StateGraph(Conversation)
      .addNode('recall', async ({ said }, config) => {
        const [nearest] = (await config.store?.search(MEMORIES, { query: said, limit: 1 })) ?? [];
        return { log: [`recalled ${nearest?.key}`] };
      })
      .addNode('remember', async ({ said }, config) => {
        const key = String(interrupt('Under which key?'));
        await config.store?.put(MEMORIES, key, { text: said });
        return { log: [`stored ${key}`] };
      })
      .addEdge(START, 'recall')
      .addEdge('recall', 'remember')
      .addEdge('remember', END)
      // The package's store has the methods that a graph uses, but does not extend the base class.
      .compile({ checkpointer, store: store as unknown as BaseStore })
  );
}

async function runAssistant(t: ExecutionContext, urls: readonly string[]) {
  const index = { dims: TOPICS.length, embed: new TopicEmbeddings() };
  const [first, second, third] = await Promise.all(
    urls.map(async (url) => {
      const [saver, store] = await Promise.all([RedisSaver.fromUrl(url), RedisStore.fromConnString(url, { index })]);
      t.teardown(() => Promise.all([saver.end(), store.close()]).then(() => undefined));
      return { saver, store, graph: assistant(saver, store) };
    }),
  );
  await first.store.put(MEMORIES, 'drink', { text: 'likes coffee' });
  await second.store.put(MEMORIES, 'travel', { text: 'goes by train' });
  await third.store.put(['notes'], 'other', { text: 'coffee, then tea' });

  const thread = { configurable: { thread_id: 'chat-1' } };
  await first.graph.invoke({ said: 'prefers tea to coffee' }, thread);
  t.deepEqual((await second.graph.getState(thread)).next, ['remember']);
  const { log } = await second.graph.invoke(new Command({ resume: 'drink' }), thread);
  t.deepEqual(log, ['recalled drink', 'stored drink']);

  // The store replaces an item by deleting the first hit of a search.
  t.like(await third.store.get(MEMORIES, 'drink'), { value: { text: 'prefers tea to coffee' } });
  t.like(await third.store.getStatistics(), { totalDocuments: 3, vectorDocuments: 3 });
  t.deepEqual(await first.store.listNamespaces(), [MEMORIES, ['notes']]);
  const nearest = await first.store.search(MEMORIES, { query: 'train' });
  t.deepEqual(Object.fromEntries(nearest.map(({ key, score = 0 }) => [key, score > 0.99])), {
    travel: true,
    drink: false,
  });

  const steps = async (filter = {}) => {
    const listed: unknown[] = [];
    for await (const { metadata } of third.graph.getStateHistory(thread, { filter })) listed.push(metadata?.step);
    return listed;
  };
  t.deepEqual(await steps(), [2, 1, 0, -1]);
  t.deepEqual(await steps({ source: 'input' }), [-1]);
  await first.saver.deleteThread('chat-1');
  t.deepEqual(await steps(), []);
}

const PRODUCTS = [
  { pageContent: 'tea', metadata: { kind: ['drink'], price: 4, title: 'Green leaves', shop: '13.4,52.5' } },
  {
    pageContent: 'tea and coffee',
    metadata: { kind: ['gift-set'], price: 20, title: 'A box of both', shop: '2.35,48.85' },
  },
  { pageContent: 'tea bike train', metadata: { kind: ['toy'], price: 9, title: 'Wooden box set', shop: '13.3,52.4' } },
  { pageContent: 'bike', metadata: { kind: ['toy'], price: 90, title: 'Green racer', shop: '2.35,48.85' } },
];

async function runCatalogue(t: ExecutionContext, urls: readonly string[]) {
  const embeddings = new TopicEmbeddings();
  // redis-om opens a client of node-redis 4, which this package needs too.
  const clients = await Promise.all(urls.map(async (url) => (await connect(t, url)).redis as never));
  const contents = async (search: Promise<{ pageContent: string }[]>) => (await search).map((one) => one.pageContent);

  // This store numbers its keys from the index's document count, so a low count would overwrite documents.
  const plain = clients.map((redisClient) => new RedisVectorStore(embeddings, { redisClient, indexName: 'plain' }));
  for (const [at, product] of PRODUCTS.entries()) await plain[at % 3].addDocuments([product]);
  t.like(await plain[1].similaritySearch('tea', 10), PRODUCTS);
  t.deepEqual(await contents(plain[2].similaritySearch('bike', 10, ['box'])), ['tea bike train', 'tea and coffee']);

  const customSchema = [
    { name: 'kind', type: 'tag' },
    { name: 'price', type: 'numeric' },
    { name: 'title', type: 'text' },
    { name: 'shop', type: 'geo' },
  ] as const;
  const [first, second, third] = clients.map(
    (redisClient) =>
      new FluentRedisVectorStore(embeddings, { redisClient, indexName: 'fluent', customSchema: [...customSchema] }),
  );
  await first.addDocuments(PRODUCTS, { keys: PRODUCTS.map((_, at) => `doc:fluent:${at}`) });
  const [[best, distance]] = await second.similaritySearchWithScore('tea', 1);
  t.deepEqual(best.metadata, { ...PRODUCTS[0].metadata, kind: 'drink', shop: [13.4, 52.5] });
  t.true(Math.abs(distance) < 1e-6);
  for (const [filter, expected] of [
    [Tag('kind').eq(['gift-set', 'drink']), ['tea', 'tea and coffee']],
    [Tag('kind').ne('drink').and(Num('price').lt(20)), ['tea bike train']],
    [Text('title').fuzzy('gren').or(Num('price').eq(20)), ['tea', 'tea and coffee', 'bike']],
    [Geo('shop').outside(13.4, 52.5, 50), ['tea and coffee', 'bike']],
  ] as const) {
    t.deepEqual(await contents(third.similaritySearch('tea', 10, filter)), [...expected], String(filter));
  }

  await first.delete({ ids: ['0'] });
  t.deepEqual(await contents(second.similaritySearch('tea', 1)), ['tea and coffee']);
  await third.delete({ deleteAll: true });
  await first.addDocuments([PRODUCTS[3]]);
  t.deepEqual(await contents(second.similaritySearch('tea', 10)), ['bike']);
}

export const SEARCH_APPLICATIONS: readonly SearchApplication[] = [
  { name: 'redis-om with hashes', keyPatterns: ['shop:*'], run: (t, urls) => runDirectory(t, urls, 'HASH') },
  { name: 'redis-om with JSON', keyPatterns: ['shop:*'], run: (t, urls) => runDirectory(t, urls, 'JSON') },
  { name: 'LangGraph', keyPatterns: ['checkpoint*', 'write_keys_zset:*', 'store*'], run: runAssistant },
  { name: 'LangChain', keyPatterns: ['doc:*'], run: runCatalogue },
];
