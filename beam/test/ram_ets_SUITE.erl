%% ram_ets, compared with ets on generated calls.
-module(ram_ets_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").
-include_lib("stdlib/include/qlc.hrl").

-import(ram_test, [eventually/1, parallel/1]).
-import(ram_test_ets, [walk/3]).

all() ->
    [generated_calls_answer_as_ets_does, so_do_calls_inside_transactions,
     large_tables_are_traversed_once, a_bound_key_reads_only_that_key,
     a_traversal_in_a_transaction_is_a_snapshot, tables_are_created_once_and_dropped,
     a_traversal_in_a_transaction_may_write_ahead, pairs_are_shared_with_ram,
     concurrent_counters_add_up, large_objects_match_as_in_ets, large_results_are_not_copied,
     large_ordered_sets_keep_their_order, a_walk_in_a_transaction_meets_no_phantom,
     a_bound_beginning_reads_only_its_range, an_ordered_set_is_created_with_its_definition,
     ram_reaches_the_objects_of_an_ordered_set, ram_keeps_objects_whole,
     rows_that_0_3_put_into_an_ordered_set_stay_reachable, tuning_options_and_table_calls_work,
     each_function_of_ets_is_present_or_listed, no_write_lands_after_the_tables_deletion,
     no_write_of_ram_lands_in_a_table_of_another_type, a_walk_continues_from_any_key,
     a_continuation_returns_nothing_that_is_gone, ownership_is_refused_with_the_remedy,
     an_unnamed_table_is_warned_of_once, an_unknown_definition_raises,
     a_bags_ttl_belongs_to_its_key, ram_refuses_a_bag, a_full_row_is_compacted_first,
     an_insert_into_a_bag_does_not_read_its_row, a_bag_is_part_of_a_transaction,
     a_traversal_in_a_transaction_skips_the_keys_that_it_adds,
     no_read_mixes_a_row_with_the_type_of_another_table,
     a_repeated_list_is_compacted_in_few_writes, pages_do_not_read_an_unchanged_row_again,
     a_watch_ends_when_its_table_becomes_a_bag,
     files_are_those_of_ets, dets_tables_are_copied, qlc_looks_up_a_bound_key].

init_per_suite(Config) ->
    ok = ram:start(),
    Config.

end_per_suite(_) ->
    ram:stop().

init_per_testcase(_, Config) ->
    ram_test:seed(),
    Config.

generated_calls_answer_as_ets_does(_) ->
    ram_test_ets:with_tables(fun() -> ram_test_ets:check_calls(1000, [node()]) end).

so_do_calls_inside_transactions(_) ->
    ram_test_ets:with_tables(fun() ->
        [ram_test_ets:check_transaction([node()]) || _ <- lists:seq(1, 40)]
    end).

new(Name, Options) ->
    ram_ets:new(Name, [named_table | Options]).

large_objects_match_as_in_ets(_) ->
    Large = lists:seq(1, 5000),
    Object = {key, [head | Large], #{field => {7, Large}}, <<"binary">>},
    Head = {'$10', ['$2' | '$1'], #{field => {'$0', '_'}}, '$3'},
    Results = ['$_', '$$', '$1', '$x', 1.5, <<>>, [], ['$2' | '$0'], {{'$1', {{'$10'}}}},
               {const, {'$1'}}, #{'$2' => '$1'}, {element, 2, '$_'}, {hd, {tl, '$1'}}, {hd, '$0'},
               {{{'+', '$0', 1}, {'+', '$2', 1}}}, {map_get, field, {element, 3, '$_'}},
               {length, '$1'}, {'andalso', true, {is_list, '$1'}}, {self}, {size, '$3'}],
    true = ram_ets:insert(new(matched, []), Object),
    [?assertEqual(ets:match_spec_run([Object], ets:match_spec_compile(Spec)),
                  ram_ets:select(matched, Spec), Result)
     || Result <- Results, Guard <- [true, {'>', '$0', 7}],
        Spec <- [[{{'_'}, [], [never]}, {Head, [Guard], [ignored, Result]}]]].

large_results_are_not_copied(_) ->
    true = ram_ets:insert(new(shared, []), {key, lists:seq(1, 5000)}),
    [{First, Second}] = ram_ets:select(shared, [{{'_', '$1'}, [], [{{'$1', '$1'}}]}]),
    ?assert(erts_debug:same(First, Second)).

large_tables_are_traversed_once(_) ->
    large = new(large, []),
    Objects = [{N, N rem 2} || N <- lists:seq(1, 5000)],
    true = ram_ets:insert(large, Objects),
    ?assertEqual(Objects, lists:sort(ram_ets:tab2list(large))),
    Keys = walk(ram_ets, large, [first, next]),
    ?assertEqual(lists:seq(1, 5000), lists:sort(Keys)),
    ?assertEqual(lists:nth(3001, Keys), ram_ets:next(large, lists:nth(3000, Keys))),
    %% The table grows and is rehashed during the fold.
    Fold = fun({N, _}, Seen) ->
        N > 0 andalso N rem 500 =:= 0 andalso
            ram_ets:insert(large, [{-N * 10 - I, 0} || I <- lists:seq(1, 1000)]),
        [N || N > 0] ++ Seen
    end,
    ?assertEqual(lists:seq(1, 5000), lists:sort(ram_ets:foldl(Fold, [], large))),
    ?assertEqual(2500, ram_ets:select_delete(large, [{{'_', 1}, [], [true]}])),
    ?assertEqual(12500, ram_ets:info(large, size)).

a_bound_key_reads_only_that_key(_) ->
    bound = new(bound, []),
    true = ram_ets:insert(bound, {key, 1}),
    %% A transaction that had read the whole table would conflict with each of these writes.
    Result = ram:transaction(fun() ->
        Found = ram_ets:match(bound, {key, '$1'}),
        parallel([fun() -> ram_ets:insert(bound, {other, make_ref()}) end]),
        ram_ets:insert(bound, {copy, Found})
    end),
    ?assertEqual({true, [[1]]}, {Result, ram_ets:lookup_element(bound, copy, 2)}).

a_traversal_in_a_transaction_is_a_snapshot(_) ->
    snapshot = new(snapshot, []),
    ram:transaction(fun() ->
        Size = length(ram_ets:tab2list(snapshot)),
        Size =:= 0 andalso parallel([fun() -> ram_ets:insert(snapshot, {phantom}) end]),
        ram:put(counted, Size)
    end),
    ?assertEqual(1, ram:get(counted)),
    ?assertEqual({true, false}, {ram:transaction(fun ram:is_transaction/0), ram:is_transaction()}).

a_traversal_in_a_transaction_may_write_ahead(_) ->
    ahead = new(ahead, []),
    Keys = lists:seq(1, 2000),
    true = ram_ets:insert(ahead, [{Key, stored} || Key <- tl(Keys)]),
    Fold = fun(Object, Seen) ->
        Seen =:= [] andalso ram_ets:insert(ahead, [{Key, during} || Key <- Keys]),
        [Object | Seen]
    end,
    Seen = ram:transaction(fun() ->
        true = ram_ets:insert(ahead, [{Key, before} || Key <- lists:seq(1, 100)]),
        ram_ets:foldl(Fold, [], ahead)
    end),
    ?assertEqual(Keys, lists:sort([Key || {Key, _} <- Seen])),
    ?assertMatch({_, during}, hd(Seen)).

%% Otherwise a migration that gives each object a new key would move some of them twice.
a_traversal_in_a_transaction_skips_the_keys_that_it_adds(_) ->
    Keys = lists:seq(1, 2000),
    Move = fun({Key}) -> ram_ets:delete(moved, Key), ram_ets:insert(moved, {{new, Key}}) end,
    Pages = fun Pages('$end_of_table') -> ok;
                Pages({Page, Next}) -> lists:foreach(Move, Page), Pages(ram_ets:select(Next))
            end,
    Walk = fun Walk('$end_of_table') -> ok;
               Walk(Key) -> Move({Key}), Walk(ram_ets:next(moved, Key))
           end,
    Traversals = [fun() -> ram_ets:foldl(fun(Object, _) -> Move(Object) end, true, moved) end,
                  fun() -> Walk(ram_ets:first(moved)) end,
                  fun() -> Pages(ram_ets:match_object(moved, '_', 300)) end],
    [begin
         true = ram_ets:insert(new(moved, [Type]), [{Key} || Key <- [gone | Keys], Key =/= 7]),
         ram:transaction(fun() ->
             true = ram_ets:insert(moved, {7}),
             true = ram_ets:delete(moved, gone),
             Traverse()
         end),
         ?assertEqual([{{new, Key}} || Key <- Keys], lists:sort(ram_ets:tab2list(moved))),
         true = ram_ets:delete(moved)
     end || Type <- [set, bag], Traverse <- Traversals].

tables_are_created_once_and_dropped(_) ->
    ?assertEqual(undefined, ram_ets:info(once)),
    ?assertError(badarg, ram_ets:lookup(once, key)),
    ?assertEqual([once, once], parallel(lists:duplicate(2, fun() -> new(once, []) end))),
    true = ram_ets:insert(once, {key, 1}),
    once = new(once, [set, {read_concurrency, true}]),
    ?assertMatch([{name, once}, {type, set}, {keypos, 1}, {size, 1} | _], ram_ets:info(once)),
    ?assertEqual(default, ram_ets:lookup_element(once, absent, 2, default)),
    [?assertError(badarg, new(once, [Option])) || Option <- [{keypos, 2}, ordered_set, bag]],
    true = ram_ets:delete(once),
    ?assertEqual([], ram_ets:tab2list(new(once, [{keypos, 2}]))).

large_ordered_sets_keep_their_order(_) ->
    sorted = new(sorted, [ordered_set]),
    Keys = lists:seq(-1500, 1500),
    Large = binary:copy(<<"x">>, 100000),
    Objects = [{N, if N rem 100 =:= 0 -> Large; true -> N rem 2 end} || N <- Keys],
    true = ram_ets:insert(sorted, Objects),
    ?assertEqual(Objects, ram_ets:tab2list(sorted)),
    ?assertEqual(Objects, ram_ets:foldr(fun(Object, Acc) -> [Object | Acc] end, [], sorted)),
    ?assertEqual(Keys, walk(ram_ets, sorted, [first, next])),
    %% A transaction's writes fall between and onto the ends of chunks.
    Halves = [N + 0.5 || N <- Keys],
    Spec = [{{'$1', '_'}, [], ['$1']}],
    {Up, Down} = ram:transaction(fun() ->
        true = ram_ets:insert(sorted, [{Key, half} || Key <- Halves]),
        [true = ram_ets:delete(sorted, N) || N <- Keys, N rem 3 =/= 0],
        {ram_ets:select(sorted, Spec), ram_ets:select_reverse(sorted, Spec)}
    end),
    ?assertEqual(lists:merge([N || N <- Keys, N rem 3 =:= 0], Halves), Up),
    ?assertEqual(lists:reverse(Up), Down),
    ?assertEqual(Up, ram_ets:select(sorted, Spec)).

a_walk_in_a_transaction_meets_no_phantom(_) ->
    true = ram_ets:insert(new(queue, [ordered_set]), {2}),
    ram:transaction(fun() ->
        First = ram_ets:first(queue),
        First =:= 2 andalso parallel([fun() -> ram_ets:insert(queue, {1}) end]),
        ram:put(lowest, First)
    end),
    ?assertEqual(1, ram:get(lowest)).

a_bound_beginning_reads_only_its_range(_) ->
    Keys = [{Group, N} || Group <- [a, b, c], N <- lists:seq(1, 2000)] ++ [{few, 1}, {few, 2}],
    true = ram_ets:insert(new(grouped, [ordered_set]), [{Key} || Key <- Keys]),
    Match = fun(Key) ->
        fun() -> {ram_ets:match(grouped, {Key}), process_info(self(), reductions)} end
    end,
    %% A list is a pattern by which the NIF rules out no row.
    [{Few, {_, InRange}}, {[], {_, InTable}}] = parallel([Match({few, '$1'}), Match({'_', [0]})]),
    ?assertEqual([[1], [2]], Few),
    ?assert(20 * InRange < InTable, {InRange, InTable}).

an_ordered_set_is_created_with_its_definition(_) ->
    New = fun() -> new(defined, [ordered_set]) end,
    ?assertEqual([defined, defined], parallel([New, New])),
    ?assertError(badarg, new(defined, [set])),
    true = ram_ets:delete(defined),
    ok = ram:put(key, value, #{table => defined}),
    ?assertError(badarg, New()),
    ?assertEqual(undefined, ram_ets:info(defined)),
    ?assertEqual([{1}, {2}], ram:transaction(fun() ->
        true = ram_ets:delete(new(defined, [set])),
        true = ram_ets:insert(New(), [{2}, {1}]),
        ram_ets:tab2list(defined)
    end)),
    ?assertEqual(2, ram_ets:last(defined)).

pairs_are_shared_with_ram(_) ->
    pairs = new(pairs, []),
    true = ram_ets:insert(pairs, {key, 1}),
    ?assertEqual(3, ram:incr(key, 2, #{table => pairs})),
    ?assertEqual([{key, 3}], ram_ets:lookup(pairs, key)).

ram_reaches_the_objects_of_an_ordered_set(_) ->
    In = #{table => new(reached, [ordered_set])},
    lists:foreach(
      fun(Key) ->
          {ok, Ref} = ram:watch(Key, In),
          true = ram_ets:insert(reached, {Key, 1}),
          ?assert({ram, Ref, {put, Key, 1}} == ram_test:next_message()),
          ok = ram:unwatch(Ref),
          ?assertEqual({{ok, 1}, false}, {ram:fetch(Key, In), ram:put_new(Key, 0, In)}),
          ok = ram:put(Key, 2, In),
          ok = ram:update(Key, 0, fun(N) -> N * 10 end, In),
          ?assertEqual(21, ram:transaction(fun() -> ram:incr(Key, 1, In) end)),
          ?assertEqual({true, {ok, infinity}}, {ram:expire(Key, infinity, In), ram:ttl(Key, In)}),
          ?assert({[{Key, 21}], 1} == {ram_ets:tab2list(reached), ram_ets:info(reached, size)}),
          ?assert({[{Key, 21}], done} == ram:scan(start, In)),
          ?assertEqual({ok, 21}, ram:take(Key, In)),
          3 = ram:get_or_store(Key, fun() -> 3 end, In),
          ?assertEqual(3, ram_ets:lookup_element(reached, Key, 2)),
          ok = ram:delete(Key, In),
          ?assertEqual(0, ram:size(In))
      end, [1, 2.0, atom, <<"binary">>, {a, 1}, "text"]).

ram_keeps_objects_whole(_) ->
    true = ram_ets:insert(new(wide, []), {9, "n", 1}),
    ok = ram:update(9, x, fun(Object) -> setelement(3, Object, 2) end, #{table => wide}),
    ?assertEqual([{9, "n", 2}], ram_ets:lookup(wide, 9)),
    In = #{table => new(records, [{keypos, 2}])},
    ok = ram:put(7, {user, 7}, In),
    [?assertError(badarg, apply(ram, Call, Arguments ++ [In]))
     || {Call, Arguments} <- [{put, [7, x]}, {put_new, [8, {user, 8.0}]}, {incr, [8, 1]},
                              {update, [7, x, fun(_) -> {user, 8} end]},
                              {get_or_store, [8, fun() -> x end]}]],
    ?assertEqual({[{user, 7}], {user, 7}}, {ram_ets:tab2list(records), ram:get(7, none, In)}).

rows_that_0_3_put_into_an_ordered_set_stay_reachable(_) ->
    In = #{table => new(mixed, [ordered_set])},
    true = ram_ets:insert(mixed, {key, object}),
    ok = ram:put(ram_key:encode(key), <<"1">>, #{table => {raw, mixed}}),
    ?assertEqual(2, ram:incr(key, 1, In)),
    ?assertEqual({ok, 2}, ram:fetch(key, In)),
    ok = ram:delete(key, In),
    ?assertEqual({1, {ok, object}}, {ram:size(In), ram:fetch(key, In)}).

tuning_options_and_table_calls_work(_) ->
    ?assertEqual(undefined, ram_ets:whereis(tuned)),
    tuned = new(tuned, [compressed, {decentralized_counters, true}, {heir, none}]),
    true = ram_ets:insert(ram_ets:whereis(tuned), {<<"12345678">>, <<0:6400>>}),
    ?assertEqual(101, ram_ets:info(tuned, memory)),
    ?assert(ram_ets:safe_fixtable(tuned, true)),
    ?assert(lists:member(tuned, ram_ets:all())).

each_function_of_ets_is_present_or_listed(_) ->
    Guide = ram_test:page("embedding/ets-and-mnesia.md"),
    Own = ram_ets:module_info(exports),
    IsListed = fun(Name, Arity) ->
        Text = lists:concat([Name | [lists:concat(["/", Arity]) || lists:keymember(Name, 1, Own)]]),
        string:find(Guide, ["`", Text, "`"]) =/= nomatch
    end,
    ?assertEqual([], [{Name, Arity} || {Name, Arity} <- ets:module_info(exports) -- Own,
                                       not lists:prefix("internal_", atom_to_list(Name)),
                                       not lists:member(Name, [filter, match_spec_run_r]),  % hidden
                                       not IsListed(Name, Arity)]).

concurrent_counters_add_up(_) ->
    counters = new(counters, []),
    Count = fun() -> [ram_ets:update_counter(counters, n, 1, {n, 0}) || _ <- lists:seq(1, 50)] end,
    Sums = lists:append(parallel(lists:duplicate(20, Count))),
    ?assertEqual(lists:seq(1, 1000), lists:sort(Sums)).

-define(TYPES, [set, ordered_set, bag, duplicate_bag]).
-define(ALL, [{'_', [], ['$_']}]).

%% Returns the explanation of the `badarg' that `Fun' raises.
refusal(Fun) ->
    try Fun() of
        Result -> error({not_refused, Result})
    catch
        error:badarg:Stack -> map_get(general, ram_error:format_error(badarg, Stack))
    end.

assert_refused(Words, Fun) ->
    Text = refusal(Fun),
    ?assertNotEqual(nomatch, string:find(Text, Words), Text).

%% Runs `Write' in a loop in several processes, from before `Meanwhile' until it raises `badarg'.
while_writing(Write, Meanwhile) ->
    Test = self(),
    Loop = fun Loop(N) ->
        try Write(erlang:unique_integer()) of
            _ -> N =:= 1 andalso (Test ! {writing, self()}), Loop(N + 1)
        catch
            error:badarg -> ok
        end
    end,
    Writers = [spawn_monitor(fun() -> Loop(1) end) || _ <- lists:seq(1, 4)],
    [receive {writing, Pid} -> ok end || {Pid, _} <- Writers],
    Meanwhile(),
    [receive {'DOWN', Monitor, _, _, Reason} -> normal = Reason end || {_, Monitor} <- Writers].

no_write_lands_after_the_tables_deletion(_) ->
    Inserts = [fun(N) -> ram_ets:insert(raced, {N}) end,
               fun(N) -> ram_ets:insert_new(raced, {N}) orelse exit(false) end,
               fun(N) -> ram:transaction(fun() -> ram_ets:insert(raced, {N}) end) end],
    Updates = [fun(N) -> ram_ets:update_counter(raced, N, 1, {N, 0}) end,
               fun(_) -> ram_ets:update_counter(raced, contended, 1, {contended, 0}) end,
               fun(N) -> ram_ets:update_element(raced, N, {2, N}, {N, 0}) end],
    Cases = [{Type, Write} || Type <- ?TYPES, Write <- Inserts]
        ++ [{Type, Write} || Type <- [set, ordered_set], Write <- Updates],
    [begin
         raced = new(raced, [Type]),
         while_writing(Write, fun() -> ram_ets:delete(raced) end),
         ?assertEqual(0, ram:size(#{table => raced}), {Type, Write})
     end || {Type, Write} <- Cases, _ <- lists:seq(1, 10)].

no_write_of_ram_lands_in_a_table_of_another_type(_) ->
    In = #{table => retyped},
    Writes = [fun(N) -> ram:put(N, N, In) end, fun(N) -> ram:incr(N, 1, In) end,
              fun(N) -> ram:put_new(N, N, In) orelse exit(false) end,
              fun(N) -> ram:update(N, 0, fun(Old) -> Old end, In) end,
              fun(N) -> ram:transaction(fun() -> ram:put(N, N, In) end) end],
    %% With the second step the table has no definition at first.
    MakeBag = fun(Empty) ->
        fun() -> ram:transaction(fun() -> Empty(), new(retyped, [bag]) end) end
    end,
    [begin
         Prepare(),
         while_writing(Write, MakeBag(Empty)),
         ?assertEqual(0, ram:size(#{table => {raw, retyped}}), Write),
         true = ram_ets:delete(retyped)
     end || {Prepare, Empty} <- [{fun() -> new(retyped, [ordered_set]) end,
                                  fun() -> ram_ets:delete(retyped) end},
                                 {fun() -> ok end, fun() -> ram:clear(In) end}],
            Write <- Writes, _ <- lists:seq(1, 5)].

%% The table has the object at every moment, because one transaction changes its type.
no_read_mixes_a_row_with_the_type_of_another_table(_) ->
    Types = lists:append(lists:duplicate(15, [bag, set, ordered_set, bag, set])),
    Object = erlang:make_tuple(1 + length(Types), key),
    Create = fun(Type, At) -> ram_ets:insert(new(converted, [Type, {keypos, At}]), Object) end,
    true = Create(set, tuple_size(Object)),
    Stop = atomics:new(1, []),
    Read = fun Read(Call, Expected) ->
        ?assertEqual(Expected, Call()),
        atomics:get(Stop, 1) =:= 1 orelse Read(Call, Expected)
    end,
    Convert = fun() ->
        [ram:transaction(fun() -> ram_ets:delete(converted), Create(Type, At) end)
         || {At, Type} <- lists:enumerate(Types)],
        atomics:put(Stop, 1, 1)
    end,
    %% Like any traversal, a walk raises if its table is deleted meanwhile.
    Walk = fun() ->
        try ram_ets:first_lookup(converted) catch error:badarg -> {key, [Object]} end
    end,
    parallel([Convert, fun() -> Read(fun() -> ram_ets:lookup(converted, key) end, [Object]) end,
              fun() -> Read(Walk, {key, [Object]}) end]),
    true = ram_ets:delete(converted).

a_walk_continues_from_any_key(_) ->
    Keys = lists:seq(1, 400),
    Drain = fun Drain('$end_of_table') ->
                    [];
                Drain(Key) ->
                    true = ram_ets:delete(walked, Key),  % so the table shrinks during the walk
                    _ = ram_ets:first(walked),
                    [Key | Drain(ram_ets:next(walked, Key))]
            end,
    lists:foreach(
      fun(Type) ->
          true = ram_ets:insert(new(walked, [Type]), [{Key} || Key <- Keys]),
          [First, Second | _] = Order = walk(ram_ets, walked, [first, next]),
          ?assertEqual(Keys, lists:sort(Order)),
          ?assertEqual([Second], parallel([fun() -> ram_ets:next(walked, First) end])),
          ?assertThrow(Order, ram:transaction(fun() ->
              true = ram_ets:insert(walked, [{Key} || Key <- lists:seq(1, 50)]),
              throw(Drain(First))
          end)),
          ?assertEqual(Order, Drain(First)),
          true = ram_ets:delete(walked)
      end, ?TYPES).

rest_of('$end_of_table') -> [];
rest_of({Page, Continuation}) -> Page ++ rest_of(ram_ets:select(Continuation)).

a_continuation_returns_nothing_that_is_gone(_) ->
    lists:foreach(
      fun({Type, Objects}) ->
          true = ram_ets:insert(new(paged, [Type]), Objects),
          {[_, _] = Page, Continuation} = ram_ets:select(paged, ?ALL, 2),
          Kept = [Object || {_, N} = Object <- Objects -- Page, N rem 2 =:= 0],
          [true = ram_ets:delete_object(paged, Object) || Object <- Objects -- Kept],
          ?assertEqual(Kept, lists:sort(rest_of(ram_ets:select(Continuation)))),
          true = ram_ets:delete_all_objects(paged),
          ?assertEqual('$end_of_table', ram_ets:select(Continuation)),
          true = ram_ets:insert(paged, {key, 1}),
          ?assertEqual({[1], '$end_of_table'}, ram_ets:select(paged, [{{key, '_'}, [], [1]}], 1)),
          true = ram_ets:delete(paged),
          ?assertError(badarg, ram_ets:select(Continuation)),
          true = ram_ets:insert(new(paged, [Type]), Objects),
          ?assertError(badarg, ram_ets:select(Continuation)),
          true = ram_ets:delete(paged)
      end, [{Type, [{N, N} || N <- lists:seq(1, 30)]} || Type <- ?TYPES] ++
           [{Type, [{key, N} || N <- lists:seq(1, 30)]} || Type <- [bag, duplicate_bag]]).

ownership_is_refused_with_the_remedy(_) ->
    owned = new(owned, [protected]),
    ?assertEqual(public, ram_ets:info(owned, protection)),
    ?assertEqual([owned, node()], [ram_ets:info(owned, Item) || Item <- [id, node]]),
    [assert_refused("keep this table in ets", Call)
     || Call <- [fun() -> new(owned, [private]) end, fun() -> new(owned, [{heir, self(), x}]) end,
                 fun() -> ram_ets:info(owned, owner) end]].

an_unnamed_table_is_warned_of_once(_) ->
    Test = self(),
    Forward = fun(#{level := warning, msg := {_, [Text]}}, _) -> Test ! Text, stop;
                 (_, _) -> ignore
              end,
    ok = logger:add_primary_filter(test, {Forward, []}),
    parallel(lists:duplicate(3, fun() -> ram_ets:new(unnamed, [public]), new(named, []) end)),
    _ = sys:get_state(ram_log),
    ok = logger:remove_primary_filter(test),
    ?assertMatch([<<"the table unnamed was created without named_table", _/binary>>],
                 lists:map(fun iolist_to_binary/1, ram_test:messages())).

an_unknown_definition_raises(_) ->
    Commit = fun(Operation) -> {ok, _, _} = ram_node:commit([Operation], ram_deadline:in(5000)) end,
    Commit({put, <<"ram.tables">>, <<"later">>, term_to_binary({heap, 1})}),
    [assert_refused("upgrade this node", Call)
     || Call <- [fun() -> ram_ets:lookup(later, key) end, fun() -> new(later, []) end,
                 fun() -> ram:put(key, value, #{table => later}) end]],
    Commit({erase, <<"ram.tables">>, <<"later">>}).

%% Bags

a_bags_ttl_belongs_to_its_key(_) ->
    In = #{table => new(expiring, [bag])},
    true = ram_ets:insert(expiring, [{key, 1}, {key, 2}, {other, 1}]),
    true = ram:expire(key, 3600000, In),
    Writes = [fun() -> [ram_ets:insert(expiring, {key, N rem 5}) || N <- lists:seq(1, 50)] end,
              fun() -> ram_ets:delete_object(expiring, {key, 1}) end,
              fun() -> 1 = ram_ets:select_delete(expiring, [{{key, 2}, [], [true]}]) end],
    [begin Write(), ?assertMatch({ok, Ms} when is_integer(Ms), ram:ttl(key, In)) end
     || Write <- Writes ++ [fun() -> ram:transaction(Each) end || Each <- Writes]],
    true = ram:expire(key, 1, In),
    eventually(fun() -> ram_ets:tab2list(expiring) =:= [{other, 1}] end).

ram_refuses_a_bag(_) ->
    In = #{table => new(refusing, [duplicate_bag])},
    true = ram_ets:insert(refusing, {key, 1}),
    Same = fun(Value) -> Value end,
    Calls = [{Call, [Key | More]} || Key <- [key, absent],
                                     {Call, More} <- [{fetch, []}, {put, [1]}, {put_new, [1]},
                                                      {delete, []}, {take, []}, {incr, [1]},
                                                      {update, [1, Same]}, {watch, []},
                                                      {get_or_store, [fun() -> 1 end]}]]
        ++ [{scan, [start]}, {size, []}, {clear, []}, {watch_table, [refusing]}],
    [assert_refused("is a bag", fun() -> apply(ram, Call, Arguments ++ [In]) end)
     || {Call, Arguments} <- Calls],
    ?assertEqual([{key, 1}], ram_ets:tab2list(refusing)),
    [begin
         ok = ram:put(<<"foreign">>, Bytes, #{table => {raw, refusing}}),
         assert_refused("did not write", fun() -> ram_ets:lookup(refusing, <<"foreign">>) end)
     end || Bytes <- [<<>>, <<"7">>, <<130, 0, 9:32, 131>>, <<130, 0, 2:32, 131, 106>>]],
    true = ram_ets:delete(refusing, <<"foreign">>),
    ok = ram:put(key, value, #{table => plain}),
    assert_refused("has keys", fun() -> new(plain, [bag]) end).

a_full_row_is_compacted_first(_) ->
    [A, B, C] = [{key, binary:copy(<<N>>, 6 bsl 20)} || N <- "abc"],
    %% As inserts leave it when none of them has happened to compact it.
    Raw = #{table => {raw, new(full, [bag])}},
    ok = ram:put(ram_key:encode(key), ram_value:encode_bag([A, A]), Raw),
    [true = ram_ets:insert(full, Object) || Object <- [B, A]],
    true = ram:transaction(fun() -> ram_ets:insert(full, B) end),
    true = ram_ets:insert(new(full_of_copies, [duplicate_bag]), [A, A]),
    [begin
         Insert = fun() -> ram_ets:insert(Table, [{other}, C]) end,
         assert_refused("use an ordered_set", Insert),
         assert_refused("use an ordered_set", fun() -> ram:transaction(Insert) end),
         ?assert(ram_ets:tab2list(Table) =:= Objects),
         true = ram_ets:delete(Table)
     end || {Table, Objects} <- [{full, [A, B]}, {full_of_copies, [A, A]}]].

%% As when every node inserts the same objects at its start. Each row doubles, so each is due.
a_repeated_list_is_compacted_in_few_writes(_) ->
    Objects = [{N} || N <- lists:seq(1, 1025)],
    true = ram_ets:insert(new(seeded, [bag]), Objects),
    true = ram:expire(1, 3600000, #{table => seeded}),
    Memory = ram_ets:info(seeded, memory),
    #{writes := Before} = ram:status(),
    true = ram_ets:insert(seeded, Objects),
    ?assertMatch(Writes when Writes < 10, map_get(writes, ram:status()) - Before),
    true = ram:transaction(fun() -> ram_ets:insert(seeded, Objects) end),
    ?assertEqual(Memory, ram_ets:info(seeded, memory)),
    ?assertEqual(Objects, lists:sort(ram_ets:tab2list(seeded))),
    ?assertMatch({ok, Ms} when is_integer(Ms), ram:ttl(1, #{table => seeded})).

%% An insert into a `bag' reads the row now and then, so the median is compared.
an_insert_into_a_bag_does_not_read_its_row(_) ->
    Cost = fun(Key, N) ->
        {_, Before} = process_info(self(), reductions),
        true = ram_ets:insert(growing, {Key, N}),
        element(2, process_info(self(), reductions)) - Before
    end,
    Median = fun(Key) -> lists:nth(10, lists:sort([Cost(Key, -N) || N <- lists:seq(1, 20)])) end,
    lists:foreach(
      fun(Type) ->
          Objects = [{Key, N} || {Key, Count} <- [{few, 100}, {many, 50000}],
                                 N <- lists:seq(1, Count)],
          true = ram_ets:insert(new(growing, [Type]), Objects),
          ?assert(Median(many) < 2 * Median(few)),
          ?assertEqual(50020, length(ram_ets:lookup(growing, many))),
          true = ram_ets:delete(growing)
      end, [bag, duplicate_bag]).

%% Each read copies the whole row, so a read for each page would take quadratic time.
pages_do_not_read_an_unchanged_row_again(_) ->
    Objects = [{key, N} || N <- lists:seq(1, 200)],
    true = ram_ets:insert(new(long, [bag]), Objects),
    Pages = fun() -> ?assertEqual(Objects, rest_of(ram_ets:select(long, ?ALL, 1))) end,
    Read = {ram_data, read, 2},
    1 = erlang:trace_pattern(Read, [{[ram_key:encode(key), '_'], [], []}], [meta]),
    parallel([Pages, fun() -> ram:transaction(Pages) end]),
    1 = erlang:trace_pattern(Read, false, [meta]),
    Delivered = erlang:trace_delivered(all),
    receive {trace_delivered, _, Delivered} -> ok end,
    ?assertMatch([_, _], ram_test:messages()),
    %% The third page is the first that relies on the row's version.
    Changes = fun() ->
        {[{key, 1}], Second} = ram_ets:select(long, ?ALL, 1),
        {[{key, 2}], Third} = ram_ets:select(Second),
        true = ram_ets:delete_object(long, {key, 3}),
        {[{key, 4}], Fourth} = ram_ets:select(Third),
        true = ram_ets:delete_object(long, {key, 5}),
        {[{key, 6}], Fifth} = ram_ets:select(Fourth),
        true = ram_ets:delete_all_objects(long),
        ?assertEqual('$end_of_table', ram_ets:select(Fifth)),
        true = ram_ets:insert(long, Objects)
    end,
    Changes(),
    ram:transaction(Changes).

a_watch_ends_when_its_table_becomes_a_bag(_) ->
    In = #{table => watched},
    Foreign = <<130, 0, "of a Redis client">>,
    lists:foreach(
      fun({Watch, Objects}) ->
          {ok, Ref} = Watch(),
          ok = ram:put(<<"key">>, Foreign, #{table => {raw, watched}}),
          ok = ram:delete(<<"key">>, In),
          ?assertEqual([{ram, Ref, {put, <<"key">>, Foreign}},
                        {ram, Ref, {delete, <<"key">>, erased}}],
                       [ram_test:next_message(), ram_test:next_message()]),
          true = ram_ets:insert(new(watched, [bag]), Objects),
          ?assertEqual({ram, Ref, {ended, unavailable}}, ram_test:next_message()),
          assert_refused("is a bag", Watch),
          true = ram_ets:delete(watched)
      end, [{fun() -> ram:watch(<<"key">>, In) end, [{<<"key">>, N} || N <- lists:seq(1, 20000)]},
            {fun() -> ram:watch_table(watched) end, [{key, 1}]}]).

a_bag_is_part_of_a_transaction(_) ->
    true = ram_ets:insert(new(members, [bag]), {room, ada}),
    Undone = fun() -> ram_ets:insert(members, {room, joe}), throw(undo) end,
    ?assertThrow(undo, ram:transaction(Undone)),
    ram:transaction(fun() ->
        Count = length(ram_ets:lookup(members, room)),
        Count =:= 1 andalso parallel([fun() -> ram_ets:insert(members, {room, eve}) end]),
        [true = ram_ets:insert(members, {room, {Count, N}}) || N <- lists:seq(1, 3000)]
    end),
    ?assertEqual([ada, eve | [{2, N} || N <- lists:seq(1, 3000)]],
                 ram_ets:lookup_element(members, room, 2)).

%% Files, DETS and qlc

%% More than one chunk, with several objects of a key in a bag.
many_objects() ->
    [{N, N rem 1100} || N <- lists:seq(2500, 1, -1)].

files_are_those_of_ets(Config) ->
    File = filename:join(proplists:get_value(priv_dir, Config), "table"),
    Contents = fun(Module, Table) ->
        {Module:info(Table, type), Module:info(Table, keypos), lists:sort(Module:tab2list(Table))}
    end,
    lists:foreach(
      fun(Type) ->
          saved = ets:new(saved, [named_table, Type, {keypos, 2}]),
          true = ets:insert(saved, many_objects()),
          ok = ets:tab2file(saved, File),
          ?assertEqual({ok, saved}, ram_ets:file2tab(File)),
          ?assertEqual(Contents(ets, saved), Contents(ram_ets, saved)),
          ?assertEqual({error, cannot_create_table}, ram_ets:file2tab(File)),
          ok = ram_ets:tab2file(saved, File, [{extended_info, [md5sum]}]),
          {ok, Copy} = ets:file2tab(File, [{verify, true}]),
          ?assertEqual(Contents(ets, saved), Contents(ets, Copy)),
          [true, true, true] = [ets:delete(saved), ets:delete(Copy), ram_ets:delete(saved)]
      end, ?TYPES),
    {ok, Bytes} = file:read_file(File),
    ok = file:write_file(File, binary:part(Bytes, 0, byte_size(Bytes) - 100)),
    ?assertMatch({error, _}, ram_ets:file2tab(File, [{verify, true}])),
    Local = ets:new(saved, []),
    true = ets:insert(Local, [{fun() -> unstorable end} | many_objects()]),
    ok = ets:tab2file(Local, File),
    ?assertError(badarg, ram_ets:file2tab(File)),
    ?assertEqual({error, badtab}, ram_ets:tab2file(saved, File)),
    ?assertMatch({error, {read_error, _}}, ram_ets:file2tab(File ++ ".absent")).

dets_tables_are_copied(Config) ->
    File = filename:join(proplists:get_value(priv_dir, Config), "dets"),
    {ok, disk} = dets:open_file(disk, [{file, File}, {type, bag}, {keypos, 2}]),
    ok = dets:insert(disk, many_objects()),
    true = ram_ets:insert(new(copied, [bag, {keypos, 2}]), {kept, 0}),
    true = ram_ets:from_dets(copied, disk),
    ok = dets:insert(disk, {replaced, 0}),
    ?assertEqual(disk, ram_ets:to_dets(copied, disk)),
    ?assertEqual(lists:sort([{kept, 0} | many_objects()]), lists:sort(dets:select(disk, ?ALL))),
    ok = dets:close(disk),
    ?assertError(badarg, ram_ets:from_dets(copied, disk)).

qlc_looks_up_a_bound_key(_) ->
    true = ram_ets:insert(new(queried, [bag, {keypos, 2}]), many_objects()),
    Table = ram_ets:table(queried),
    Cost = fun(Query) -> fun() -> {qlc:e(Query), process_info(self(), reductions)} end end,
    Queries = [qlc:q([N || {N, 7} <- Table]), qlc:q([N || {N, Key} <- Table, Key + 1 =:= 8])],
    _ = lists:map(fun qlc:e/1, Queries),  % loads the modules
    [{Found, {_, ByKey}}, {Found, {_, ByScan}}] = parallel(lists:map(Cost, Queries)),
    ?assertEqual([2207, 1107, 7], Found),
    ?assert(10 * ByKey < ByScan, {ByKey, ByScan}).
