/**
 * The commands of Redis 8.8, as described by its `COMMAND` and `COMMAND DOCS`. One line per command, with subcommands
 * written as `container|name`:
 *
 * ```
 *   name ; arity ; flags ; categories ; since ; group ; keys ; tips ; deprecated since, replacement ; arguments
 *   keys: first last step flags, repeated for each key specification
 *   arguments: name:type~"display text"=TOKEN#key spec index@since!deprecated since
 *              ? optional   * multiple   + token repeats too   (nested arguments)
 * ```
 *
 * A test compares this table with redis-server.
 */
export const REDIS_TABLE = `
acl ; -2 ; ; slow ; 6.0.0 ; server
acl|cat ; -2 ; noscript loading stale ; slow ; 6.0.0 ; server ; ; ; ; category:string?
acl|deluser ; -3 ; admin noscript loading stale ; admin slow dangerous ; 6.0.0 ; server ; ; request_policy:all_nodes response_policy:all_succeeded ; ; username:string*
acl|dryrun ; -4 ; admin noscript loading stale ; admin slow dangerous ; 7.0.0 ; server ; ; ; ; username:string command:string arg:string?*
acl|genpass ; -2 ; noscript loading stale ; slow ; 6.0.0 ; server ; ; ; ; bits:integer?
acl|getuser ; 3 ; admin noscript loading stale ; admin slow dangerous ; 6.0.0 ; server ; ; ; ; username:string
acl|help ; 2 ; loading stale ; slow ; 6.0.0 ; server
acl|list ; 2 ; admin noscript loading stale ; admin slow dangerous ; 6.0.0 ; server
acl|load ; 2 ; admin noscript loading stale ; admin slow dangerous ; 6.0.0 ; server
acl|log ; -2 ; admin noscript loading stale ; admin slow dangerous ; 6.0.0 ; server ; ; ; ; operation:oneof?(count:integer reset:pure-token=RESET)
acl|save ; 2 ; admin noscript loading stale ; admin slow dangerous ; 6.0.0 ; server ; ; request_policy:all_nodes response_policy:all_succeeded
acl|setuser ; -3 ; admin noscript loading stale ; admin slow dangerous ; 6.0.0 ; server ; ; request_policy:all_nodes response_policy:all_succeeded ; ; username:string rule:string?*
acl|users ; 2 ; admin noscript loading stale ; admin slow dangerous ; 6.0.0 ; server
acl|whoami ; 2 ; noscript loading stale ; slow ; 6.0.0 ; server
append ; 3 ; write denyoom fast ; write string fast ; 2.0.0 ; string ; 1 1 1 RW insert ; ; ; key:key value:string
arcount ; 2 ; readonly fast ; read array fast ; 8.8.0 ; array ; 1 1 1 RO access ; ; ; key:key
ardel ; -3 ; write fast ; write array fast ; 8.8.0 ; array ; 1 1 1 RW delete ; ; ; key:key index:integer*
ardelrange ; -4 ; write ; write array slow ; 8.8.0 ; array ; 1 1 1 RW delete ; ; ; key:key range:block*(start:integer end:integer)
arget ; 3 ; readonly fast ; read array fast ; 8.8.0 ; array ; 1 1 1 RO access ; ; ; key:key index:integer
argetrange ; 4 ; readonly ; read array slow ; 8.8.0 ; array ; 1 1 1 RO access ; ; ; key:key start:integer end:integer
argrep ; -6 ; readonly ; read array slow ; 8.8.0 ; array ; 1 1 1 RO access ; ; ; key:key start:string end:string predicate:oneof*(exact:block(exact:pure-token=EXACT string:string) match:block(match:pure-token=MATCH string:string) glob:block(glob:pure-token=GLOB pattern:string) re:block(re:pure-token=RE pattern:string)) options:oneof?*(and:pure-token=AND or:pure-token=OR limit:integer=LIMIT withvalues:pure-token=WITHVALUES nocase:pure-token=NOCASE)
arinfo ; -2 ; readonly ; read array slow ; 8.8.0 ; array ; 1 1 1 RO access ; ; ; key:key full:pure-token=FULL?
arinsert ; -3 ; write denyoom fast ; write array fast ; 8.8.0 ; array ; 1 1 1 RW update ; ; ; key:key value:string*
arlastitems ; -3 ; readonly ; read array slow ; 8.8.0 ; array ; 1 1 1 RO access ; ; ; key:key count:integer rev:pure-token=REV?
arlen ; 2 ; readonly fast ; read array fast ; 8.8.0 ; array ; 1 1 1 RO access ; ; ; key:key
armget ; -3 ; readonly fast ; read array fast ; 8.8.0 ; array ; 1 1 1 RO access ; ; ; key:key index:integer*
armset ; -4 ; write denyoom fast ; write array fast ; 8.8.0 ; array ; 1 1 1 RW update ; ; ; key:key data:block*(index:integer value:string)
arnext ; 2 ; readonly fast ; read array fast ; 8.8.0 ; array ; 1 1 1 RO access ; ; ; key:key
arop ; -5 ; readonly ; read array slow ; 8.8.0 ; array ; 1 1 1 RO access ; ; ; key:key start:integer end:integer operation:oneof(sum:pure-token=SUM min:pure-token=MIN max:pure-token=MAX and:pure-token=AND or:pure-token=OR xor:pure-token=XOR match:block(match:pure-token=MATCH value:string) used:pure-token=USED)
arring ; -4 ; write denyoom ; write array slow ; 8.8.0 ; array ; 1 1 1 RW update ; ; ; key:key size:integer value:string*
arscan ; -4 ; readonly ; read array slow ; 8.8.0 ; array ; 1 1 1 RO access ; ; ; key:key start:integer end:integer limit:integer=LIMIT?
arseek ; 3 ; write fast ; write array fast ; 8.8.0 ; array ; 1 1 1 RW update ; ; ; key:key index:integer
arset ; -4 ; write denyoom fast ; write array fast ; 8.8.0 ; array ; 1 1 1 RW update ; ; ; key:key index:integer value:string*
asking ; 1 ; fast ; fast connection ; 3.0.0 ; cluster
auth ; -2 ; noscript loading stale fast no_auth allow_busy ; fast connection ; 1.0.0 ; connection ; ; ; ; username:string@6.0.0? password:string
bgrewriteaof ; 1 ; admin noscript no_async_loading ; admin slow dangerous ; 1.0.0 ; server
bgsave ; -1 ; admin noscript no_async_loading ; admin slow dangerous ; 1.0.0 ; server ; ; ; ; schedule:pure-token=SCHEDULE@3.2.2?
bitcount ; -2 ; readonly ; read bitmap slow ; 2.6.0 ; bitmap ; 1 1 1 RO access ; ; ; key:key range:block?(start:integer end:integer unit:oneof@7.0.0?(byte:pure-token=BYTE bit:pure-token=BIT))
bitfield ; -2 ; write denyoom ; write bitmap slow ; 3.2.0 ; bitmap ; 1 1 1 RW access update variable_flags ; ; ; key:key operation:oneof?*(get-block:block=GET(encoding:string offset:integer) write:block(overflow-block:oneof=OVERFLOW?(wrap:pure-token=WRAP sat:pure-token=SAT fail:pure-token=FAIL) write-operation:oneof(set-block:block=SET(encoding:string offset:integer value:integer) incrby-block:block=INCRBY(encoding:string offset:integer increment:integer))))
bitfield_ro ; -2 ; readonly fast ; read bitmap fast ; 6.0.0 ; bitmap ; 1 1 1 RO access ; ; ; key:key get-block:block=GET?*+(encoding:string offset:integer)
bitop ; -4 ; write denyoom ; write bitmap slow ; 2.6.0 ; bitmap ; 2 2 1 OW update, 3 -1 1 RO access ; ; ; operation:oneof(and:pure-token=AND or:pure-token=OR xor:pure-token=XOR not:pure-token=NOT diff:pure-token=DIFF diff1:pure-token=DIFF1 andor:pure-token=ANDOR one:pure-token=ONE) destkey:key key:key#1*
bitpos ; -3 ; readonly ; read bitmap slow ; 2.8.7 ; bitmap ; 1 1 1 RO access ; ; ; key:key bit:integer range:block?(start:integer end-unit-block:block?(end:integer unit:oneof@7.0.0?(byte:pure-token=BYTE bit:pure-token=BIT)))
blmove ; 6 ; write denyoom blocking ; write list slow blocking ; 6.2.0 ; list ; 1 1 1 RW access delete, 2 2 1 RW insert ; ; ; source:key destination:key#1 wherefrom:oneof(left:pure-token=LEFT right:pure-token=RIGHT) whereto:oneof(left:pure-token=LEFT right:pure-token=RIGHT) timeout:double
blmpop ; -5 ; write blocking movablekeys ; write list slow blocking ; 7.0.0 ; list ; ; ; ; timeout:double numkeys:integer key:key* where:oneof(left:pure-token=LEFT right:pure-token=RIGHT) count:integer=COUNT?
blpop ; -3 ; write blocking ; write list slow blocking ; 2.0.0 ; list ; 1 -2 1 RW access delete ; ; ; key:key* timeout:double
brpop ; -3 ; write blocking ; write list slow blocking ; 2.0.0 ; list ; 1 -2 1 RW access delete ; ; ; key:key* timeout:double
brpoplpush ; 4 ; write denyoom blocking ; write list slow blocking ; 2.2.0 ; list ; 1 1 1 RW access delete, 2 2 1 RW insert ; ; 6.2.0 \`BLMOVE\` with the \`RIGHT\` and \`LEFT\` arguments ; source:key destination:key#1 timeout:double
bzmpop ; -5 ; write blocking movablekeys ; write sortedset slow blocking ; 7.0.0 ; sorted-set ; ; ; ; timeout:double numkeys:integer key:key* where:oneof(min:pure-token=MIN max:pure-token=MAX) count:integer=COUNT?
bzpopmax ; -3 ; write blocking fast ; write sortedset fast blocking ; 5.0.0 ; sorted-set ; 1 -2 1 RW access delete ; ; ; key:key* timeout:double
bzpopmin ; -3 ; write blocking fast ; write sortedset fast blocking ; 5.0.0 ; sorted-set ; 1 -2 1 RW access delete ; ; ; key:key* timeout:double
client ; -2 ; ; slow ; 2.4.0 ; connection
client|caching ; 3 ; noscript loading stale ; slow connection ; 6.0.0 ; connection ; ; ; ; mode:oneof(yes:pure-token=YES no:pure-token=NO)
client|getname ; 2 ; noscript loading stale ; slow connection ; 2.6.9 ; connection
client|getredir ; 2 ; noscript loading stale ; slow connection ; 6.0.0 ; connection
client|help ; 2 ; loading stale ; slow connection ; 5.0.0 ; connection
client|id ; 2 ; noscript loading stale ; slow connection ; 5.0.0 ; connection
client|info ; 2 ; noscript loading stale ; slow connection ; 6.2.0 ; connection ; ; nondeterministic_output
client|kill ; -3 ; admin noscript loading stale ; admin slow dangerous connection ; 2.4.0 ; connection ; ; ; ; filter:oneof(old-format:string~"ip:port"!2.8.12 new-format:oneof*(client-id:integer=ID@2.8.12? client-type:oneof=TYPE@2.8.12?(normal:pure-token=NORMAL master:pure-token=MASTER@3.2.0 slave:pure-token=SLAVE replica:pure-token=REPLICA@5.0.0 pubsub:pure-token=PUBSUB) username:string=USER? addr:string~"ip:port"=ADDR? laddr:string~"ip:port"=LADDR@6.2.0? skipme:oneof=SKIPME?(yes:pure-token=YES no:pure-token=NO) maxage:integer=MAXAGE@7.4.0?))
client|list ; -2 ; admin noscript loading stale ; admin slow dangerous connection ; 2.4.0 ; connection ; ; nondeterministic_output ; ; client-type:oneof=TYPE@5.0.0?(normal:pure-token=NORMAL master:pure-token=MASTER replica:pure-token=REPLICA pubsub:pure-token=PUBSUB) client-id:integer=ID@6.2.0?*
client|no-evict ; 3 ; admin noscript loading stale ; admin slow dangerous connection ; 7.0.0 ; connection ; ; ; ; enabled:oneof(on:pure-token=ON off:pure-token=OFF)
client|no-touch ; 3 ; noscript loading stale ; slow connection ; 7.2.0 ; connection ; ; ; ; enabled:oneof(on:pure-token=ON off:pure-token=OFF)
client|pause ; -3 ; admin noscript loading stale ; admin slow dangerous connection ; 3.0.0 ; connection ; ; ; ; timeout:integer mode:oneof@6.2.0?(write:pure-token=WRITE all:pure-token=ALL)
client|reply ; 3 ; noscript loading stale ; slow connection ; 3.2.0 ; connection ; ; ; ; action:oneof(on:pure-token=ON off:pure-token=OFF skip:pure-token=SKIP)
client|setinfo ; 4 ; noscript loading stale ; slow connection ; 7.2.0 ; connection ; ; request_policy:all_nodes response_policy:all_succeeded ; ; attr:oneof(libname:string=LIB-NAME libver:string=LIB-VER)
client|setname ; 3 ; noscript loading stale ; slow connection ; 2.6.9 ; connection ; ; request_policy:all_nodes response_policy:all_succeeded ; ; connection-name:string
client|tracking ; -3 ; noscript loading stale ; slow connection ; 6.0.0 ; connection ; ; ; ; status:oneof(on:pure-token=ON off:pure-token=OFF) client-id:integer=REDIRECT? prefix:string=PREFIX?*+ bcast:pure-token=BCAST? optin:pure-token=OPTIN? optout:pure-token=OPTOUT? noloop:pure-token=NOLOOP?
client|trackinginfo ; 2 ; noscript loading stale ; slow connection ; 6.2.0 ; connection
client|unblock ; -3 ; admin noscript loading stale ; admin slow dangerous connection ; 5.0.0 ; connection ; ; ; ; client-id:integer unblock-type:oneof?(timeout:pure-token=TIMEOUT error:pure-token=ERROR)
client|unpause ; 2 ; admin noscript loading stale ; admin slow dangerous connection ; 6.2.0 ; connection
cluster ; -2 ; ; slow ; 3.0.0 ; cluster
cluster|addslots ; -3 ; admin stale no_async_loading ; admin slow dangerous ; 3.0.0 ; cluster ; ; ; ; slot:integer*
cluster|addslotsrange ; -4 ; admin stale no_async_loading ; admin slow dangerous ; 7.0.0 ; cluster ; ; ; ; range:block*(start-slot:integer end-slot:integer)
cluster|bumpepoch ; 2 ; admin stale no_async_loading ; admin slow dangerous ; 3.0.0 ; cluster ; ; nondeterministic_output
cluster|count-failure-reports ; 3 ; admin loading stale ; admin slow dangerous ; 3.0.0 ; cluster ; ; nondeterministic_output ; ; node-id:string
cluster|countkeysinslot ; 3 ; stale ; slow ; 3.0.0 ; cluster ; ; ; ; slot:integer
cluster|delslots ; -3 ; admin stale no_async_loading ; admin slow dangerous ; 3.0.0 ; cluster ; ; ; ; slot:integer*
cluster|delslotsrange ; -4 ; admin stale no_async_loading ; admin slow dangerous ; 7.0.0 ; cluster ; ; ; ; range:block*(start-slot:integer end-slot:integer)
cluster|failover ; -2 ; admin stale no_async_loading ; admin slow dangerous ; 3.0.0 ; cluster ; ; ; ; options:oneof?(force:pure-token=FORCE takeover:pure-token=TAKEOVER)
cluster|flushslots ; 2 ; admin stale no_async_loading ; admin slow dangerous ; 3.0.0 ; cluster
cluster|forget ; 3 ; admin stale no_async_loading ; admin slow dangerous ; 3.0.0 ; cluster ; ; ; ; node-id:string
cluster|getkeysinslot ; 4 ; stale ; slow ; 3.0.0 ; cluster ; ; nondeterministic_output ; ; slot:integer count:integer
cluster|help ; 2 ; loading stale ; slow ; 5.0.0 ; cluster
cluster|info ; 2 ; loading stale ; slow ; 3.0.0 ; cluster ; ; nondeterministic_output
cluster|keyslot ; 3 ; loading stale ; slow ; 3.0.0 ; cluster ; ; ; ; key:string
cluster|links ; 2 ; loading stale ; slow ; 7.0.0 ; cluster ; ; nondeterministic_output
cluster|meet ; -4 ; admin stale no_async_loading ; admin slow dangerous ; 3.0.0 ; cluster ; ; ; ; ip:string port:integer cluster-bus-port:integer@4.0.0?
cluster|migration ; -4 ; admin stale no_async_loading ; admin slow dangerous ; 8.4.0 ; cluster ; ; ; ; subcommand:oneof(import:block=IMPORT*(start-slot:integer end-slot:integer) cancel:oneof=CANCEL(task-id:string=ID all:pure-token=ALL) status:oneof=STATUS(task-id:string=ID? all:pure-token=ALL?))
cluster|myid ; 2 ; loading stale ; slow ; 3.0.0 ; cluster
cluster|myshardid ; 2 ; loading stale ; slow ; 7.2.0 ; cluster ; ; nondeterministic_output
cluster|nodes ; 2 ; loading stale ; slow ; 3.0.0 ; cluster ; ; nondeterministic_output
cluster|replicas ; 3 ; admin loading stale ; admin slow dangerous ; 5.0.0 ; cluster ; ; nondeterministic_output ; ; node-id:string
cluster|replicate ; 3 ; admin stale no_async_loading ; admin slow dangerous ; 3.0.0 ; cluster ; ; ; ; node-id:string
cluster|reset ; -2 ; admin noscript stale ; admin slow dangerous ; 3.0.0 ; cluster ; ; ; ; reset-type:oneof?(hard:pure-token=HARD soft:pure-token=SOFT)
cluster|saveconfig ; 2 ; admin stale no_async_loading ; admin slow dangerous ; 3.0.0 ; cluster
cluster|set-config-epoch ; 3 ; admin stale no_async_loading ; admin slow dangerous ; 3.0.0 ; cluster ; ; ; ; config-epoch:integer
cluster|setslot ; -4 ; admin stale no_async_loading ; admin slow dangerous ; 3.0.0 ; cluster ; ; ; ; slot:integer subcommand:oneof(importing:string~"node-id"=IMPORTING migrating:string~"node-id"=MIGRATING node:string~"node-id"=NODE stable:pure-token=STABLE)
cluster|shards ; 2 ; loading stale ; slow ; 7.0.0 ; cluster ; ; nondeterministic_output
cluster|slaves ; 3 ; admin loading stale ; admin slow dangerous ; 3.0.0 ; cluster ; ; nondeterministic_output ; 5.0.0 \`CLUSTER REPLICAS\` ; node-id:string
cluster|slot-stats ; -4 ; loading stale ; slow ; 8.2.0 ; cluster ; ; nondeterministic_output request_policy:all_shards ; ; filter:oneof(slotsrange:block=SLOTSRANGE(start-slot:integer end-slot:integer) orderby:block=ORDERBY(metric:string limit:integer=LIMIT? order:oneof?(asc:pure-token=ASC desc:pure-token=DESC)))
cluster|slots ; 2 ; loading stale ; slow ; 3.0.0 ; cluster ; ; nondeterministic_output ; 7.0.0 \`CLUSTER SHARDS\`
cluster|syncslots ; -3 ; admin stale no_async_loading ; admin slow dangerous ; 8.4.0 ; cluster ; ; nondeterministic_output ; ; subcommand:oneof(sync:block=SYNC(task-id:string slot-range:block*(start-slot:integer end-slot:integer)) task-id:string=RDBCHANNEL snapshot-eof:pure-token=SNAPSHOT-EOF stream-eof:pure-token=STREAM-EOF ack:block=ACK(state:string offset:integer) error:string=FAIL conf:block=CONF(option:string* value:string*))
command ; -1 ; loading stale ; slow connection ; 2.8.13 ; server ; ; nondeterministic_output_order
command|count ; 2 ; loading stale ; slow connection ; 2.8.13 ; server
command|docs ; -2 ; loading stale ; slow connection ; 7.0.0 ; server ; ; nondeterministic_output_order ; ; command-name:string?*
command|getkeys ; -3 ; loading stale ; slow connection ; 2.8.13 ; server ; ; ; ; command:string arg:string?*
command|getkeysandflags ; -3 ; loading stale ; slow connection ; 7.0.0 ; server ; ; ; ; command:string arg:string?*
command|help ; 2 ; loading stale ; slow connection ; 5.0.0 ; server
command|info ; -2 ; loading stale ; slow connection ; 2.8.13 ; server ; ; nondeterministic_output_order ; ; command-name:string?*
command|list ; -2 ; loading stale ; slow connection ; 7.0.0 ; server ; ; nondeterministic_output_order ; ; filterby:oneof=FILTERBY?(module-name:string=MODULE category:string=ACLCAT pattern:pattern=PATTERN)
config ; -2 ; ; slow ; 2.0.0 ; server
config|get ; -3 ; admin noscript loading stale ; admin slow dangerous ; 2.0.0 ; server ; ; ; ; parameter:string*
config|help ; 2 ; loading stale ; slow ; 5.0.0 ; server
config|resetstat ; 2 ; admin noscript loading stale ; admin slow dangerous ; 2.0.0 ; server ; ; request_policy:all_nodes response_policy:all_succeeded
config|rewrite ; 2 ; admin noscript loading stale ; admin slow dangerous ; 2.8.0 ; server ; ; request_policy:all_nodes response_policy:all_succeeded
config|set ; -4 ; admin noscript loading stale ; admin slow dangerous ; 2.0.0 ; server ; ; request_policy:all_nodes response_policy:all_succeeded ; ; data:block*(parameter:string value:string)
copy ; -3 ; write denyoom ; keyspace write slow ; 6.2.0 ; generic ; 1 1 1 RO access, 2 2 1 OW update ; ; ; source:key destination:key#1 destination-db:integer=DB? replace:pure-token=REPLACE?
dbsize ; 1 ; readonly fast ; keyspace read fast ; 1.0.0 ; server ; ; request_policy:all_shards response_policy:agg_sum
debug ; -2 ; admin noscript loading stale ; admin slow dangerous ; 1.0.0 ; server
decr ; 2 ; write denyoom fast ; write string fast ; 1.0.0 ; string ; 1 1 1 RW access update ; ; ; key:key
decrby ; 3 ; write denyoom fast ; write string fast ; 1.0.0 ; string ; 1 1 1 RW access update ; ; ; key:key decrement:integer
del ; -2 ; write ; keyspace write slow ; 1.0.0 ; generic ; 1 -1 1 RM delete ; request_policy:multi_shard response_policy:agg_sum ; ; key:key*
delex ; -2 ; write fast ; write string fast ; 8.4.0 ; string ; 1 1 1 RW delete variable_flags ; ; ; key:key condition:oneof?(ifeq-value:string=IFEQ ifne-value:string=IFNE ifdeq-digest:integer=IFDEQ ifdne-digest:integer=IFDNE)
digest ; 2 ; readonly fast ; read string fast ; 8.4.0 ; string ; 1 1 1 RO access ; ; ; key:key
discard ; 1 ; noscript loading stale fast allow_busy ; fast transaction ; 2.0.0 ; transactions
dump ; 2 ; readonly ; keyspace read slow ; 2.6.0 ; generic ; 1 1 1 RO access ; nondeterministic_output ; ; key:key
echo ; 2 ; loading stale fast ; fast connection ; 1.0.0 ; connection ; ; ; ; message:string
eval ; -3 ; noscript stale skip_monitor no_mandatory_keys movablekeys ; slow scripting ; 2.6.0 ; scripting ; ; ; ; script:string numkeys:integer key:key?* arg:string?*
eval_ro ; -3 ; readonly noscript stale skip_monitor no_mandatory_keys movablekeys ; slow scripting ; 7.0.0 ; scripting ; ; ; ; script:string numkeys:integer key:key?* arg:string?*
evalsha ; -3 ; noscript stale skip_monitor no_mandatory_keys movablekeys ; slow scripting ; 2.6.0 ; scripting ; ; ; ; sha1:string numkeys:integer key:key?* arg:string?*
evalsha_ro ; -3 ; readonly noscript stale skip_monitor no_mandatory_keys movablekeys ; slow scripting ; 7.0.0 ; scripting ; ; ; ; sha1:string numkeys:integer key:key?* arg:string?*
exec ; 1 ; noscript loading stale skip_slowlog ; slow transaction ; 1.2.0 ; transactions
exists ; -2 ; readonly fast ; keyspace read fast ; 1.0.0 ; generic ; 1 -1 1 RO ; request_policy:multi_shard response_policy:agg_sum ; ; key:key*
expire ; -3 ; write fast ; keyspace write fast ; 1.0.0 ; generic ; 1 1 1 RW update ; ; ; key:key seconds:integer condition:oneof@7.0.0?(nx:pure-token=NX xx:pure-token=XX gt:pure-token=GT lt:pure-token=LT)
expireat ; -3 ; write fast ; keyspace write fast ; 1.2.0 ; generic ; 1 1 1 RW update ; ; ; key:key unix-time-seconds:unix-time condition:oneof@7.0.0?(nx:pure-token=NX xx:pure-token=XX gt:pure-token=GT lt:pure-token=LT)
expiretime ; 2 ; readonly fast ; keyspace read fast ; 7.0.0 ; generic ; 1 1 1 RO access ; ; ; key:key
failover ; -1 ; admin noscript stale ; admin slow dangerous ; 6.2.0 ; server ; ; ; ; target:block=TO?(host:string port:integer force:pure-token=FORCE?) abort:pure-token=ABORT? milliseconds:integer=TIMEOUT?
fcall ; -3 ; noscript stale skip_monitor no_mandatory_keys movablekeys ; slow scripting ; 7.0.0 ; scripting ; ; ; ; function:string numkeys:integer key:key?* arg:string?*
fcall_ro ; -3 ; readonly noscript stale skip_monitor no_mandatory_keys movablekeys ; slow scripting ; 7.0.0 ; scripting ; ; ; ; function:string numkeys:integer key:key?* arg:string?*
flushall ; -1 ; write ; keyspace write slow dangerous ; 1.0.0 ; server ; ; request_policy:all_shards response_policy:all_succeeded ; ; flush-type:oneof?(async:pure-token=ASYNC@4.0.0 sync:pure-token=SYNC@6.2.0)
flushdb ; -1 ; write ; keyspace write slow dangerous ; 1.0.0 ; server ; ; request_policy:all_shards response_policy:all_succeeded ; ; flush-type:oneof?(async:pure-token=ASYNC@4.0.0 sync:pure-token=SYNC@6.2.0)
function ; -2 ; ; slow ; 7.0.0 ; scripting
function|delete ; 3 ; write noscript ; write slow scripting ; 7.0.0 ; scripting ; ; request_policy:all_shards response_policy:all_succeeded ; ; library-name:string
function|dump ; 2 ; noscript ; slow scripting ; 7.0.0 ; scripting
function|flush ; -2 ; write noscript ; write slow scripting ; 7.0.0 ; scripting ; ; request_policy:all_shards response_policy:all_succeeded ; ; flush-type:oneof?(async:pure-token=ASYNC sync:pure-token=SYNC)
function|help ; 2 ; loading stale ; slow scripting ; 7.0.0 ; scripting
function|kill ; 2 ; noscript allow_busy ; slow scripting ; 7.0.0 ; scripting ; ; request_policy:all_shards response_policy:one_succeeded
function|list ; -2 ; noscript ; slow scripting ; 7.0.0 ; scripting ; ; nondeterministic_output_order ; ; library-name-pattern:string=LIBRARYNAME? withcode:pure-token=WITHCODE?
function|load ; -3 ; write denyoom noscript ; write slow scripting ; 7.0.0 ; scripting ; ; request_policy:all_shards response_policy:all_succeeded ; ; replace:pure-token=REPLACE? function-code:string
function|restore ; -3 ; write denyoom noscript ; write slow scripting ; 7.0.0 ; scripting ; ; request_policy:all_shards response_policy:all_succeeded ; ; serialized-value:string policy:oneof?(flush:pure-token=FLUSH append:pure-token=APPEND replace:pure-token=REPLACE)
function|stats ; 2 ; noscript allow_busy ; slow scripting ; 7.0.0 ; scripting ; ; nondeterministic_output request_policy:all_shards response_policy:special
geoadd ; -5 ; write denyoom ; write geo slow ; 3.2.0 ; geo ; 1 1 1 RW update ; ; ; key:key condition:oneof@6.2.0?(nx:pure-token=NX xx:pure-token=XX) change:pure-token=CH@6.2.0? data:block*(longitude:double latitude:double member:string)
geodist ; -4 ; readonly ; read geo slow ; 3.2.0 ; geo ; 1 1 1 RO access ; ; ; key:key member1:string member2:string unit:oneof?(m:pure-token=M km:pure-token=KM ft:pure-token=FT mi:pure-token=MI)
geohash ; -2 ; readonly ; read geo slow ; 3.2.0 ; geo ; 1 1 1 RO access ; ; ; key:key member:string?*
geopos ; -2 ; readonly ; read geo slow ; 3.2.0 ; geo ; 1 1 1 RO access ; ; ; key:key member:string?*
georadius ; -6 ; write denyoom movablekeys ; write geo slow ; 3.2.0 ; geo ; ; ; 6.2.0 \`GEOSEARCH\` and \`GEOSEARCHSTORE\` with the \`BYRADIUS\` argument ; key:key longitude:double latitude:double radius:double unit:oneof(m:pure-token=M km:pure-token=KM ft:pure-token=FT mi:pure-token=MI) withcoord:pure-token=WITHCOORD? withdist:pure-token=WITHDIST? withhash:pure-token=WITHHASH? count-block:block?(count:integer=COUNT any:pure-token=ANY@6.2.0?) order:oneof?(asc:pure-token=ASC desc:pure-token=DESC) store:oneof?(storekey:key~"key"=STORE#1 storedistkey:key~"key"=STOREDIST#2)
georadius_ro ; -6 ; readonly ; read geo slow ; 3.2.10 ; geo ; 1 1 1 RO access ; ; 6.2.0 \`GEOSEARCH\` with the \`BYRADIUS\` argument ; key:key longitude:double latitude:double radius:double unit:oneof(m:pure-token=M km:pure-token=KM ft:pure-token=FT mi:pure-token=MI) withcoord:pure-token=WITHCOORD? withdist:pure-token=WITHDIST? withhash:pure-token=WITHHASH? count-block:block?(count:integer=COUNT any:pure-token=ANY@6.2.0?) order:oneof?(asc:pure-token=ASC desc:pure-token=DESC)
georadiusbymember ; -5 ; write denyoom movablekeys ; write geo slow ; 3.2.0 ; geo ; ; ; 6.2.0 \`GEOSEARCH\` and \`GEOSEARCHSTORE\` with the \`BYRADIUS\` and \`FROMMEMBER\` arguments ; key:key member:string radius:double unit:oneof(m:pure-token=M km:pure-token=KM ft:pure-token=FT mi:pure-token=MI) withcoord:pure-token=WITHCOORD? withdist:pure-token=WITHDIST? withhash:pure-token=WITHHASH? count-block:block?(count:integer=COUNT any:pure-token=ANY?) order:oneof?(asc:pure-token=ASC desc:pure-token=DESC) store:oneof?(storekey:key~"key"=STORE#1 storedistkey:key~"key"=STOREDIST#2)
georadiusbymember_ro ; -5 ; readonly ; read geo slow ; 3.2.10 ; geo ; 1 1 1 RO access ; ; 6.2.0 \`GEOSEARCH\` with the \`BYRADIUS\` and \`FROMMEMBER\` arguments ; key:key member:string radius:double unit:oneof(m:pure-token=M km:pure-token=KM ft:pure-token=FT mi:pure-token=MI) withcoord:pure-token=WITHCOORD? withdist:pure-token=WITHDIST? withhash:pure-token=WITHHASH? count-block:block?(count:integer=COUNT any:pure-token=ANY?) order:oneof?(asc:pure-token=ASC desc:pure-token=DESC)
geosearch ; -7 ; readonly ; read geo slow ; 6.2.0 ; geo ; 1 1 1 RO access ; ; ; key:key from:oneof(member:string=FROMMEMBER fromlonlat:block=FROMLONLAT(longitude:double latitude:double)) by:oneof(circle:block(radius:double=BYRADIUS unit:oneof(m:pure-token=M km:pure-token=KM ft:pure-token=FT mi:pure-token=MI)) box:block(width:double=BYBOX height:double unit:oneof(m:pure-token=M km:pure-token=KM ft:pure-token=FT mi:pure-token=MI))) order:oneof?(asc:pure-token=ASC desc:pure-token=DESC) count-block:block?(count:integer=COUNT any:pure-token=ANY?) withcoord:pure-token=WITHCOORD? withdist:pure-token=WITHDIST? withhash:pure-token=WITHHASH?
geosearchstore ; -8 ; write denyoom ; write geo slow ; 6.2.0 ; geo ; 1 1 1 OW update, 2 2 1 RO access ; ; ; destination:key source:key#1 from:oneof(member:string=FROMMEMBER fromlonlat:block=FROMLONLAT(longitude:double latitude:double)) by:oneof(circle:block(radius:double=BYRADIUS unit:oneof(m:pure-token=M km:pure-token=KM ft:pure-token=FT mi:pure-token=MI)) box:block(width:double=BYBOX height:double unit:oneof(m:pure-token=M km:pure-token=KM ft:pure-token=FT mi:pure-token=MI))) order:oneof?(asc:pure-token=ASC desc:pure-token=DESC) count-block:block?(count:integer=COUNT any:pure-token=ANY?) storedist:pure-token=STOREDIST?
get ; 2 ; readonly fast ; read string fast ; 1.0.0 ; string ; 1 1 1 RO access ; ; ; key:key
getbit ; 3 ; readonly fast ; read bitmap fast ; 2.2.0 ; bitmap ; 1 1 1 RO access ; ; ; key:key offset:integer
getdel ; 2 ; write fast ; write string fast ; 6.2.0 ; string ; 1 1 1 RW access delete ; ; ; key:key
getex ; -2 ; write fast ; write string fast ; 6.2.0 ; string ; 1 1 1 RW access update ; ; ; key:key expiration:oneof?(seconds:integer=EX milliseconds:integer=PX unix-time-seconds:unix-time=EXAT unix-time-milliseconds:unix-time=PXAT persist:pure-token=PERSIST)
getrange ; 4 ; readonly ; read string slow ; 2.4.0 ; string ; 1 1 1 RO access ; ; ; key:key start:integer end:integer
getset ; 3 ; write denyoom fast ; write string fast ; 1.0.0 ; string ; 1 1 1 RW access update ; ; 6.2.0 \`SET\` with the \`!GET\` argument ; key:key value:string
hdel ; -3 ; write fast ; write hash fast ; 2.0.0 ; hash ; 1 1 1 RW delete ; ; ; key:key field:string*
hello ; -1 ; noscript loading stale fast no_auth allow_busy ; fast connection ; 6.0.0 ; connection ; ; ; ; arguments:block?(protover:integer auth:block=AUTH?(username:string password:string) clientname:string=SETNAME?)
hexists ; 3 ; readonly fast ; read hash fast ; 2.0.0 ; hash ; 1 1 1 RO ; ; ; key:key field:string
hexpire ; -6 ; write fast ; write hash fast ; 7.4.0 ; hash ; 1 1 1 RW update ; ; ; key:key seconds:integer condition:oneof?(nx:pure-token=NX xx:pure-token=XX gt:pure-token=GT lt:pure-token=LT) fields:block=FIELDS(numfields:integer field:string*)
hexpireat ; -6 ; write fast ; write hash fast ; 7.4.0 ; hash ; 1 1 1 RW update ; ; ; key:key unix-time-seconds:unix-time condition:oneof?(nx:pure-token=NX xx:pure-token=XX gt:pure-token=GT lt:pure-token=LT) fields:block=FIELDS(numfields:integer field:string*)
hexpiretime ; -5 ; readonly fast ; read hash fast ; 7.4.0 ; hash ; 1 1 1 RO access ; ; ; key:key fields:block=FIELDS(numfields:integer field:string*)
hget ; 3 ; readonly fast ; read hash fast ; 2.0.0 ; hash ; 1 1 1 RO access ; ; ; key:key field:string
hgetall ; 2 ; readonly ; read hash slow ; 2.0.0 ; hash ; 1 1 1 RO access ; nondeterministic_output_order ; ; key:key
hgetdel ; -5 ; write fast ; write hash fast ; 8.0.0 ; hash ; 1 1 1 RW access delete ; ; ; key:key fields:block=FIELDS(numfields:integer field:string*)
hgetex ; -5 ; write fast ; write hash fast ; 8.0.0 ; hash ; 1 1 1 RW access update ; ; ; key:key expiration:oneof?(seconds:integer=EX milliseconds:integer=PX unix-time-seconds:unix-time=EXAT unix-time-milliseconds:unix-time=PXAT persist:pure-token=PERSIST) fields:block=FIELDS(numfields:integer field:string*)
hincrby ; 4 ; write denyoom fast ; write hash fast ; 2.0.0 ; hash ; 1 1 1 RW access update ; ; ; key:key field:string increment:integer
hincrbyfloat ; 4 ; write denyoom fast ; write hash fast ; 2.6.0 ; hash ; 1 1 1 RW access update ; ; ; key:key field:string increment:double
hkeys ; 2 ; readonly ; read hash slow ; 2.0.0 ; hash ; 1 1 1 RO access ; nondeterministic_output_order ; ; key:key
hlen ; 2 ; readonly fast ; read hash fast ; 2.0.0 ; hash ; 1 1 1 RO ; ; ; key:key
hmget ; -3 ; readonly fast ; read hash fast ; 2.0.0 ; hash ; 1 1 1 RO access ; ; ; key:key field:string*
hmset ; -4 ; write denyoom fast ; write hash fast ; 2.0.0 ; hash ; 1 1 1 RW update ; ; 4.0.0 \`HSET\` with multiple field-value pairs ; key:key data:block*(field:string value:string)
hotkeys ; -2 ; ; slow ; 8.6.0 ; server
hotkeys|get ; 2 ; admin noscript ; admin slow dangerous ; 8.6.0 ; server ; ; nondeterministic_output request_policy:special response_policy:special
hotkeys|help ; 2 ; loading stale ; slow ; 8.6.1 ; server
hotkeys|reset ; 2 ; admin noscript ; admin slow dangerous ; 8.6.0 ; server ; ; request_policy:special
hotkeys|start ; -2 ; admin noscript ; admin slow dangerous ; 8.6.0 ; server ; ; request_policy:special ; ; metrics:block=METRICS(count:integer cpu:pure-token=CPU? net:pure-token=NET?) k:integer=COUNT? seconds:integer=DURATION? ratio:integer=SAMPLE? slots:block=SLOTS?(count:integer slot:integer*)
hotkeys|stop ; 2 ; admin noscript ; admin slow dangerous ; 8.6.0 ; server ; ; request_policy:special
hpersist ; -5 ; write fast ; write hash fast ; 7.4.0 ; hash ; 1 1 1 RW update ; ; ; key:key fields:block=FIELDS(numfields:integer field:string*)
hpexpire ; -6 ; write fast ; write hash fast ; 7.4.0 ; hash ; 1 1 1 RW update ; ; ; key:key milliseconds:integer condition:oneof?(nx:pure-token=NX xx:pure-token=XX gt:pure-token=GT lt:pure-token=LT) fields:block=FIELDS(numfields:integer field:string*)
hpexpireat ; -6 ; write fast ; write hash fast ; 7.4.0 ; hash ; 1 1 1 RW update ; ; ; key:key unix-time-milliseconds:unix-time condition:oneof?(nx:pure-token=NX xx:pure-token=XX gt:pure-token=GT lt:pure-token=LT) fields:block=FIELDS(numfields:integer field:string*)
hpexpiretime ; -5 ; readonly fast ; read hash fast ; 7.4.0 ; hash ; 1 1 1 RO access ; ; ; key:key fields:block=FIELDS(numfields:integer field:string*)
hpttl ; -5 ; readonly fast ; read hash fast ; 7.4.0 ; hash ; 1 1 1 RO access ; nondeterministic_output ; ; key:key fields:block=FIELDS(numfields:integer field:string*)
hrandfield ; -2 ; readonly ; read hash slow ; 6.2.0 ; hash ; 1 1 1 RO access ; nondeterministic_output ; ; key:key options:block?(count:integer withvalues:pure-token=WITHVALUES?)
hscan ; -3 ; readonly ; read hash slow ; 2.8.0 ; hash ; 1 1 1 RO access ; nondeterministic_output ; ; key:key cursor:integer pattern:pattern=MATCH? count:integer=COUNT? novalues:pure-token=NOVALUES?
hset ; -4 ; write denyoom fast ; write hash fast ; 2.0.0 ; hash ; 1 1 1 RW update ; ; ; key:key data:block*(field:string value:string)
hsetex ; -6 ; write denyoom fast ; write hash fast ; 8.0.0 ; hash ; 1 1 1 RW update ; ; ; key:key condition:oneof?(fnx:pure-token=FNX fxx:pure-token=FXX) expiration:oneof?(seconds:integer=EX milliseconds:integer=PX unix-time-seconds:unix-time=EXAT unix-time-milliseconds:unix-time=PXAT keepttl:pure-token=KEEPTTL) fields:block=FIELDS(numfields:integer data:block*(field:string value:string))
hsetnx ; 4 ; write denyoom fast ; write hash fast ; 2.0.0 ; hash ; 1 1 1 RW insert ; ; ; key:key field:string value:string
hstrlen ; 3 ; readonly fast ; read hash fast ; 3.2.0 ; hash ; 1 1 1 RO ; ; ; key:key field:string
httl ; -5 ; readonly fast ; read hash fast ; 7.4.0 ; hash ; 1 1 1 RO access ; nondeterministic_output ; ; key:key fields:block=FIELDS(numfields:integer field:string*)
hvals ; 2 ; readonly ; read hash slow ; 2.0.0 ; hash ; 1 1 1 RO access ; nondeterministic_output_order ; ; key:key
incr ; 2 ; write denyoom fast ; write string fast ; 1.0.0 ; string ; 1 1 1 RW access update ; ; ; key:key
incrby ; 3 ; write denyoom fast ; write string fast ; 1.0.0 ; string ; 1 1 1 RW access update ; ; ; key:key increment:integer
incrbyfloat ; 3 ; write denyoom fast ; write string fast ; 2.6.0 ; string ; 1 1 1 RW access update ; ; ; key:key increment:double
increx ; -2 ; write denyoom fast ; write string fast ; 8.8.0 ; string ; 1 1 1 RW access update ; ; ; key:key increment:oneof?(float:double=BYFLOAT integer:integer=BYINT) saturate:pure-token=SATURATE? lowerbound:string=LBOUND? upperbound:string=UBOUND? expiration:oneof?(seconds:integer=EX milliseconds:integer=PX unix-time-seconds:unix-time=EXAT unix-time-milliseconds:unix-time=PXAT persist:pure-token=PERSIST) enx:pure-token=ENX?
info ; -1 ; loading stale ; slow dangerous ; 1.0.0 ; server ; ; nondeterministic_output request_policy:all_shards response_policy:special ; ; section:string?*
keys ; 2 ; readonly ; keyspace read slow dangerous ; 1.0.0 ; generic ; ; request_policy:all_shards nondeterministic_output_order ; ; pattern:pattern
lastsave ; 1 ; loading stale fast ; admin fast dangerous ; 1.0.0 ; server ; ; nondeterministic_output
latency ; -2 ; ; slow ; 2.8.13 ; server
latency|doctor ; 2 ; admin noscript loading stale ; admin slow dangerous ; 2.8.13 ; server ; ; nondeterministic_output request_policy:all_nodes response_policy:special
latency|graph ; 3 ; admin noscript loading stale ; admin slow dangerous ; 2.8.13 ; server ; ; nondeterministic_output request_policy:all_nodes response_policy:special ; ; event:string
latency|help ; 2 ; loading stale ; slow ; 2.8.13 ; server
latency|histogram ; -2 ; admin noscript loading stale ; admin slow dangerous ; 7.0.0 ; server ; ; nondeterministic_output request_policy:all_nodes response_policy:special ; ; command:string?*
latency|history ; 3 ; admin noscript loading stale ; admin slow dangerous ; 2.8.13 ; server ; ; nondeterministic_output request_policy:all_nodes response_policy:special ; ; event:string
latency|latest ; 2 ; admin noscript loading stale ; admin slow dangerous ; 2.8.13 ; server ; ; nondeterministic_output request_policy:all_nodes response_policy:special
latency|reset ; -2 ; admin noscript loading stale ; admin slow dangerous ; 2.8.13 ; server ; ; request_policy:all_nodes response_policy:agg_sum ; ; event:string?*
lcs ; -3 ; readonly ; read string slow ; 7.0.0 ; string ; 1 2 1 RO access ; ; ; key1:key key2:key len:pure-token=LEN? idx:pure-token=IDX? min-match-len:integer=MINMATCHLEN? withmatchlen:pure-token=WITHMATCHLEN?
lindex ; 3 ; readonly ; read list slow ; 1.0.0 ; list ; 1 1 1 RO access ; ; ; key:key index:integer
linsert ; 5 ; write denyoom ; write list slow ; 2.2.0 ; list ; 1 1 1 RW insert ; ; ; key:key where:oneof(before:pure-token=BEFORE after:pure-token=AFTER) pivot:string element:string
llen ; 2 ; readonly fast ; read list fast ; 1.0.0 ; list ; 1 1 1 RO ; ; ; key:key
lmove ; 5 ; write denyoom ; write list slow ; 6.2.0 ; list ; 1 1 1 RW access delete, 2 2 1 RW insert ; ; ; source:key destination:key#1 wherefrom:oneof(left:pure-token=LEFT right:pure-token=RIGHT) whereto:oneof(left:pure-token=LEFT right:pure-token=RIGHT)
lmpop ; -4 ; write movablekeys ; write list slow ; 7.0.0 ; list ; ; ; ; numkeys:integer key:key* where:oneof(left:pure-token=LEFT right:pure-token=RIGHT) count:integer=COUNT?
lolwut ; -1 ; readonly fast ; read fast ; 5.0.0 ; server ; ; ; ; version:integer=VERSION?
lpop ; -2 ; write fast ; write list fast ; 1.0.0 ; list ; 1 1 1 RW access delete ; ; ; key:key count:integer@6.2.0?
lpos ; -3 ; readonly ; read list slow ; 6.0.6 ; list ; 1 1 1 RO access ; ; ; key:key element:string rank:integer=RANK? num-matches:integer=COUNT? len:integer=MAXLEN?
lpush ; -3 ; write denyoom fast ; write list fast ; 1.0.0 ; list ; 1 1 1 RW insert ; ; ; key:key element:string*
lpushx ; -3 ; write denyoom fast ; write list fast ; 2.2.0 ; list ; 1 1 1 RW insert ; ; ; key:key element:string*
lrange ; 4 ; readonly ; read list slow ; 1.0.0 ; list ; 1 1 1 RO access ; ; ; key:key start:integer stop:integer
lrem ; 4 ; write ; write list slow ; 1.0.0 ; list ; 1 1 1 RW delete ; ; ; key:key count:integer element:string
lset ; 4 ; write denyoom ; write list slow ; 1.0.0 ; list ; 1 1 1 RW update ; ; ; key:key index:integer element:string
ltrim ; 4 ; write ; write list slow ; 1.0.0 ; list ; 1 1 1 RW delete ; ; ; key:key start:integer stop:integer
memory ; -2 ; ; slow ; 4.0.0 ; server
memory|doctor ; 2 ; ; slow ; 4.0.0 ; server ; ; nondeterministic_output request_policy:all_shards response_policy:special
memory|help ; 2 ; loading stale ; slow ; 4.0.0 ; server
memory|malloc-stats ; 2 ; ; slow ; 4.0.0 ; server ; ; nondeterministic_output request_policy:all_shards response_policy:special
memory|purge ; 2 ; ; slow ; 4.0.0 ; server ; ; request_policy:all_shards response_policy:all_succeeded
memory|stats ; 2 ; ; slow ; 4.0.0 ; server ; ; nondeterministic_output request_policy:all_shards response_policy:special
memory|usage ; -3 ; readonly ; read slow ; 4.0.0 ; server ; 2 2 1 RO ; ; ; key:key count:integer=SAMPLES?
mget ; -2 ; readonly fast ; read string fast ; 1.0.0 ; string ; 1 -1 1 RO access ; request_policy:multi_shard ; ; key:key*
migrate ; -6 ; write movablekeys ; keyspace write slow dangerous ; 2.6.0 ; generic ; ; nondeterministic_output ; ; host:string port:integer key-selector:oneof(key:key empty-string:pure-token="") destination-db:integer timeout:integer copy:pure-token=COPY@3.0.0? replace:pure-token=REPLACE@3.0.0? authentication:oneof?(auth:string~"password"=AUTH@4.0.7 auth2:block=AUTH2@6.0.0(username:string password:string)) keys:key~"key"=KEYS#1@3.0.6?*
module ; -2 ; ; slow ; 4.0.0 ; server
module|help ; 2 ; loading stale ; slow ; 5.0.0 ; server
module|list ; 2 ; admin noscript ; admin slow dangerous ; 4.0.0 ; server ; ; nondeterministic_output_order
module|load ; -3 ; admin noscript no_async_loading ; admin slow dangerous ; 4.0.0 ; server ; ; ; ; path:string arg:string?*
module|loadex ; -3 ; admin noscript no_async_loading ; admin slow dangerous ; 7.0.0 ; server ; ; ; ; path:string configs:block=CONFIG?*+(name:string value:string) args:string=ARGS?*
module|unload ; 3 ; admin noscript no_async_loading ; admin slow dangerous ; 4.0.0 ; server ; ; ; ; name:string
monitor ; 1 ; admin noscript loading stale ; admin slow dangerous ; 1.0.0 ; server
move ; 3 ; write fast ; keyspace write fast ; 1.0.0 ; generic ; 1 1 1 RW access update ; ; ; key:key db:integer
mset ; -3 ; write denyoom ; write string slow ; 1.0.1 ; string ; 1 -1 2 OW update ; request_policy:multi_shard response_policy:all_succeeded ; ; data:block*(key:key value:string)
msetex ; -4 ; write denyoom movablekeys ; write string slow ; 8.4.0 ; string ; ; request_policy:multi_shard response_policy:all_succeeded ; ; numkeys:integer data:block*(key:key value:string) condition:oneof?(nx:pure-token=NX xx:pure-token=XX) expiration:oneof?(seconds:integer=EX milliseconds:integer=PX unix-time-seconds:unix-time=EXAT unix-time-milliseconds:unix-time=PXAT keepttl:pure-token=KEEPTTL)
msetnx ; -3 ; write denyoom ; write string slow ; 1.0.1 ; string ; 1 -1 2 OW insert ; ; ; data:block*(key:key value:string)
multi ; 1 ; noscript loading stale fast allow_busy ; fast transaction ; 1.2.0 ; transactions
object ; -2 ; ; slow ; 2.2.3 ; generic
object|encoding ; 3 ; readonly ; keyspace read slow ; 2.2.3 ; generic ; 2 2 1 RO ; nondeterministic_output ; ; key:key
object|freq ; 3 ; readonly ; keyspace read slow ; 4.0.0 ; generic ; 2 2 1 RO ; nondeterministic_output ; ; key:key
object|help ; 2 ; loading stale ; keyspace slow ; 6.2.0 ; generic
object|idletime ; 3 ; readonly ; keyspace read slow ; 2.2.3 ; generic ; 2 2 1 RO ; nondeterministic_output ; ; key:key
object|refcount ; 3 ; readonly ; keyspace read slow ; 2.2.3 ; generic ; 2 2 1 RO ; nondeterministic_output ; ; key:key
persist ; 2 ; write fast ; keyspace write fast ; 2.2.0 ; generic ; 1 1 1 RW update ; ; ; key:key
pexpire ; -3 ; write fast ; keyspace write fast ; 2.6.0 ; generic ; 1 1 1 RW update ; ; ; key:key milliseconds:integer condition:oneof@7.0.0?(nx:pure-token=NX xx:pure-token=XX gt:pure-token=GT lt:pure-token=LT)
pexpireat ; -3 ; write fast ; keyspace write fast ; 2.6.0 ; generic ; 1 1 1 RW update ; ; ; key:key unix-time-milliseconds:unix-time condition:oneof@7.0.0?(nx:pure-token=NX xx:pure-token=XX gt:pure-token=GT lt:pure-token=LT)
pexpiretime ; 2 ; readonly fast ; keyspace read fast ; 7.0.0 ; generic ; 1 1 1 RO access ; ; ; key:key
pfadd ; -2 ; write denyoom fast ; write hyperloglog fast ; 2.8.9 ; hyperloglog ; 1 1 1 RW insert ; ; ; key:key element:string?*
pfcount ; -2 ; readonly ; read hyperloglog slow ; 2.8.9 ; hyperloglog ; 1 -1 1 RW access ; ; ; key:key*
pfdebug ; 3 ; write denyoom admin ; write hyperloglog admin slow dangerous ; 2.8.9 ; hyperloglog ; 2 2 1 RW access ; ; ; subcommand:string key:key
pfmerge ; -2 ; write denyoom ; write hyperloglog slow ; 2.8.9 ; hyperloglog ; 1 1 1 RW access insert, 2 -1 1 RO access ; ; ; destkey:key sourcekey:key#1?*
pfselftest ; 1 ; admin ; hyperloglog admin slow dangerous ; 2.8.9 ; hyperloglog
ping ; -1 ; fast ; fast connection ; 1.0.0 ; connection ; ; request_policy:all_shards response_policy:all_succeeded ; ; message:string?
psetex ; 4 ; write denyoom ; write string slow ; 2.6.0 ; string ; 1 1 1 OW update ; ; 2.6.12 \`SET\` with the \`PX\` argument ; key:key milliseconds:integer value:string
psubscribe ; -2 ; denyoom pubsub noscript loading stale ; pubsub slow ; 2.0.0 ; pubsub ; ; ; ; pattern:pattern*
psync ; -3 ; admin noscript no_async_loading no_multi ; admin slow dangerous ; 2.8.0 ; server ; ; ; ; replicationid:string offset:integer
pttl ; 2 ; readonly fast ; keyspace read fast ; 2.6.0 ; generic ; 1 1 1 RO access ; nondeterministic_output ; ; key:key
publish ; 3 ; pubsub loading stale fast ; pubsub fast ; 2.0.0 ; pubsub ; ; ; ; channel:string message:string
pubsub ; -2 ; ; slow ; 2.8.0 ; pubsub
pubsub|channels ; -2 ; pubsub loading stale ; pubsub slow ; 2.8.0 ; pubsub ; ; ; ; pattern:pattern?
pubsub|help ; 2 ; loading stale ; slow ; 6.2.0 ; pubsub
pubsub|numpat ; 2 ; pubsub loading stale ; pubsub slow ; 2.8.0 ; pubsub
pubsub|numsub ; -2 ; pubsub loading stale ; pubsub slow ; 2.8.0 ; pubsub ; ; ; ; channel:string?*
pubsub|shardchannels ; -2 ; pubsub loading stale ; pubsub slow ; 7.0.0 ; pubsub ; ; ; ; pattern:pattern?
pubsub|shardnumsub ; -2 ; pubsub loading stale ; pubsub slow ; 7.0.0 ; pubsub ; ; ; ; shardchannel:string?*
punsubscribe ; -1 ; pubsub noscript loading stale ; pubsub slow ; 2.0.0 ; pubsub ; ; ; ; pattern:pattern?*
quit ; -1 ; noscript loading stale fast no_auth allow_busy ; fast connection ; 1.0.0 ; connection ; ; ; 7.2.0 just closing the connection
randomkey ; 1 ; readonly ; keyspace read slow ; 1.0.0 ; generic ; ; request_policy:all_shards response_policy:special nondeterministic_output
readonly ; 1 ; loading stale fast ; fast connection ; 3.0.0 ; cluster
readwrite ; 1 ; loading stale fast ; fast connection ; 3.0.0 ; cluster
rename ; 3 ; write ; keyspace write slow ; 1.0.0 ; generic ; 1 1 1 RW access delete, 2 2 1 OW update ; ; ; key:key newkey:key#1
renamenx ; 3 ; write fast ; keyspace write fast ; 1.0.0 ; generic ; 1 1 1 RW access delete, 2 2 1 OW insert ; ; ; key:key newkey:key#1
replconf ; -1 ; admin noscript loading stale allow_busy ; admin slow dangerous ; 3.0.0 ; server
replicaof ; 3 ; admin noscript stale no_async_loading ; admin slow dangerous ; 5.0.0 ; server ; ; ; ; args:oneof(host-port:block(host:string port:integer) no-one:block(no:pure-token=NO one:pure-token=ONE))
reset ; 1 ; noscript loading stale fast no_auth allow_busy ; fast connection ; 6.2.0 ; connection
restore ; -4 ; write denyoom ; keyspace write slow dangerous ; 2.6.0 ; generic ; 1 1 1 OW update ; ; ; key:key ttl:integer serialized-value:string replace:pure-token=REPLACE@3.0.0? absttl:pure-token=ABSTTL@5.0.0? seconds:integer=IDLETIME@5.0.0? frequency:integer=FREQ@5.0.0?
restore-asking ; -4 ; write denyoom asking ; keyspace write slow dangerous ; 3.0.0 ; server ; 1 1 1 OW update ; ; ; key:key ttl:integer serialized-value:string replace:pure-token=REPLACE@3.0.0? absttl:pure-token=ABSTTL@5.0.0? seconds:integer=IDLETIME@5.0.0? frequency:integer=FREQ@5.0.0?
role ; 1 ; noscript loading stale fast ; admin fast dangerous ; 2.8.12 ; server
rpop ; -2 ; write fast ; write list fast ; 1.0.0 ; list ; 1 1 1 RW access delete ; ; ; key:key count:integer@6.2.0?
rpoplpush ; 3 ; write denyoom ; write list slow ; 1.2.0 ; list ; 1 1 1 RW access delete, 2 2 1 RW insert ; ; 6.2.0 \`LMOVE\` with the \`RIGHT\` and \`LEFT\` arguments ; source:key destination:key#1
rpush ; -3 ; write denyoom fast ; write list fast ; 1.0.0 ; list ; 1 1 1 RW insert ; ; ; key:key element:string*
rpushx ; -3 ; write denyoom fast ; write list fast ; 2.2.0 ; list ; 1 1 1 RW insert ; ; ; key:key element:string*
sadd ; -3 ; write denyoom fast ; write set fast ; 1.0.0 ; set ; 1 1 1 RW insert ; ; ; key:key member:string*
save ; 1 ; admin noscript no_async_loading no_multi ; admin slow dangerous ; 1.0.0 ; server
scan ; -2 ; readonly ; keyspace read slow ; 2.8.0 ; generic ; ; nondeterministic_output request_policy:special response_policy:special ; ; cursor:integer pattern:pattern=MATCH? count:integer=COUNT? type:string=TYPE@6.0.0?
scard ; 2 ; readonly fast ; read set fast ; 1.0.0 ; set ; 1 1 1 RO ; ; ; key:key
script ; -2 ; ; slow ; 2.6.0 ; scripting
script|debug ; 3 ; noscript ; slow scripting ; 3.2.0 ; scripting ; ; ; ; mode:oneof(yes:pure-token=YES sync:pure-token=SYNC no:pure-token=NO)
script|exists ; -3 ; noscript ; slow scripting ; 2.6.0 ; scripting ; ; request_policy:all_shards response_policy:agg_logical_and ; ; sha1:string*
script|flush ; -2 ; noscript ; slow scripting ; 2.6.0 ; scripting ; ; request_policy:all_nodes response_policy:all_succeeded ; ; flush-type:oneof@6.2.0?(async:pure-token=ASYNC sync:pure-token=SYNC)
script|help ; 2 ; loading stale ; slow scripting ; 5.0.0 ; scripting
script|kill ; 2 ; noscript allow_busy ; slow scripting ; 2.6.0 ; scripting ; ; request_policy:all_shards response_policy:one_succeeded
script|load ; 3 ; noscript stale ; slow scripting ; 2.6.0 ; scripting ; ; request_policy:all_nodes response_policy:all_succeeded ; ; script:string
sdiff ; -2 ; readonly ; read set slow ; 1.0.0 ; set ; 1 -1 1 RO access ; nondeterministic_output_order ; ; key:key*
sdiffstore ; -3 ; write denyoom ; write set slow ; 1.0.0 ; set ; 1 1 1 OW update, 2 -1 1 RO access ; ; ; destination:key key:key#1*
select ; 2 ; loading stale fast ; fast connection ; 1.0.0 ; connection ; ; ; ; index:integer
set ; -3 ; write denyoom ; write string slow ; 1.0.0 ; string ; 1 1 1 RW access update variable_flags ; ; ; key:key value:string condition:oneof@2.6.12?(nx:pure-token=NX xx:pure-token=XX ifeq-value:string=IFEQ@8.4.0 ifne-value:string=IFNE@8.4.0 ifdeq-digest:integer=IFDEQ@8.4.0 ifdne-digest:integer=IFDNE@8.4.0) get:pure-token=GET@6.2.0? expiration:oneof?(seconds:integer=EX@2.6.12 milliseconds:integer=PX@2.6.12 unix-time-seconds:unix-time=EXAT@6.2.0 unix-time-milliseconds:unix-time=PXAT@6.2.0 keepttl:pure-token=KEEPTTL@6.0.0)
setbit ; 4 ; write denyoom ; write bitmap slow ; 2.2.0 ; bitmap ; 1 1 1 RW access update ; ; ; key:key offset:integer value:integer
setex ; 4 ; write denyoom ; write string slow ; 2.0.0 ; string ; 1 1 1 OW update ; ; 2.6.12 \`SET\` with the \`EX\` argument ; key:key seconds:integer value:string
setnx ; 3 ; write denyoom fast ; write string fast ; 1.0.0 ; string ; 1 1 1 OW insert ; ; 2.6.12 \`SET\` with the \`NX\` argument ; key:key value:string
setrange ; 4 ; write denyoom ; write string slow ; 2.2.0 ; string ; 1 1 1 RW update ; ; ; key:key offset:integer value:string
shutdown ; -1 ; admin noscript loading stale no_multi allow_busy ; admin slow dangerous ; 1.0.0 ; server ; ; ; ; save-selector:oneof?(nosave:pure-token=NOSAVE save:pure-token=SAVE) now:pure-token=NOW@7.0.0? force:pure-token=FORCE@7.0.0? abort:pure-token=ABORT@7.0.0?
sinter ; -2 ; readonly ; read set slow ; 1.0.0 ; set ; 1 -1 1 RO access ; nondeterministic_output_order ; ; key:key*
sintercard ; -3 ; readonly movablekeys ; read set slow ; 7.0.0 ; set ; ; ; ; numkeys:integer key:key* limit:integer=LIMIT?
sinterstore ; -3 ; write denyoom ; write set slow ; 1.0.0 ; set ; 1 1 1 OW update, 2 -1 1 RO access ; ; ; destination:key key:key#1*
sismember ; 3 ; readonly fast ; read set fast ; 1.0.0 ; set ; 1 1 1 RO ; ; ; key:key member:string
slaveof ; 3 ; admin noscript stale no_async_loading ; admin slow dangerous ; 1.0.0 ; server ; ; ; 5.0.0 \`REPLICAOF\` ; args:oneof(host-port:block(host:string port:integer) no-one:block(no:pure-token=NO one:pure-token=ONE))
slowlog ; -2 ; ; slow ; 2.2.12 ; server
slowlog|get ; -2 ; admin loading stale ; admin slow dangerous ; 2.2.12 ; server ; ; request_policy:all_nodes nondeterministic_output ; ; count:integer?
slowlog|help ; 2 ; loading stale ; slow ; 6.2.0 ; server
slowlog|len ; 2 ; admin loading stale ; admin slow dangerous ; 2.2.12 ; server ; ; request_policy:all_nodes response_policy:agg_sum nondeterministic_output
slowlog|reset ; 2 ; admin loading stale ; admin slow dangerous ; 2.2.12 ; server ; ; request_policy:all_nodes response_policy:all_succeeded
smembers ; 2 ; readonly ; read set slow ; 1.0.0 ; set ; 1 1 1 RO access ; nondeterministic_output_order ; ; key:key
smismember ; -3 ; readonly fast ; read set fast ; 6.2.0 ; set ; 1 1 1 RO access ; ; ; key:key member:string*
smove ; 4 ; write fast ; write set fast ; 1.0.0 ; set ; 1 1 1 RW access delete, 2 2 1 RW insert ; ; ; source:key destination:key#1 member:string
sort ; -2 ; write denyoom movablekeys ; write set sortedset list slow dangerous ; 1.0.0 ; generic ; ; ; ; key:key by-pattern:pattern~"pattern"=BY#1? limit:block=LIMIT?(offset:integer count:integer) get-pattern:pattern~"pattern"=GET#1?*+ order:oneof?(asc:pure-token=ASC desc:pure-token=DESC) sorting:pure-token=ALPHA? destination:key=STORE#2?
sort_ro ; -2 ; readonly movablekeys ; read set sortedset list slow dangerous ; 7.0.0 ; generic ; ; ; ; key:key by-pattern:pattern~"pattern"=BY#1? limit:block=LIMIT?(offset:integer count:integer) get-pattern:pattern~"pattern"=GET#1?*+ order:oneof?(asc:pure-token=ASC desc:pure-token=DESC) sorting:pure-token=ALPHA?
spop ; -2 ; write fast ; write set fast ; 1.0.0 ; set ; 1 1 1 RW access delete ; nondeterministic_output ; ; key:key count:integer@3.2.0?
spublish ; 3 ; pubsub loading stale fast ; pubsub fast ; 7.0.0 ; pubsub ; 1 1 1 not_key ; ; ; shardchannel:string message:string
srandmember ; -2 ; readonly ; read set slow ; 1.0.0 ; set ; 1 1 1 RO access ; nondeterministic_output ; ; key:key count:integer@2.6.0?
srem ; -3 ; write fast ; write set fast ; 1.0.0 ; set ; 1 1 1 RW delete ; ; ; key:key member:string*
sscan ; -3 ; readonly ; read set slow ; 2.8.0 ; set ; 1 1 1 RO access ; nondeterministic_output ; ; key:key cursor:integer pattern:pattern=MATCH? count:integer=COUNT?
ssubscribe ; -2 ; denyoom pubsub noscript loading stale ; pubsub slow ; 7.0.0 ; pubsub ; 1 -1 1 not_key ; ; ; shardchannel:string*
strlen ; 2 ; readonly fast ; read string fast ; 2.2.0 ; string ; 1 1 1 RO ; ; ; key:key
subscribe ; -2 ; denyoom pubsub noscript loading stale ; pubsub slow ; 2.0.0 ; pubsub ; ; ; ; channel:string*
substr ; 4 ; readonly ; read string slow ; 1.0.0 ; string ; 1 1 1 RO access ; ; 2.0.0 \`GETRANGE\` ; key:key start:integer end:integer
sunion ; -2 ; readonly ; read set slow ; 1.0.0 ; set ; 1 -1 1 RO access ; nondeterministic_output_order ; ; key:key*
sunionstore ; -3 ; write denyoom ; write set slow ; 1.0.0 ; set ; 1 1 1 OW update, 2 -1 1 RO access ; ; ; destination:key key:key#1*
sunsubscribe ; -1 ; pubsub noscript loading stale ; pubsub slow ; 7.0.0 ; pubsub ; 1 -1 1 not_key ; ; ; shardchannel:string?*
swapdb ; 3 ; write fast ; keyspace write fast dangerous ; 4.0.0 ; server ; ; ; ; index1:integer index2:integer
sync ; 1 ; admin noscript no_async_loading no_multi ; admin slow dangerous ; 1.0.0 ; server
time ; 1 ; loading stale fast ; fast ; 2.6.0 ; server ; ; nondeterministic_output
touch ; -2 ; readonly fast ; keyspace read fast ; 3.2.1 ; generic ; 1 -1 1 RO ; request_policy:multi_shard response_policy:agg_sum ; ; key:key*
trimslots ; -5 ; write ; keyspace write slow dangerous ; 8.4.0 ; server ; ; ; ; ranges:block=RANGES(numranges:integer slots:block*(startslot:integer endslot:integer))
ttl ; 2 ; readonly fast ; keyspace read fast ; 1.0.0 ; generic ; 1 1 1 RO access ; nondeterministic_output ; ; key:key
type ; 2 ; readonly fast ; keyspace read fast ; 1.0.0 ; generic ; 1 1 1 RO ; ; ; key:key
unlink ; -2 ; write fast ; keyspace write fast ; 4.0.0 ; generic ; 1 -1 1 RM delete ; request_policy:multi_shard response_policy:agg_sum ; ; key:key*
unsubscribe ; -1 ; pubsub noscript loading stale ; pubsub slow ; 2.0.0 ; pubsub ; ; ; ; channel:string?*
unwatch ; 1 ; noscript loading stale fast allow_busy ; fast transaction ; 2.2.0 ; transactions
wait ; 3 ; blocking ; slow blocking connection ; 3.0.0 ; generic ; ; request_policy:all_shards response_policy:agg_min ; ; numreplicas:integer timeout:integer
waitaof ; 4 ; blocking ; slow blocking connection ; 7.2.0 ; generic ; ; request_policy:all_shards response_policy:agg_min ; ; numlocal:integer numreplicas:integer timeout:integer
watch ; -2 ; noscript loading stale fast allow_busy ; fast transaction ; 2.2.0 ; transactions ; 1 -1 1 RO ; ; ; key:key*
xack ; -4 ; write fast ; write stream fast ; 5.0.0 ; stream ; 1 1 1 RW update ; ; ; key:key group:string id:string*
xackdel ; -6 ; write fast ; write stream fast ; 8.2.0 ; stream ; 1 1 1 RW update delete ; ; ; key:key group:string condition:oneof?(keepref:pure-token=KEEPREF delref:pure-token=DELREF acked:pure-token=ACKED) ids:block=IDS(numids:integer id:string*)
xadd ; -5 ; write denyoom fast ; write stream fast ; 5.0.0 ; stream ; 1 1 1 RW update ; nondeterministic_output ; ; key:key nomkstream:pure-token=NOMKSTREAM@6.2.0? condition:oneof?(keepref:pure-token=KEEPREF delref:pure-token=DELREF acked:pure-token=ACKED) idmp:oneof@8.6.0?(pid:string=IDMPAUTO idmp:block=IDMP(pid:string iid:string)) trim:block?(strategy:oneof(maxlen:pure-token=MAXLEN minid:pure-token=MINID@6.2.0) operator:oneof?(equal:pure-token="=" approximately:pure-token="~") threshold:string count:integer=LIMIT@6.2.0?) id-selector:oneof(auto-id:pure-token="*" id:string) data:block*(field:string value:string)
xautoclaim ; -6 ; write fast ; write stream fast ; 6.2.0 ; stream ; 1 1 1 RW delete ; nondeterministic_output ; ; key:key group:string consumer:string min-idle-time:string start:string count:integer=COUNT? justid:pure-token=JUSTID?
xcfgset ; -2 ; write fast ; write stream fast ; 8.6.0 ; stream ; 1 1 1 RW update ; ; ; key:key idmp-duration:integer=IDMP-DURATION? idmp-maxsize:integer=IDMP-MAXSIZE?
xclaim ; -6 ; write fast ; write stream fast ; 5.0.0 ; stream ; 1 1 1 RW update ; nondeterministic_output ; ; key:key group:string consumer:string min-idle-time:string id:string* ms:integer=IDLE? unix-time-milliseconds:unix-time=TIME? count:integer=RETRYCOUNT? force:pure-token=FORCE? justid:pure-token=JUSTID? lastid:string=LASTID?
xdel ; -3 ; write fast ; write stream fast ; 5.0.0 ; stream ; 1 1 1 RW delete ; ; ; key:key id:string*
xdelex ; -5 ; write fast ; write stream fast ; 8.2.0 ; stream ; 1 1 1 RW delete ; ; ; key:key condition:oneof?(keepref:pure-token=KEEPREF delref:pure-token=DELREF acked:pure-token=ACKED) ids:block=IDS(numids:integer id:string*)
xgroup ; -2 ; ; slow ; 5.0.0 ; stream
xgroup|create ; -5 ; write denyoom ; write stream slow ; 5.0.0 ; stream ; 2 2 1 RW insert ; ; ; key:key group:string id-selector:oneof(id:string new-id:pure-token="$") mkstream:pure-token=MKSTREAM? entriesread:integer~"entries-read"=ENTRIESREAD?
xgroup|createconsumer ; 5 ; write denyoom ; write stream slow ; 6.2.0 ; stream ; 2 2 1 RW insert ; ; ; key:key group:string consumer:string
xgroup|delconsumer ; 5 ; write ; write stream slow ; 5.0.0 ; stream ; 2 2 1 RW delete ; ; ; key:key group:string consumer:string
xgroup|destroy ; 4 ; write ; write stream slow ; 5.0.0 ; stream ; 2 2 1 RW delete ; ; ; key:key group:string
xgroup|help ; 2 ; loading stale ; stream slow ; 5.0.0 ; stream
xgroup|setid ; -5 ; write ; write stream slow ; 5.0.0 ; stream ; 2 2 1 RW update ; ; ; key:key group:string id-selector:oneof(id:string new-id:pure-token="$") entriesread:integer~"entries-read"=ENTRIESREAD?
xidmprecord ; 5 ; write denyoom fast ; write stream fast ; 8.6.2 ; stream ; 1 1 1 RW update ; ; ; key:key pid:string iid:string stream-id:string
xinfo ; -2 ; ; slow ; 5.0.0 ; stream
xinfo|consumers ; 4 ; readonly ; read stream slow ; 5.0.0 ; stream ; 2 2 1 RO access ; nondeterministic_output ; ; key:key group:string
xinfo|groups ; 3 ; readonly ; read stream slow ; 5.0.0 ; stream ; 2 2 1 RO access ; ; ; key:key
xinfo|help ; 2 ; loading stale ; stream slow ; 5.0.0 ; stream
xinfo|stream ; -3 ; readonly ; read stream slow ; 5.0.0 ; stream ; 2 2 1 RO access ; ; ; key:key full-block:block?(full:pure-token=FULL count:integer=COUNT?)
xlen ; 2 ; readonly fast ; read stream fast ; 5.0.0 ; stream ; 1 1 1 RO ; ; ; key:key
xnack ; -7 ; write fast ; write stream fast ; 8.8.0 ; stream ; 1 1 1 RW update ; ; ; key:key group:string mode:oneof(silent:pure-token=SILENT fail:pure-token=FAIL fatal:pure-token=FATAL) ids:block=IDS(numids:integer id:string*) count:integer=RETRYCOUNT? force:pure-token=FORCE?
xpending ; -3 ; readonly ; read stream slow ; 5.0.0 ; stream ; 1 1 1 RO access ; nondeterministic_output ; ; key:key group:string filters:block?(min-idle-time:integer=IDLE@6.2.0? start:string end:string count:integer consumer:string?)
xrange ; -4 ; readonly ; read stream slow ; 5.0.0 ; stream ; 1 1 1 RO access ; ; ; key:key start:string end:string count:integer=COUNT?
xread ; -4 ; readonly blocking movablekeys ; read stream slow blocking ; 5.0.0 ; stream ; ; ; ; count:integer=COUNT? milliseconds:integer=BLOCK? streams:block=STREAMS(key:key* id:string*)
xreadgroup ; -7 ; write blocking movablekeys ; write stream slow blocking ; 5.0.0 ; stream ; ; ; ; group-block:block=GROUP(group:string consumer:string) count:integer=COUNT? milliseconds:integer=BLOCK? min-idle-time:integer=CLAIM? noack:pure-token=NOACK? streams:block=STREAMS(key:key* id:string*)
xrevrange ; -4 ; readonly ; read stream slow ; 5.0.0 ; stream ; 1 1 1 RO access ; ; ; key:key end:string start:string count:integer=COUNT?
xsetid ; -3 ; write denyoom fast ; write stream fast ; 5.0.0 ; stream ; 1 1 1 RW update ; ; ; key:key last-id:string entries-added:integer=ENTRIESADDED@7.0.0? max-deleted-id:string=MAXDELETEDID@7.0.0?
xtrim ; -4 ; write ; write stream slow ; 5.0.0 ; stream ; 1 1 1 RW delete ; nondeterministic_output ; ; key:key trim:block(strategy:oneof(maxlen:pure-token=MAXLEN minid:pure-token=MINID@6.2.0) operator:oneof?(equal:pure-token="=" approximately:pure-token="~") threshold:string count:integer=LIMIT@6.2.0? condition:oneof?(keepref:pure-token=KEEPREF delref:pure-token=DELREF acked:pure-token=ACKED))
zadd ; -4 ; write denyoom fast ; write sortedset fast ; 1.2.0 ; sorted-set ; 1 1 1 RW update ; ; ; key:key condition:oneof@3.0.2?(nx:pure-token=NX xx:pure-token=XX) comparison:oneof@6.2.0?(gt:pure-token=GT lt:pure-token=LT) change:pure-token=CH@3.0.2? increment:pure-token=INCR@3.0.2? data:block*(score:double member:string)
zcard ; 2 ; readonly fast ; read sortedset fast ; 1.2.0 ; sorted-set ; 1 1 1 RO ; ; ; key:key
zcount ; 4 ; readonly fast ; read sortedset fast ; 2.0.0 ; sorted-set ; 1 1 1 RO access ; ; ; key:key min:double max:double
zdiff ; -3 ; readonly movablekeys ; read sortedset slow ; 6.2.0 ; sorted-set ; ; ; ; numkeys:integer key:key* withscores:pure-token=WITHSCORES?
zdiffstore ; -4 ; write denyoom movablekeys ; write sortedset slow ; 6.2.0 ; sorted-set ; ; ; ; destination:key numkeys:integer key:key#1*
zincrby ; 4 ; write denyoom fast ; write sortedset fast ; 1.2.0 ; sorted-set ; 1 1 1 RW access update ; ; ; key:key increment:integer member:string
zinter ; -3 ; readonly movablekeys ; read sortedset slow ; 6.2.0 ; sorted-set ; ; ; ; numkeys:integer key:key* weight:integer=WEIGHTS?* aggregate:oneof=AGGREGATE?(sum:pure-token=SUM min:pure-token=MIN max:pure-token=MAX count:pure-token=COUNT@8.8.0) withscores:pure-token=WITHSCORES?
zintercard ; -3 ; readonly movablekeys ; read sortedset slow ; 7.0.0 ; sorted-set ; ; ; ; numkeys:integer key:key* limit:integer=LIMIT?
zinterstore ; -4 ; write denyoom movablekeys ; write sortedset slow ; 2.0.0 ; sorted-set ; ; ; ; destination:key numkeys:integer key:key#1* weight:integer=WEIGHTS?* aggregate:oneof=AGGREGATE?(sum:pure-token=SUM min:pure-token=MIN max:pure-token=MAX count:pure-token=COUNT@8.8.0)
zlexcount ; 4 ; readonly fast ; read sortedset fast ; 2.8.9 ; sorted-set ; 1 1 1 RO access ; ; ; key:key min:string max:string
zmpop ; -4 ; write movablekeys ; write sortedset slow ; 7.0.0 ; sorted-set ; ; ; ; numkeys:integer key:key* where:oneof(min:pure-token=MIN max:pure-token=MAX) count:integer=COUNT?
zmscore ; -3 ; readonly fast ; read sortedset fast ; 6.2.0 ; sorted-set ; 1 1 1 RO access ; ; ; key:key member:string*
zpopmax ; -2 ; write fast ; write sortedset fast ; 5.0.0 ; sorted-set ; 1 1 1 RW access delete ; ; ; key:key count:integer?
zpopmin ; -2 ; write fast ; write sortedset fast ; 5.0.0 ; sorted-set ; 1 1 1 RW access delete ; ; ; key:key count:integer?
zrandmember ; -2 ; readonly ; read sortedset slow ; 6.2.0 ; sorted-set ; 1 1 1 RO access ; nondeterministic_output ; ; key:key options:block?(count:integer withscores:pure-token=WITHSCORES?)
zrange ; -4 ; readonly ; read sortedset slow ; 1.2.0 ; sorted-set ; 1 1 1 RO access ; ; ; key:key start:string stop:string sortby:oneof@6.2.0?(byscore:pure-token=BYSCORE bylex:pure-token=BYLEX) rev:pure-token=REV@6.2.0? limit:block=LIMIT@6.2.0?(offset:integer count:integer) withscores:pure-token=WITHSCORES?
zrangebylex ; -4 ; readonly ; read sortedset slow ; 2.8.9 ; sorted-set ; 1 1 1 RO access ; ; 6.2.0 \`ZRANGE\` with the \`BYLEX\` argument ; key:key min:string max:string limit:block=LIMIT?(offset:integer count:integer)
zrangebyscore ; -4 ; readonly ; read sortedset slow ; 1.0.5 ; sorted-set ; 1 1 1 RO access ; ; 6.2.0 \`ZRANGE\` with the \`BYSCORE\` argument ; key:key min:double max:double withscores:pure-token=WITHSCORES@2.0.0? limit:block=LIMIT?(offset:integer count:integer)
zrangestore ; -5 ; write denyoom ; write sortedset slow ; 6.2.0 ; sorted-set ; 1 1 1 OW update, 2 2 1 RO access ; ; ; dst:key src:key#1 min:string max:string sortby:oneof?(byscore:pure-token=BYSCORE bylex:pure-token=BYLEX) rev:pure-token=REV? limit:block=LIMIT?(offset:integer count:integer)
zrank ; -3 ; readonly fast ; read sortedset fast ; 2.0.0 ; sorted-set ; 1 1 1 RO access ; ; ; key:key member:string withscore:pure-token=WITHSCORE?
zrem ; -3 ; write fast ; write sortedset fast ; 1.2.0 ; sorted-set ; 1 1 1 RW delete ; ; ; key:key member:string*
zremrangebylex ; 4 ; write ; write sortedset slow ; 2.8.9 ; sorted-set ; 1 1 1 RW delete ; ; ; key:key min:string max:string
zremrangebyrank ; 4 ; write ; write sortedset slow ; 2.0.0 ; sorted-set ; 1 1 1 RW delete ; ; ; key:key start:integer stop:integer
zremrangebyscore ; 4 ; write ; write sortedset slow ; 1.2.0 ; sorted-set ; 1 1 1 RW delete ; ; ; key:key min:double max:double
zrevrange ; -4 ; readonly ; read sortedset slow ; 1.2.0 ; sorted-set ; 1 1 1 RO access ; ; 6.2.0 \`ZRANGE\` with the \`REV\` argument ; key:key start:integer stop:integer withscores:pure-token=WITHSCORES?
zrevrangebylex ; -4 ; readonly ; read sortedset slow ; 2.8.9 ; sorted-set ; 1 1 1 RO access ; ; 6.2.0 \`ZRANGE\` with the \`REV\` and \`BYLEX\` arguments ; key:key max:string min:string limit:block=LIMIT?(offset:integer count:integer)
zrevrangebyscore ; -4 ; readonly ; read sortedset slow ; 2.2.0 ; sorted-set ; 1 1 1 RO access ; ; 6.2.0 \`ZRANGE\` with the \`REV\` and \`BYSCORE\` arguments ; key:key max:double min:double withscores:pure-token=WITHSCORES? limit:block=LIMIT?(offset:integer count:integer)
zrevrank ; -3 ; readonly fast ; read sortedset fast ; 2.0.0 ; sorted-set ; 1 1 1 RO access ; ; ; key:key member:string withscore:pure-token=WITHSCORE?
zscan ; -3 ; readonly ; read sortedset slow ; 2.8.0 ; sorted-set ; 1 1 1 RO access ; nondeterministic_output ; ; key:key cursor:integer pattern:pattern=MATCH? count:integer=COUNT?
zscore ; 3 ; readonly fast ; read sortedset fast ; 1.2.0 ; sorted-set ; 1 1 1 RO access ; ; ; key:key member:string
zunion ; -3 ; readonly movablekeys ; read sortedset slow ; 6.2.0 ; sorted-set ; ; ; ; numkeys:integer key:key* weight:integer=WEIGHTS?* aggregate:oneof=AGGREGATE?(sum:pure-token=SUM min:pure-token=MIN max:pure-token=MAX count:pure-token=COUNT@8.8.0) withscores:pure-token=WITHSCORES?
zunionstore ; -4 ; write denyoom movablekeys ; write sortedset slow ; 2.0.0 ; sorted-set ; ; ; ; destination:key numkeys:integer key:key#1* weight:integer=WEIGHTS?* aggregate:oneof=AGGREGATE?(sum:pure-token=SUM min:pure-token=MIN max:pure-token=MAX count:pure-token=COUNT@8.8.0)
`;
