/** The replies of the JSON commands, as RedisJSON's documentation and source give them. */
import test from 'ava';
import { LiveServer } from '../../commands/live-server.js';

const DOCUMENT = '{"z":1,"a":{"n":2.5,"s":"né","l":[1,2,1],"t":true},"b":{"n":"x","s":7,"l":{},"t":null}}';
const NO_KEY = "-ERR could not perform this operation on a key that doesn't exist";

/** Each line runs on a fresh `d`: commands, and after `=>` the last reply in RESP2 and, if it differs, in RESP3. */
const CASES = `
GET d => ${DOCUMENT}
GET d $ => [${DOCUMENT}]
GET d a.l[-1] => 1
GET d .a.l => [1,2,1]
GET d $..n => [2.5,"x"]
GET d ..n => 2.5
GET d $.none => []
GET d .none => -ERR Path does not exist
GET d z a.t => {"z":1,"a.t":true}
GET d z $..t => {"z":[1],"$..t":[true,null]}
GET d INDENT > NEWLINE / SPACE _ NOESCAPE $.b => [/>{/>>"n":_"x",/>>"s":_7,/>>"l":_{},/>>"t":_null/>}/]
GET d FORMAT JSON => -ERR FORMAT argument is not supported on RESP2 => -ERR FORMAT is not supported
GET d $.a.l[0,-1,7] => [1,1]
GET d $.a.l[::2] => [1,1]
GET d $.a.l.[1:] => [2,1]
GET d $["z","none"] => [1]
GET d $.a.l[?(@>1||@==0)] => [2]
GET d $[?(@.n>=2.5&&@.t==true)].s => ["né"]
GET d $[?(@.s=~"(?i)^N.$")].n => [2.5]
GET d $.a.l[?(@!=$.z)] => [2]
GET d $[?(@.l[0])].t => [true]
GET d $.a[ => -ERR invalid JSON path: expected an index, a slice, a quoted name, * or a filter at position 5
GET none $ => nil
GET text => -Existing key has wrong Redis type
MGET d none text $.z => *3 [1] nil nil
MGET d d .none => *2 nil nil
SET d $ {"b":1.0,"a":1e2,"b":-0,"i":[9223372036854775807,18446744073709551615,18446744073709551616]} ; GET d => {"b":-0.0,"a":100.0,"i":[9223372036854775807,18446744073709551615,1.8446744073709552e19]}
SET d . [1e16,1e15,1e-5,1e-6,"\\u00e9\\n\\/"] ; GET d => [1e16,1000000000000000.0,0.00001,1e-6,"é\\n/"]
SET d $.z 2 NX => nil
SET d $.y 2 XX => nil
SET d $.y 2 NX ; SET d $.z 3 XX ; OBJKEYS d => *4 z a b y
SET d $..n 0 ; GET d $..n => [0,0]
SET d $.9-a:b 1 ; GET d ["9-a:b"] => 1
SET d $.none.x 1 => nil
SET d $.*.x 1 => -Err wrong static path
SET d $.a.l[3] 1 => -ERR array index out of range
SET none $.a 1 => -ERR new objects must be created at the root
SET none $ 1 XX => nil
SET d $ 1 NX XX => -ERR syntax error
SET d $ {"a":1,} => -trailing comma at line 1 column 8
SET d $ 1e999 => -number out of range at line 1 column 5
SET d $ "\\ud800" => -lone leading surrogate in hex escape at line 1 column 8
SET d $ {"v":[0.12345678,3],"x":0.12345678} FPHA fp16 ; GET d => {"v":[0.1235,3.0],"x":0.12345678}
SET d $ [70000.5] FPHA FP16 => -value out of range for F16 at line 1 column 9
MSET d $.z 5 e $ [] ; MGET d e $.z => *2 [5] []
MSET d $.z 5 text $ 1 ; GET d z => 1
MSET d $.z 5 d $.z x ; GET d z => 1
MSET d $.z 5 d => -ERR wrong number of arguments for 'json.mset' command
MERGE d $ {"z":null,"a":{"l":[9],"s":{"k":null,"m":1}},"b":3,"c":{"x":null}} ; GET d => {"a":{"n":2.5,"s":{"m":1},"l":[9],"t":true},"b":3,"c":{}}
MERGE d $.y [1] => +OK
MERGE d $.none.y 1 => nil
DEL d $..l => :2
DEL d $..* => :3
DEL d $.* ; GET d => nil
DEL d a.l[0] ; GET d a.l => [2,1]
FORGET d => :1
DEL none => :0
CLEAR d $.*.* ; GET d => {"z":1,"a":{"n":0,"s":"né","l":[],"t":true},"b":{"n":"x","s":0,"l":{},"t":null}}
CLEAR d $.*.* => :3
CLEAR d ; GET d => {}
CLEAR none => ${NO_KEY}
TYPE d $.a.* => *4 number string array boolean => *1 *4 number string array boolean
TYPE d z => integer => *1 integer
TYPE d none => nil => *1 nil
TYPE none => nil => *1 nil
TOGGLE d $..t => *2 :0 nil
TOGGLE d a.t => false
TOGGLE d z => -ERR Path does not exist or not a bool
NUMINCRBY d $..n 0.5 => [3.0,null] => *2 ,3 nil
NUMINCRBY d z 2 => 3 => *1 :3
NUMINCRBY d $["z","z"] 2 => [3,5] => *2 :3 :5
NUMINCRBY d a.s 2 => -ERR Path does not exist or does not contains a number => *1 nil
NUMINCRBY d z 9223372036854775807 => -ERR numeric overflow
NUMINCRBY d z "1" => -bad input number
NUMINCRBY none $ 1 => ${NO_KEY}
NUMMULTBY d ..s 3 => 21 => *2 nil :21
NUMMULTBY d $.a.n 1e308 => -ERR result is not a number
NUMPOWBY d $.b.s 2 => [49] => *1 :49
NUMPOWBY d $.b.s 99999999999 => -ERR numeric overflow
STRAPPEND d $..s "é" => *2 :5 nil
SET d $ "a" ; STRAPPEND d "b" ; GET d => "ab"
STRAPPEND d z "b" => -ERR Path does not exist or not a string
STRLEN d $..s => *2 :3 nil
STRLEN d a.s => :3
STRLEN d z => -WRONGTYPE wrong type of path value - expected string
STRLEN none => nil
STRLEN none $ => ${NO_KEY}
ARRAPPEND d $..l 3 [4] => *2 :5 nil
ARRAPPEND d z 3 => -ERR Path does not exist or not an array
ARRINSERT d a.l -1 7 8 ; GET d a.l => [1,2,7,8,1]
DEL d a.l[1] ; ARRINSERT d $.a["l","l"] 1 7 8 ; GET d a.l => [1,7,8,7,8,1]
ARRINSERT d $.a.l 4 7 => -ERR index out of bounds
ARRINDEX d $..l 1 1 => *2 :2 nil
ARRINDEX d a.l 1 1 2 => :-1
ARRINDEX d a.l 1.0 => :-1
ARRLEN d $..l => *2 :3 nil
ARRLEN d a.l => :3
ARRLEN d none => -ERR Path does not exist
ARRLEN none => nil
ARRPOP d $..l => *2 1 nil
ARRPOP d a.l 1 => 2
ARRPOP d a.l x => 1
SET d $ [] ; ARRPOP d => nil
ARRTRIM d $..l 1 99 => *2 :2 nil
ARRTRIM d a.l -2 -2 ; GET d a.l => [2]
ARRTRIM d a.l 3 9 => :0
OBJKEYS d $.* => *3 nil *4 n s l t *4 n s l t
OBJKEYS d none => nil
OBJLEN d $.* => *3 nil :4 :4
OBJLEN d => :3
OBJLEN d none => nil
RESP d a => *9 +{ n 2.5 s né l *4 +[ :1 :2 :1 t +true => *9 +{ n ,2.5 s né l *4 +[ :1 :2 :1 t +true
RESP d $.b.t => *1 nil
DEBUG MEMORY d $.a.l => *1 :7
DEBUG MEMORY none => :0
GET d $[?(@.l[*]==2)].s => ["né"]
GET d $[?(@.l[*]!=2)] z => {"$[?(@.l[*]!=2)]":[1,{"n":"x","s":7,"l":{},"t":null}],"z":[1]}
GET d $[?(@.l[?(@<2)])].s => ["né"]
GET d $.a.l[?(@>$..l[*])] => [2]
GET d $[?(@.l[?(@<$.n)])].s => ["né"]
GET d $[?(@n==2.5)].s => ["né"]
GET d $.z[?(@==1)] => []
GET d $.a.l[-9,-9] => [1,1]
GET d $[?("a"=~"a")] => []
GET d $[?(@.s=~"^n\\w\\b")].n => [2.5]
GET d $[?(@.s=~"[a-z&&[^n]]")] => -ERR regular expressions do not support [a-z&&[^n]
SET d $ ["\\uffee","\\ud83d\\ude00"] ; GET d $[?(@>$[0])] => ["😀"]
SET d $ [18446744073709551614,1] ; GET d $[?(@==18446744073709551615)] => [18446744073709551614]
GET d $[?(@.s=~"\\Q.\\E|^\\156[\\w-.]$")].n => [2.5]
GET d $[?(@.s=~"\\p{Letter}")] => -ERR regular expressions do not support this: error parsing regexp: invalid character class range: \`\\p{Letter}\`
GET none $[ => nil
GET d z a[ => {"z":1}
MGET d $[ => *1 nil
TYPE d a[ => nil => *1 nil
TYPE d z more => integer => *1 integer
OBJLEN none $ => -ERR Path does not exist or not an object
SET d $ hello => -expected value at line 1 column 1
SET d $ {a:1} => -key must be a string at line 1 column 2
SET d $ ["é" => -EOF while parsing a list at line 1 column 5
SET d $ [01] => -invalid number at line 1 column 3
SET d $ 2024-01-01 => -trailing characters at line 1 column 5
SET d $ [8192.0,4] FPHA FP16 FORMAT JSON ; GET d => [8192.0,4.0]
SET d $ [0.1,"a",0.1] FPHA FP16 ; GET d => [0.0999755859375,"a",0.1]
SET d $ [1] FPHA FP8 => -ERR invalid FPHA type
SET d $ [1] FPHA => -ERR wrong number of arguments for 'json.set' command
MSET d $.y 1 d $.y 2 d $.z 3 d $.z 4 ; GET d y z => {"y":1,"z":4}
MSET d $.y {} d $.y.x 1 ; GET d y => {}
MSET d $.a.l[0] 5 d $.a.l[?(@==1)] 6 ; GET d a.l => [6,2,6]
MSET d $ {"z":0,"y":0} d $.* 5 ; GET d => {"z":5,"y":0}
MSET new $ {} new $.a 1 ; GET new => {"a":1}
SET d $ {"a":["x"]} ; MERGE d $..* ["y"] ; GET d => {"a":[["y"]]}
SET d $ {"k":["x",{"k":[1,2]}]} ; ARRPOP d $..k => *2 {"k":[1]} 2
SET d $ [[1],[2]] ; ARRPOP d [*] => 1
SET d $ {"b":[1],"a":[2],"c":3} ; ARRPOP d * => 1
SET d $ [[1,2],[3]] ; ARRINSERT d [*] 0 0 => :3
SET d $ [[1,2],[3]] ; ARRAPPEND d [*] 0 => :2
SET d $ {"k":[1,{"k":[1,2]}]} ; ARRTRIM d $..k 0 0 => *2 :1 :1
ARRTRIM d a.l x 1 => -Couldn't parse as integer
ARRINDEX d a.l x => -ERR expected value at line 1 column 1
SET d $ [10000000000000000000] ; NUMINCRBY d $[0] 3 ; GET d => [10000000000000000003]
SET d $ [9223372036854775807] ; NUMINCRBY d $[0] 1 ; GET d => [9223372036854775808]
SET d $ [10000000000000000000] ; NUMMULTBY d $[0] 2 => -ERR numeric overflow
SET d $ {"a":10000000000000000000} ; NUMINCRBY d a 3 ; GET d => {"a":1e19}
NUMINCRBY d $.a.s x => [null] => *1 nil
STRAPPEND d $.z 1 => *1 nil`;

/** One line for a reply: its parts, without the lengths of bulk strings. */
function shown(reply: string): string {
  const lines = Buffer.from(reply, 'latin1').toString().split('\r\n').slice(0, -1);
  return lines.flatMap((line) => (line === '$-1' || line === '_' ? 'nil' : /^\$\d+$/.test(line) ? [] : line)).join(' ');
}

const inline = (line: string): string => Buffer.from(line.replace(/\S+/g, "'$&'")).toString('latin1');

for (const resp of [2, 3]) {
  test(`JSON commands reply as RedisJSON does, in RESP${resp}`, async (t) => {
    const live = await LiveServer.start();
    t.teardown(() => live.stop());
    const client = await live.connect();
    await client.ask(`HELLO ${resp}\r\nSET text v`);
    for (const line of CASES.trim().split('\n')) {
      const [commands, inResp2, inResp3 = inResp2] = line.split(' => ');
      let reply = await client.ask(inline(`JSON.SET d $ ${DOCUMENT}`));
      for (const command of commands.split(' ; ')) reply = await client.ask(inline(`JSON.${command}`));
      t.is(shown(reply), resp === 2 ? inResp2 : inResp3, commands);
    }
  });
}
