/** Who may use the `FT.*` commands, where and when, and what other features see of them. */
import test from 'ava';
import { startNodes, untilMatch } from './search-client.js';

const CREATE = 'FT.CREATE i PREFIX 2 a: b: SCHEMA t TAG';
const SEARCH = 'FT.SEARCH i * NOCONTENT';

test.serial('a user needs one selector that allows the command and all keys of the index', async (t) => {
  const { connect } = await startNodes(t, 1);
  const [admin, user] = [await connect(), await connect()];
  const allowed = async (rules: string): Promise<string> => {
    await admin('FLUSHALL', CREATE, 'HSET a:1 t x', `ACL SETUSER u reset on nopass +@connection ${rules}`);
    await user('AUTH u any');
    const commands = { create: CREATE.replace(' i ', ' j '), search: SEARCH, info: 'FT.INFO i' };
    const names: string[] = [];
    for (const [name, line] of Object.entries({ ...commands, dd: 'FT.DROPINDEX i DD', drop: 'FT.DROPINDEX i' }))
      if (!(await user(line)).startsWith('-NOPERM')) names.push(name);
    t.is(await admin('EXISTS a:1'), names.includes('dd') ? ':0' : ':1');
    return names.join(' ');
  };
  const cases = {
    '+@search ~a:* ~b*': 'create search info dd drop',
    '+@search ~[ab]?*': 'create search info dd drop',
    '+@search %R~*': 'create search info drop',
    '+@search %R~* %W~a* %W~b:*': 'create search info dd drop',
    '+@search %W~*': '',
    '+@search ~a:*': '',
    '+@search ~a: ~b:': '',
    '+@search ~a:?* ~b:*': '',
    '+@search ~a:* ~b[:*': '',
    '+@search ~a:* "(+@search ~b:*)"': '',
    '+@search "(+get ~*)"': '',
    '"(+ft.search ~a:* ~b:*)"': 'search',
    '+@read ~*': 'search info',
    '+@all -@dangerous ~*': 'create search info',
  };
  for (const [rules, names] of Object.entries(cases)) t.is(await allowed(rules), names, rules);
  await admin('ACL LOG RESET');
  await allowed('+@search ~a:*');
  t.regex(await admin('ACL LOG 1'), /count :5 reason key context toplevel object b:\* username u /);
});

test.serial('transactions, scripts and other databases have no indexes', async (t) => {
  const ask = await (await startNodes(t, 1)).connect();
  await ask(CREATE, 'HSET a:1 t x');
  for (const line of [CREATE, SEARCH, 'FT.INFO i', 'FT._LIST', 'FT.DROPINDEX i']) {
    t.regex(await ask('MULTI', line, 'EXEC'), /not allowed inside a transaction -EXECABORT/);
    t.regex(await ask(`EVAL "return redis.call(unpack(ARGV))" 0 ${line}`), /not allowed from script/);
  }
  t.is(
    await ask('SELECT 1', CREATE, SEARCH, 'FT._LIST', 'FT.DROPINDEX i DD', 'SELECT 0', SEARCH),
    '+OK -Cannot create index on db != 0 -i: no such index *0 -Unknown index name +OK *2 :1 a:1',
  );
});

test.serial('a pause of writes holds back changes of indexes, but no search', async (t) => {
  const { connect } = await startNodes(t, 1);
  const [reader, writer] = [await connect(), await connect()];
  await reader(CREATE, 'HSET a:1 t x', 'CLIENT PAUSE 600000 WRITE');
  const dropped = writer('FT.DROPINDEX i DD');
  for (let round = 0; round < 3; round++) t.is(await reader(SEARCH), '*2 :1 a:1');
  await reader('CLIENT UNPAUSE');
  t.is(await dropped, '+OK');
});

test.serial('a node without free memory creates no index, but searches and drops', async (t) => {
  const { nodes, connect } = await startNodes(t, 1);
  const ask = await connect();
  await ask(CREATE, 'HSET a:1 t x');
  Object.defineProperty(nodes[0].server.node.evictor, 'isOutOfMemory', { get: () => true });
  t.regex(await ask('FT.CREATE j SCHEMA t TAG'), /^-OOM/);
  t.is(await ask(SEARCH, 'FT.DROPINDEX i DD', 'EXISTS a:1'), '*2 :1 a:1 +OK :0');
});

test.serial('DD emits an event and an invalidation for each key, and monitors and the slow log see it', async (t) => {
  const { nodes, connect } = await startNodes(t, 3);
  const [ask, listener, monitor] = [await connect(0), await connect(1), await nodes[0].connect()];
  await ask(CREATE, 'HSET a:1 t x', 'HSET b:2 t x', 'CONFIG SET notify-keyspace-events Eg slowlog-log-slower-than 0');
  await listener('HELLO 3', 'CLIENT TRACKING ON', 'HGET a:1 t', 'SUBSCRIBE __keyevent@0__:del');
  await monitor.ask('MONITOR');
  t.is(await ask('CLIENT TRACKING ON BCAST', 'FT.SEARCH i * LIMIT 0 0', 'FT.DROPINDEX i DD'), '+OK *1 :2 +OK');
  let heard = '';
  const listen = async (): Promise<string> => {
    heard += await listener('PING');
    return heard;
  };
  for (const message of [/del a:1/, /del b:2/, /invalidate \*1 a:1/]) await untilMatch(listen, message);
  t.is(heard.match(/message/g)?.length, 2);
  t.regex(await monitor.ask('PING'), /"FT.SEARCH" "i".*"FT.DROPINDEX" "i" "DD"/s);
  t.regex(await ask('SLOWLOG GET'), /FT.DROPINDEX i DD .*FT.SEARCH i/);
});

test.serial('clients find the module, the category and the syntax of search', async (t) => {
  const ask = await (await startNodes(t, 1)).connect();
  t.regex(await ask('MODULE LIST'), /name search ver :80800/);
  t.regex(await ask('ACL CAT search'), /^\*5( ft\.\w+){5}$/);
  t.regex(await ask('COMMAND INFO ft.search'), /ft.search :-3 \*3 \+readonly \+noscript \+no_multi :0 :0 :0 /);
  t.regex(await ask('COMMAND DOCS ft.create'), /group search .*token SCHEMA/);
});
