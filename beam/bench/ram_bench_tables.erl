%% A table of sessions, two for each user, in ram and in mnesia, with and without an index by user.
-module(ram_bench_tables).

-export([create/1, index/0, fill/1, reads/1, writes/1, settle/0, index_bytes/1]).

-record(session, {id, user, expires, data}).

-define(CALLS_PER_PASS, 200).

%% `Nodes' get mnesia's copies.
create(Nodes) ->
    Shared = [{record_name, session}, {attributes, record_info(fields, session)},
              {ram_copies, Nodes}],
    {atomic, ok} = mnesia:create_table(indexed, [{index, [user]} | Shared]),
    {atomic, ok} = mnesia:create_table(plain, Shared),
    ram_ets:new(plain, [named_table, {keypos, #session.id}]).

%% For every VM.
index() ->
    ram_ets:new(indexed, [named_table, {keypos, #session.id}, {index, [#session.user]}]).

session(Id, User) ->
    #session{id = Id, user = User, expires = 1 bsl 40 + Id, data = <<"some bytes of state">>}.

fill(Rows) ->
    [begin
         Chunk = [session(Id, Id div 2) || Id <- lists:seq(First, min(Rows, First + 2000) - 1)],
         true = ram_ets:insert(Table, Chunk),
         mnesia:sync_dirty(fun() -> [mnesia:write(Table, Each, write) || Each <- Chunk] end)
     end || Table <- [indexed, plain], First <- lists:seq(0, Rows - 1, 2000)],
    ok.

%% Waits for the work that writes have left: ram's index, and mnesia's asynchronous copies.
settle() ->
    mnesia:sync_dirty(fun() -> mnesia:delete(plain, absent, write) end),
    ram_test_index:await(indexed).

%% Returns the title of each read, and its CPU time in microseconds for ram and for mnesia.
reads(Rows) ->
    Of = fun(User) -> #session{user = User, _ = '_'} end,
    Expired = [{#session{expires = '$1', _ = '_'}, [], [{'<', '$1', 1 bsl 40}]}],
    Two = fun([_, _]) -> ok end,
    Reads =
        [{"read by key", ?CALLS_PER_PASS,
          fun(Id) -> [_] = ram_ets:lookup(indexed, Id) end,
          fun(Id) -> [_] = mnesia:dirty_read(indexed, Id) end},
         {"read by key, in a transaction", ?CALLS_PER_PASS,
          fun(Id) -> [_] = ram:transaction(fun() -> ram_ets:lookup(indexed, Id) end) end,
          fun(Id) -> [_] = in_mnesia(fun() -> mnesia:read(indexed, Id) end) end}] ++
        lists:append(
          [[{"match " ++ How, Calls,
             fun(User) -> Two(ram_ets:match_object(Table, Of(User))) end,
             fun(User) -> Two(mnesia:dirty_match_object(Table, Of(User))) end},
            {"match " ++ How ++ ", in a transaction", Calls,
             fun(User) ->
                 Two(ram:transaction(fun() -> ram_ets:match_object(Table, Of(User)) end))
             end,
             fun(User) ->
                 Two(in_mnesia(fun() -> mnesia:match_object(Table, Of(User), read) end))
             end}]
           || {How, Table, Calls} <- [{"by an index", indexed, ?CALLS_PER_PASS},
                                      {"without an index", plain, 1}]]) ++
        [{"select_delete of a cleaner (mnesia: its ETS table)", 1,
          fun(_) -> 0 = ram_ets:select_delete(plain, Expired) end,
          fun(_) -> 0 = ets:select_delete(plain, Expired) end}],
    [{Title, [Nanoseconds / 1000 || Nanoseconds <- cpu_times(Calls, Rows div 2, [Ram, Mnesia])]}
     || {Title, Calls, Ram, Mnesia} <- Reads].

in_mnesia(Fun) ->
    {atomic, Result} = mnesia:transaction(Fun),
    Result.

%% Each call gets a random number below `Bound', so the rows are not in the CPU's cache.
cpu_times(Calls, Bound, Funs) ->
    Pass = fun(Fun) -> fun() -> [Fun(rand:uniform(Bound) - 1) || _ <- lists:seq(1, Calls)] end end,
    ram_bench_reads:cpu_times(Calls, lists:map(Pass, Funs)).

%% Returns the title of each write, and a fun each for ram and for mnesia. `async_dirty' is what
%% `dirty_write' does. Unlike ram and `sync_dirty', it does not wait for the other nodes.
%% Run them in this order: a renewal keeps the user that `fill' has given its session.
writes(Rows) ->
    Renewed = fun() ->
        Id = rand:uniform(Rows) - 1,
        (session(Id, Id div 2))#session{expires = erlang:system_time(millisecond)}
    end,
    Any = fun() -> session(rand:uniform(Rows) - 1, rand:uniform(Rows div 2)) end,
    Move = fun([Session]) -> Session#session{user = rand:uniform(Rows div 2)} end,
    [{lists:concat(["write ", How, " (mnesia: ", Activity, ")"]),
      [fun() -> true = ram_ets:insert(Table, New()) end,
       fun() -> ok = mnesia:Activity(fun mnesia:write/3, [Table, New(), write]) end]}
     || {How, Table, New, Activity} <-
        [{"without an index", plain, Any, async_dirty},
         {"that keeps the indexed value", indexed, Renewed, async_dirty},
         {"that changes the indexed value", indexed, Any, async_dirty},
         {"that changes the indexed value", indexed, Any, sync_dirty}]] ++
    [{"read and write with an index, in a transaction",
      [fun() ->
           Id = rand:uniform(Rows) - 1,
           ram:transaction(fun() -> ram_ets:insert(indexed, Move(ram_ets:lookup(indexed, Id))) end)
       end,
       fun() ->
           Id = rand:uniform(Rows) - 1,
           in_mnesia(fun() ->
               mnesia:write(indexed, Move(mnesia:read(indexed, Id, write)), write)
           end)
       end]}].

%% For each row, in ram and in mnesia.
index_bytes(Rows) ->
    Words = fun(IsIndex) -> lists:sum([ets:info(T, memory) || T <- ets:all(), IsIndex(T)]) end,
    [Words(fun(Table) -> ets:info(Table, name) =:= Name end) * erlang:system_info(wordsize) div Rows
     || Name <- [ram_ets_index, mnesia_index]].
