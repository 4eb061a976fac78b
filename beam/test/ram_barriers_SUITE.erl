%% Without a read lease, no call takes more than one read barrier, and a plain write takes none. An
%% export of `ram' or `ram_ets' without a case fails the test. The log has all counts.
-module(ram_barriers_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test_cluster, [vms/0]).
-import(ram_test_vm, [name/1, call/2, await_members/1, leader_first/1]).

%% More than one chunk of a traversal.
-define(ROWS, 1200).
-define(ALL, [{'_', [], ['$_']}]).
-define(TYPES, [set, ordered_set, bag, duplicate_bag]).
%% These start, stop or change the cluster.
-define(NOT_COUNTED, [start, stop, start_cluster, stop_cluster, add_node, remove_node,
                      restart_server, recover, module_info]).

all() ->
    [{group, counts}, {group, races}].

groups() ->
    [{counts, [], [every_export_has_a_case, the_status_counts_each_barrier, calls_of_ram,
                   calls_of_ram_ets, an_expired_key_takes_one_barrier]},
     {races, [], [a_write_meets_a_new_definition, a_write_without_a_commit_meets_a_deletion,
                  an_outdated_definition_refuses_no_write, a_write_meets_a_row_of_version_0_3,
                  one_barrier_brings_the_definition_and_the_rows, each_page_takes_a_barrier,
                  a_call_inside_a_fold_takes_its_own_barrier]}].

%% With a slow link, a follower applies a write well after the leader has acknowledged it.
init_per_group(Group, Config) ->
    ram_test_cluster:start(case Group of counts -> 0; races -> 20 end,
                           #{no_read_lease => true,
                             failover_after => 2000}),  % tidy: timing: an election adds barriers
    await_members(vms()),
    Config.

end_per_group(_, _) ->
    ram_test_cluster:stop().

%% `Fun' gets a function that runs a fun at the leader.
at_follower(Fun) ->
    [Leader, Follower, _] = leader_first(vms()),
    call(Follower, fun() -> Fun(fun(Write) -> erpc:call(name(Leader), Write) end) end).

%% Counts

%% A case is `{Limit, Function, Arguments}'. The table has {1, 1}, {2, 2} and so on.
ram_cases(Options) ->
    Next = fun(N) -> N + 1 end,
    Calls = [{1, fetch, [1]}, {1, fetch, [absent]}, {1, get, [absent, none]}, {1, ttl, [1]},
             {1, ttl, [absent]}, {0, put, [1, 1]}, {0, put_new, [1, 1]}, {0, put_new, [fresh, 1]},
             {0, delete, [2]}, {0, take, [3]}, {0, take, [absent]}, {0, incr, [1, 1]},
             {0, expire, [4, 100000]}, {0, expire, [absent, 100000]}, {1, update, [1, 0, Next]},
             {1, get_and_update, [1, 0, fun(N) -> {N, N} end]}, {1, watch, [1]},
             {1, get_or_store, [1, fun() -> 1 end]}, {1, get_or_store, [fresh, fun() -> 1 end]},
             {1, transaction, [fun() -> [ram:get(Key, none, Options) || Key <- [1, absent]] end]},
             {1, transaction, [fun() -> ram:put(1, ram:get(4, none, Options), Options) end]},
             {1, with_lock, [lock, fun(_) -> ok end]},
             {1, watch_table, [maps:get(table, Options, <<"0">>)]}],
    [{Limit, Function, Arguments ++ More}
     || {Limit, Function, Arguments} <- Calls, More <- [[Options] | [[] || Options =:= #{}]]] ++
        [{1, scan, [start, Options]}, {1, size, [Options]},
         {0, fetch, [1, Options#{reads => stale}]}, {0, clear, [Options]}].

other_ram_cases() ->
    [{1, get, [1]}, {1, nodes, []}, {0, subcluster_nodes, []}, {1, await, [1000]}, {0, status, []},
     {0, is_transaction, []}, {0, unwatch, [make_ref()]},
     {1, register_name, [fresh, self()]}, {1, register_name, [name, self()]},
     {1, register_name, [name, self()]}, {1, whereis_name, [name]}, {1, whereis_name, [absent]},
     {1, registered_names, []}, {1, send, [name, hello]}, {1, unregister_name, [absent]},
     {1, unregister_name, [name]}].

ets_cases(T, Type, File, Dets) ->
    Count = fun(_, N) -> N + 1 end,
    Input = fun(read) -> {[{1, 1}], fun(read) -> end_of_input end} end,
    OnlySets = [{1, update_counter, [T, 1, 1]}, {1, update_counter, [T, fresh, 1, {k, 0}]},
                {1, update_element, [T, 1, {2, 1}]}, {1, update_element, [T, absent, {2, 1}]},
                {1, update_element, [T, fresh, {2, 1}, {k, 0}]}, {0, take, [T, 5, one]}],
    [Case || Type =:= set orelse Type =:= ordered_set, Case <- OnlySets] ++
        [{1, select_replace, [T, [{{'$1', 9}, [], [{{'$1', 10}}]}]]} || Type =/= bag] ++
        [{1, Function, [T]}
         || Function <- [info, whereis, first, last, first_lookup, last_lookup, tab2list, table]] ++
        [{1, Function, [T, 1]}
         || Function <- [lookup, member, next, prev, next_lookup, prev_lookup]] ++
        [{1, Function, [T, Pattern | Limit]}
         || {Function, Pattern} <- [{select, ?ALL}, {select_reverse, ?ALL}, {match, {'$1', 7}},
                                    {match_object, {'_', 7}}, {match_object, {7, '_'}}],
            Limit <- [[], [1]]] ++
        [{1, Function, [{continuation, T}]}
         || Function <- [select, select_reverse, match, match_object]] ++
        [{1, all, []}, {1, new, [T, [Type, named_table]]}, {1, new, [fresh, [Type, named_table]]},
         {1, info, [T, size]}, {1, info, [T, memory]}, {1, safe_fixtable, [T, true]},
         {1, await_index, [T, 5000]}, {1, lookup, [T, absent]}, {1, lookup_element, [T, 1, 2]},
         {1, lookup_element, [T, absent, 2, none]}, {1, foldl, [Count, 0, T]},
         {1, foldr, [Count, 0, T]}, {1, select_count, [T, [{'_', [], [true]}]]},
         {1, select, [T, [{{Key, '_'}, [], ['$_']} || Key <- [1, 2, 3]]]},
         {0, insert, [T, {1, 1}]}, {0, insert, [T, [{1, 1}, {2, 2}, {3, 3}]]}, {1, insert, [T, []]},
         {0, insert_new, [T, {1, 1}]}, {0, insert_new, [T, {fresh, 1}]}, {0, delete, [T, 2]},
         {0, take, [T, 3]}, {1, delete_object, [T, {4, 4}]}, {1, match_delete, [T, {6, '_'}]},
         {1, tab2file, [T, File]}, {1, tab2file, [T, File, []]}, {1, to_dets, [T, Dets]},
         {1, select_delete, [T, [{{'$1', '_'}, [{'>', '$1', 10}], [true]}]]},
         {1, from_dets, [T, Dets]}, {0, init_table, [T, Input]}, {0, delete_all_objects, [T]},
         {1, file2tab, [{without, T, File}]}, {1, file2tab, [{without, T, File}, []]},
         {0, delete, [{existing, T, Type}]}].

every_export_has_a_case(_) ->
    Missing = fun(Module, Cases) ->
        [{Function, Arity} || {Function, Arity} <- Module:module_info(exports),
                              not lists:member(Function, ?NOT_COUNTED)] --
            [{Function, length(Arguments)} || {_, Function, Arguments} <- Cases]
    end,
    ?assertEqual([], Missing(ram, ram_cases(#{}) ++ other_ram_cases())),
    ?assertEqual([], Missing(ram_ets, ets_cases(t, set, file, dets))).

barriers(Fun) ->
    #{reads_asked := Before} = ram:status(),
    _ = Fun(),
    map_get(reads_asked, ram:status()) - Before.

%% A node also asks for its own purposes, about once a second. So this tries again.
count(Module, {Limit, Function, Arguments} = Case, TriesLeft) ->
    Prepared = lists:map(fun prepare/1, Arguments),
    case barriers(fun() -> apply(Module, Function, Prepared) end) of
        Count when Count > Limit, TriesLeft > 0 -> count(Module, Case, TriesLeft - 1);
        Count -> Count
    end.

prepare(fresh) -> list_to_atom("fresh" ++ integer_to_list(erlang:unique_integer([positive])));
prepare({fresh, Value}) -> {prepare(fresh), Value};
prepare({continuation, Table}) -> element(2, ram_ets:select(Table, ?ALL, 1));
prepare({existing, Table, Type}) -> ram_ets:new(Table, [Type, named_table]);
prepare({without, Table, File}) -> true = ram_ets:delete(Table), File;
prepare(Other) -> Other.

counts(Label, Module, Cases) ->
    [{Label, Function, Arguments, count(Module, Case, 2), Limit}
     || {Limit, Function, Arguments} = Case <- Cases].

check(Counts) ->
    io:format("~ts", [[io_lib:format("barriers ~w ~w ~w ~0P~n", [Count, Label, Function, Shown, 7])
                       || {Label, Function, Shown, Count, _} <- Counts]]),
    ?assertEqual([], [Over || {_, _, _, Count, Limit} = Over <- Counts, Count > Limit]).

fill(Table, Options) ->
    Table = ram_ets:new(Table, [named_table | Options]),
    true = ram_ets:insert(Table, [{N, N} || N <- lists:seq(1, ?ROWS)]),
    Table.

the_status_counts_each_barrier(_) ->
    at_follower(fun(_) ->
        Gets = fun() -> [ram:get(key) || _ <- lists:seq(1, 5)] end,
        ?assertEqual(5, lists:min([barriers(Gets) || _ <- [1, 2, 3]]))
    end).

calls_of_ram(_) ->
    check(at_follower(fun(_) ->
        _ = [fill(ram_set, [set]), fill(ram_ordered_set, [ordered_set])],
        Tables = [#{} | [#{table => Table} || Table <- [undefined, ram_set, ram_ordered_set]]],
        [ok = ram:put(N, N, Options) || Options <- Tables, N <- [1, 2, 3, 4]],
        lists:append([counts(maps:get(table, Options, default), ram, ram_cases(Options))
                      || Options <- Tables]) ++ counts(default, ram, other_ram_cases())
    end)).

calls_of_ram_ets(Config) ->
    Directory = proplists:get_value(priv_dir, Config),
    check(at_follower(fun(_) ->
        Tables = [{indexed, set, [{index, [2]}]} | [{Type, Type, []} || Type <- ?TYPES]],
        lists:append(
          [begin
               {ok, Dets} = dets:open_file(make_ref(), [{file, filename:join(Directory, Table)}]),
               ok = ram_ets:await_index(fill(Table, [Type | More]), 30000),
               counts(Table, ram_ets, ets_cases(Table, Type, filename:join(Directory, tab), Dets))
           end || {Table, Type, More} <- Tables])
    end)).

an_expired_key_takes_one_barrier(_) ->
    at_follower(fun(_) ->
        Table = ram_ets:new(expiring, [named_table]),
        Count = fun(Read) ->
            ok = ram:put(key, 1, #{table => Table, ttl => 1}),
            Over = ram_deadline:in(3),
            ram_test:eventually(fun() -> ram_deadline:passed(Over) end),
            barriers(Read)
        end,
        [?assert(lists:any(fun(_) -> Count(Read) =< 1 end, [1, 2, 3]))
         || Read <- [fun() -> [] = ram_ets:lookup(Table, key) end,
                     fun() -> error = ram:fetch(key, #{table => Table}) end,
                     fun() -> 1 = ram_ets:update_counter(Table, key, 1, {key, 0}) end]]
    end).

%% Races

%% Requires that the table exists.
redefine(Table, Options) ->
    fun() -> ram_ets:delete(Table), ram_ets:new(Table, [named_table | Options]) end.

%% Afterwards the follower knows the table.
known(Table, Options) ->
    Table = ram_ets:new(Table, [named_table | Options]),
    true = ram_ets:delete_all_objects(Table),
    Table.

a_write_meets_a_new_definition(_) ->
    at_follower(fun(AtLeader) ->
        T = known(redefined, [set]),
        AtLeader(redefine(T, [{keypos, 2}])),
        true = ram_ets:insert(T, {a, b}),
        ?assertEqual([{a, b}], ram_ets:lookup(T, b)),
        AtLeader(redefine(T, [bag])),
        true = ram_ets:insert(T, [{a, 1}, {a, 2}]),
        ?assertEqual([{a, 1}, {a, 2}], ram_ets:lookup(T, a)),
        AtLeader(redefine(T, [ordered_set])),
        ?assert(ram_ets:insert_new(T, {1.0, a})),
        ?assertEqual([{1.0, a}], ram_ets:lookup(T, 1)),
        AtLeader(redefine(T, [bag])),
        ?assertError(badarg, ram:put(a, 1, #{table => T})),
        AtLeader(fun() -> ram_ets:delete(T) end),
        ?assertError(badarg, ram_ets:insert(T, {a, 1})),
        ?assertEqual(0, ram:size(#{table => T}))
    end).

a_write_without_a_commit_meets_a_deletion(_) ->
    NoKey = binary:copy(<<0>>, 70000),
    at_follower(fun(AtLeader) ->
        [begin
             T = known(deleted, [Type]),
             AtLeader(fun() -> ram_ets:delete(T) end),
             ?assertError(badarg, apply(ram_ets, Function, [T, Argument]))
         end || {Type, Function, Argument} <- [{set, insert, []}, {bag, insert, []},
                                               {set, insert_new, []}, {set, delete, NoKey},
                                               {set, take, NoKey}]]
    end).

an_outdated_definition_refuses_no_write(_) ->
    at_follower(fun(AtLeader) ->
        AtLeader(fun() -> ram_ets:new(created, [named_table, {keypos, 3}]) end),
        ?assert(ram_ets:insert(created, {a, b, c})),
        AtLeader(redefine(created, [bag])),
        ?assert(ram_ets:insert(created, {a})),
        AtLeader(redefine(created, [set])),
        ?assertEqual(ok, ram:put(a, 1, #{table => created}))
    end).

a_write_meets_a_row_of_version_0_3(_) ->
    at_follower(fun(AtLeader) ->
        T = known(old_rows, [ordered_set]),
        Put = {put, <<"old_rows">>, ram_key:encode(key), <<"1">>},
        AtLeader(fun() -> ram_node:commit([Put], ram_deadline:in(5000)) end),
        ?assertEqual(2, ram:incr(key, 1, #{table => T}))
    end).

one_barrier_brings_the_definition_and_the_rows(_) ->
    Reads = [fun(T) -> ram_ets:lookup(T, key) =:= [{key, 1}] end,
             fun(T) -> ram_ets:tab2list(T) =:= [{key, 1}] end,
             fun(T) -> ram_ets:first(T) =:= key end,
             fun(T) -> ram_ets:info(T, size) =:= 1 end,
             fun(T) -> ram_ets:update_counter(T, key, 1) =:= 2 end,
             fun(T) -> ram_ets:select_delete(T, [{'_', [], [true]}]) =:= 1 end,
             fun(T) -> ram:fetch(key, #{table => T}) =:= {ok, 1} end,
             fun(T) -> ram:get_or_store(key, fun() -> 2 end, #{table => T}) =:= 1 end],
    at_follower(fun(AtLeader) ->
        T = known(read, [set]),
        [begin
             Redefine = redefine(T, [lists:nth(1 + N rem 2, [set, ordered_set])]),
             Replace = fun() -> ram_ets:insert(Redefine(), {key, 1}) end,
             AtLeader(fun() -> ram:transaction(Replace) end),
             ?assert(Read(T), N)
         end || {N, Read} <- lists:enumerate(Reads)]
    end).

each_page_takes_a_barrier(_) ->
    at_follower(fun(AtLeader) ->
        T = known(pages, [ordered_set]),
        true = ram_ets:insert(T, [{1, old}, {2, old}]),
        {[{1, old}], Continuation} = ram_ets:select(T, ?ALL, 1),
        AtLeader(fun() -> ram_ets:insert(T, {2, new}) end),
        ?assertMatch({[{2, new}], _}, ram_ets:select(Continuation))
    end).

a_call_inside_a_fold_takes_its_own_barrier(_) ->
    at_follower(fun(AtLeader) ->
        T = known(folded, [set]),
        true = ram_ets:insert(T, {key, old}),
        Step = fun(_, _) ->
            AtLeader(fun() -> ram_ets:insert(T, {key, new}) end),
            ram_ets:lookup(T, key)
        end,
        ?assertEqual([{key, new}], ram_ets:foldl(Step, none, T))
    end).
