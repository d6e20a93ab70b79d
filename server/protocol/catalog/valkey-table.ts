/** The commands that Valkey 9.1 has and Redis 8.8 lacks. The columns are those of `redis-table.ts`. */
export const VALKEY_TABLE = `
client|capa ; -3 ; noscript loading stale allow_busy ; slow connection ; 8.0.0 ; connection ; ; ; ; capability:string*
client|import-source ; 3 ; noscript loading stale ; slow connection ; 8.1.0 ; connection ; ; ; ; enabled:oneof(on:pure-token=ON off:pure-token=OFF)
clusterscan ; -2 ; readonly ; keyspace read slow ; 9.1.0 ; cluster ; 1 1 1 not_key ; nondeterministic_output request_policy:special response_policy:special ; ; cursor:string match-pattern:pattern=MATCH? count:integer=COUNT? type:string=TYPE? slot:integer=SLOT?
cluster|cancelslotmigrations ; 2 ; admin stale no_async_loading ; admin slow dangerous ; 9.0.0 ; cluster
cluster|flushslot ; -3 ; write admin no_async_loading ; keyspace write admin slow dangerous ; 9.0.0 ; cluster ; ; ; ; slot:integer flush-type:oneof?(async:pure-token=ASYNC sync:pure-token=SYNC)
cluster|getslotmigrations ; 2 ; admin stale no_async_loading ; admin slow dangerous ; 9.0.0 ; cluster
cluster|migrateslots ; -4 ; admin stale no_async_loading ; admin slow dangerous ; 9.0.0 ; cluster ; ; ; ; migration-group:block*(slotsrange-token:pure-token=SLOTSRANGE range:block*(start-slot:integer end-slot:integer) node-token:pure-token=NODE node-id:string)
commandlog ; -2 ; ; slow ; 8.1.0 ; server
commandlog|get ; 4 ; admin loading stale ; admin slow dangerous ; 8.1.0 ; server ; ; request_policy:all_nodes nondeterministic_output ; ; count:integer type:oneof(slow:pure-token=SLOW large-request:pure-token=LARGE-REQUEST large-reply:pure-token=LARGE-REPLY)
commandlog|help ; 2 ; loading stale ; slow ; 8.1.0 ; server
commandlog|len ; 3 ; admin loading stale ; admin slow dangerous ; 8.1.0 ; server ; ; request_policy:all_nodes response_policy:agg_sum nondeterministic_output ; ; type:oneof(slow:pure-token=SLOW large-request:pure-token=LARGE-REQUEST large-reply:pure-token=LARGE-REPLY)
commandlog|reset ; 3 ; admin loading stale ; admin slow dangerous ; 8.1.0 ; server ; ; request_policy:all_nodes response_policy:all_succeeded ; ; type:oneof(slow:pure-token=SLOW large-request:pure-token=LARGE-REQUEST large-reply:pure-token=LARGE-REPLY)
delifeq ; 3 ; write fast ; write string fast ; 9.0.0 ; string ; 1 1 1 RM delete ; ; ; key:key value:string
script|show ; 3 ; noscript stale ; slow scripting ; 8.0.0 ; scripting ; ; ; ; sha1:string
`;
