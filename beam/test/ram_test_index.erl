%% What the tests of secondary indexes share.
-module(ram_test_index).

-export([await/1, process/1, crash/1, entries/1, count_uses/1, check/2, scan/3]).

-include_lib("stdlib/include/assert.hrl").

%% Waits until the index is built and current, so that the next match uses it.
await(Table) ->
    Options = ram_test:eventually(fun() -> ram_ets_table:open(Table) end),
    Positions = ram_ets_indexes:positions(ram_options:table_name(Table)),
    Serves = fun(At) ->
        Pattern = erlang:make_tuple(At, '_', [{At, no_such_value}]),
        ram_ets_index:keys(Pattern, ram_range:hashed(), Options) =/= scan
    end,
    ram_test:eventually(fun() -> Positions =/= [] andalso lists:all(Serves, Positions) end).

process(Table) ->
    Name = ram_options:table_name(Table),
    case [Pid || {Pid, Of} <- maps:to_list(sys:get_state(ram_ets_indexes)), Of =:= Name] of
        [Pid] -> Pid;
        [] -> none
    end.

crash(Table) ->
    [exit(Pid, kill) || Pid <- [process(Table)], Pid =/= none].

%% The numbers of the index's rows and of its entries.
entries(Table) ->
    await(Table),
    Pid = process(Table),
    Rows = lists:append([ets:tab2list(Each) || Each <- ets:all(), ets:info(Each, owner) =:= Pid]),
    Count = fun({{_, _}}) -> 1;
               ({Hash, Keys}) when is_integer(Hash), is_list(Keys) -> length(Keys);
               (_) -> 0
            end,
    [length([Key || {Key, _} <- Rows, is_binary(Key)]), lists:sum(lists:map(Count, Rows))].

%% Returns how many matches an index has answered during `Fun', in any process.
count_uses(Fun) ->
    ram_test:count_calls({ram_range, among, 2}, Fun).

%% Each of the patterns is answered by the index, as a scan answers it. Nothing may write meanwhile.
check(Table, Patterns) ->
    await(Table),
    Check = fun(Pattern) ->
        Spec = [{Pattern, [], ['$_']}],
        ?assertEqual(scan(select, Table, Spec), ram_ets:select(Table, Spec), Pattern)
    end,
    ?assertEqual(length(Patterns), count_uses(fun() -> lists:foreach(Check, Patterns) end)).

%% A second clause rules out the index.
scan(Select, Table, Spec) ->
    ram_ets:Select(Table, Spec ++ Spec).
