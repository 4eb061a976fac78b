%% Measures the longest NIF call of lookups and traversals on a normal scheduler, for the rows and
%% match specifications that cost the most. It also counts `binary_to_term', to which the NIF
%% leaves some rows. A call lasts until the next event of the VM's trace.
-module(ram_bench_nifs).

-export([titles/0, measure/1]).

-define(RUNS, 3).

titles() ->
    [Title || {Title, _, _, _} <- cases()].

%% Returns microseconds: the median and the maximum of the runs in CPU time, and the maximum in wall
%% time. The CPU time of a virtual machine includes some of its host's work, hence the median.
measure(Title) ->
    {_, Count, Row, Spec} = lists:keyfind(Title, 1, cases()),
    Keys = [element(1, Row(N)) || N <- lists:seq(1, min(Count, 20))],
    [fill(Type, Count, Row) || Type <- [set, ordered_set]],
    Read = fun() ->
        [{ram_ets:select_count(Table, Spec), ram_ets:select(Table, Spec, 500),
          [{ram_ets:lookup(Table, Key), ram:get(Key, none, #{table => Table})} || Key <- Keys]}
         || Table <- [set, ordered_set]]
    end,
    erlang:trace(all, true, [cpu_timestamp]),
    Cpu = lists:sort([longest_call(Read) || _ <- lists:seq(1, ?RUNS)]),
    erlang:trace(all, false, [cpu_timestamp]),
    Wall = longest_call(Read),
    [true = ram_ets:delete(Table) || Table <- [set, ordered_set]],
    [lists:nth(1 + ?RUNS div 2, Cpu), lists:last(Cpu), Wall].

fill(Type, Count, Row) ->
    Type = ram_ets:new(Type, [named_table, Type]),
    Encode = case Type of set -> fun ram_key:encode/1; _ -> fun ram_key:encode_ordered/1 end,
    Put = fun(N) -> {Key, Bytes} = Row(N), ram:put(Encode(Key), Bytes, #{table => {raw, Type}}) end,
    ram:transaction(fun() -> lists:foreach(Put, lists:seq(1, Count)) end, #{timeout => infinity}).

%% A case has a number of rows, a fun for the key and the stored bytes of each, and a specification.
cases() ->
    All = [{'_', [], [true]}],
    Wide = fun(Last) -> list_to_tuple(lists:duplicate(247, '_') ++ Last) end,
    %% All tests of a clause pass but one.
    Clauses = fun(Head) ->
        [{Head([N, 1, 1, 1, 1, 1, 1, 1]), [], [true]} || N <- lists:seq(2, 17)]
    end,
    Ones = erlang:make_tuple(255, 1),
    Zeros = erlang:make_tuple(3, erlang:make_tuple(16, 0)),
    DeepKey = fun(N) -> list_to_tuple([N | lists:duplicate(7, Zeros)] ++ lists:duplicate(8, 1)) end,
    Long = binary:copy(<<"x">>, 60000),
    [{"small rows, all ruled out", 20000, objects(fun(N) -> {N, a, b} end),
      [{{'_', '_', c}, [], [true]}]},
     {"small rows, all kept", 5000, objects(fun(N) -> {N, a, b} end), All},
     {"16 clauses on wide objects", 100, objects(fun(_) -> Ones end), Clauses(Wide)},
     {"16 clauses on wide keys", 100, fun(N) -> {DeepKey(N), <<"1">>} end,
      Clauses(fun(Last) -> {list_to_tuple(lists:duplicate(8, '_') ++ Last), '_'} end)},
     {"keys of 60 KB", 200, fun(N) -> {{Long, N}, <<"1">>} end, [{{{'_', 0}, '_'}, [], [true]}]},
     {"rows of 60 KB", 200, objects(fun(N) -> {N, Long, b} end), [{{'_', '_', c}, [], [true]}]}] ++
    [{lists:concat([Title, ", ", Size, " KB"]), max(2, 60 div Size),
      fun(N) -> {N, <<131, (Term(N, 1000 * Size))/binary>>} end, All}
     || {Title, Term} <- [{"distinct atoms", fun atoms/2}, {"pids of distinct nodes", fun pids/2},
                          {"unsorted maps", fun unsorted_maps/2},
                          {"similar keys of a map", fun similar_keys/2},
                          {"maps as keys of maps", fun nested_maps/2}],
        Size <- [1, 8, 100]].

objects(Object) ->
    fun(N) -> {N, <<130, (term_to_binary(Object(N)))/binary>>} end.

%% Terms of about `Bytes' in the external format, as any client could write them.

%% The integer at the end is too large for the NIF's own decoder, so the VM starts again.
atoms(Row, Bytes) ->
    list([list([<<119, 2, (32 + Row rem 90), (32 + (7 * N + M) rem 90)>> || M <- lists:seq(1, 30)])
          || N <- lists:seq(1, Bytes div 130)], <<110, 9, 0, 1:72>>).

pids(Row, Bytes) ->
    list([<<88, 119, 3, "a@b", 1:32, 0:32, (Row * Bytes + N):32>>
          || N <- lists:seq(1, Bytes div 19)]).

unsorted_maps(_, Bytes) ->
    Map = map([<<97, N>> || N <- lists:seq(32, 1, -1)]),
    list(lists:duplicate(Bytes div (byte_size(Map) + 5), Map), <<110, 9, 0, 1:72>>).

similar_keys(_, Bytes) ->
    Length = Bytes div 32 - 6,
    map([<<107, (Length + 1):16, 0:Length/unit:8, N>> || N <- lists:seq(32, 1, -1)]).

%% Each level hashes all those below it.
nested_maps(_, Bytes) ->
    Nest = fun(_, Key) -> map([Key | [<<97, N>> || N <- lists:seq(1, 32)]]) end,
    Nested = lists:foldl(Nest, <<106>>, lists:seq(1, min(Bytes, 8000) div 110)),
    list(lists:duplicate(max(1, Bytes div 8000), Nested)).

list(Elements) ->
    iolist_to_binary([<<108, (length(Elements)):32>>, Elements, 106]).

%% Short lists within lists, since the NIF's own decoder gives up at a long one.
list(Elements, Last) when length(Elements) > 30 ->
    {First, Rest} = lists:split(30, Elements),
    list(First ++ [list(Rest, Last)]);
list(Elements, Last) ->
    list(Elements ++ [Last]).

map(Keys) ->
    iolist_to_binary([<<116, (length(Keys)):32>> | [[Key, 106] || Key <- Keys]]).

%% The trace

longest_call(Fun) ->
    {Pid, Monitor} = spawn_monitor(fun() -> receive go -> Fun() end end),
    Traced = [{ram_nif, '_', '_'}, {erlang, binary_to_term, 2}],
    _ = [erlang:trace_pattern(Each, true, [local]) || Each <- Traced],
    1 = erlang:trace(Pid, true, [call, arity, return_to, running, garbage_collection, timestamp]),
    Pid ! go,
    receive {'DOWN', Monitor, _, _, Reason} -> normal = Reason end,
    _ = [erlang:trace_pattern(Each, false, [local]) || Each <- Traced],
    Delivered = erlang:trace_delivered(Pid),
    receive {trace_delivered, _, Delivered} -> ok end,
    longest(none, 0).

longest(Start, Longest) ->
    receive
        {trace_ts, _, Event, _, Time} ->
            Next = case Event of call -> Time; _ -> none end,
            case Start of
                none -> longest(Next, Longest);
                _ -> longest(Next, max(Longest, timer:now_diff(Time, Start)))
            end
    after 0 -> Longest
    end.
