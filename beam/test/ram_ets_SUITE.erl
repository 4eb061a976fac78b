%% ram_ets, compared with ets on generated calls.
-module(ram_ets_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [pick/1, parallel/1]).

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
     each_function_of_ets_is_present_or_listed].

init_per_suite(Config) ->
    ok = ram:start(),
    Config.

end_per_suite(_) ->
    ram:stop().

init_per_testcase(_, Config) ->
    ram_test:seed(),
    Config.

generated_calls_answer_as_ets_does(_) ->
    with_tables(fun(Table) -> [compare(Table, call()) || _ <- lists:seq(1, 1500)] end).

so_do_calls_inside_transactions(_) ->
    with_tables(fun(Table) ->
        [begin
             Calls = [call() || _ <- lists:seq(1, 20)] ++ [{tab2list, []}],
             Expected = [run(ets, Table, Call) || Call <- Calls],
             Got = ram:transaction(fun() -> [run(ram_ets, Table, Call) || Call <- Calls] end),
             [?assertEqual({C, E}, {C, G}) || {C, E, G} <- lists:zip3(Calls, Expected, Got)],
             compare(Table, {tab2list, []})
         end || _ <- lists:seq(1, 60)]
    end).

with_tables(Test) ->
    lists:foreach(
      fun({Type, KeyPosition}) ->
          [model = Module:new(model, [named_table, public, Type, {keypos, KeyPosition}])
           || Module <- [ets, ram_ets]],
          Test(model),
          [true = Module:delete(model) || Module <- [ets, ram_ets]]
      end, [{Type, KeyPosition} || Type <- [set, ordered_set], KeyPosition <- [1, 2]]).

compare(Table, Call) ->
    ?assertEqual({Call, run(ets, Table, Call)}, {Call, run(ram_ets, Table, Call)}).

run(Module, Table, {Function, Arguments}) ->
    InOrder = case ets:info(Table, type) of set -> fun sorted/1; ordered_set -> fun(L) -> L end end,
    try
        case Function of
            walk -> InOrder(walk(Module, Table, Arguments));
            pages ->
                [Select | Rest] = Arguments,
                InOrder(pages(Module, Select, apply(Module, Select, [Table | Rest])));
            _ when Function =:= foldl; Function =:= foldr ->
                InOrder(Module:Function(fun(Object, Acc) -> [Object | Acc] end, [], Table));
            _ when Function =:= select; Function =:= select_reverse; Function =:= match;
                   Function =:= match_object; Function =:= tab2list ->
                InOrder(apply(Module, Function, [Table | Arguments]));
            _ -> apply(Module, Function, [Table | Arguments])
        end
    catch
        error:badarg -> badarg
    end.

%% lists:sort/1 leaves 1 and 1.0 in the order in which they came.
sorted(Terms) ->
    [Term || {_, Term} <- lists:sort([{term_to_binary(Term), Term} || Term <- Terms])].

walk(Module, Table, [First, Next]) ->
    Step = fun Step('$end_of_table') -> [];
               Step(Key) -> [Key | Step(Module:Next(Table, Key))]
           end,
    Step(Module:First(Table)).

pages(_, _, '$end_of_table') -> [];
pages(Module, Select, {Page, Rest}) -> Page ++ pages(Module, Select, Module:Select(Rest)).

call() ->
    case rand:uniform(39) of
        N when N =< 8 -> {insert, [objects()]};
        N when N =< 10 -> {insert_new, [objects()]};
        11 -> {lookup, [key()]};
        12 -> {member, [key()]};
        13 -> {lookup_element, [key(), position()]};
        14 -> {delete, [key()]};
        15 -> {take, [key()]};
        N when N =< 18 -> {update_counter, [key(), counter()]};
        19 -> {update_counter, [key(), counter(), {0, 0, 0}]};
        20 -> {update_element, [key(), {position(), field()}]};
        21 -> {update_element, [key(), [{position(), field()} || _ <- lists:seq(1, 2)]]};
        22 -> {info, [pick([size, keypos, type, name, named_table, protection])]};
        23 -> pick([{tab2list, []}, {foldl, []}, {foldr, []}]);
        24 -> {walk, pick([[first, next], [last, prev]])};
        N when N =< 26 -> {pick([select, select_reverse]), [spec()]};
        27 -> {pages, [pick([select, select_reverse]), spec(), rand:uniform(3)]};
        28 -> {select_count, [spec()]};
        29 -> {select_delete, [[{pattern(), guards(), [pick([true, false])]}]]};
        N when N =< 31 -> {pick([match, match_object]), [pattern()]};
        32 -> pick([{delete_all_objects, []}, {match_delete, [pattern()]}, {insert, [no_tuple]},
                    {insert, [[{1, 2} | 3]]}, {select, [[no_clause]]}, {select, [[]]},
                    {next, [absent]}]);
        33 -> {delete_object, [pick([object(), no_tuple | ets:tab2list(model)])]};
        34 -> {pages, [pick([match, match_object]), pattern(), rand:uniform(3)]};
        N when N =< 37 ->
            Head = pick([{'$1', '$2'}, {'$1', '$2', '_'}, {a, '$2', '$1'}]),
            Body = pick([{'$1', '$2', 7}, {'$1', '$2'}, {'$2', '$1'}, {a, '$2'}]),
            {select_replace, [[{Head, guards(), [{Body}]}]]};
        _ ->
            case ets:info(model, type) of
                set -> call();
                ordered_set -> pick([{first, []}, {last, []}, {next, [key()]}, {prev, [key()]}])
            end
    end.

key() ->
    pick([1, 1.0, 2, -1, a, '_', '$1', <<"1">>, <<>>, {a, 1}, {a, 1.0}, {a, b}, {-1, 1}, "s", "st",
          #{a => 1, b => 2}]).
field() -> pick([key(), rand:uniform(5), 1 bsl 64]).
position() -> pick([1, 2, 2, 3, 3, 4, 0]).

objects() -> pick([object(), object(), [object() || _ <- lists:seq(1, rand:uniform(4) - 1)]]).
object() -> pick([{key(), field()}, {key(), key(), field()}, {key(), key(), 3}, {key()}]).

counter() ->
    One = fun() -> pick([{position(), pick([1, -2])}, {position(), pick([2, 0, -2]), 3, 0}]) end,
    pick([1, -3, One(), One(), [One(), One()], [], {2, nan}]).

pattern() ->
    Part = fun() -> pick(['_', '$1', '$2', key(), {a, '$1'}, {-1, '_'}, [$s | '_']]) end,
    %% No partial map as the key: OTP 25 takes it for a bound key, and misses larger maps.
    pick([{Part(), Part()}, {Part(), Part(), Part()}, {key(), '_', '$1'}, {'_', '_', #{a => 1}},
          '_', '$1']).

guards() -> pick([[], [], [{is_integer, '$1'}], [{'>', '$1', 1}]]).

spec() ->
    [{pattern(), guards(), [pick(['$_', '$$', true, {{'$1', x}}])]}
     || _ <- lists:seq(1, rand:uniform(2))].

large_objects_match_as_in_ets(_) ->
    Large = lists:seq(1, 5000),
    Object = {key, [head | Large], #{field => {7, Large}}, <<"binary">>},
    Head = {'$10', ['$2' | '$1'], #{field => {'$0', '_'}}, '$3'},
    Results = ['$_', '$$', '$1', '$x', 1.5, <<>>, [], ['$2' | '$0'], {{'$1', {{'$10'}}}},
               {const, {'$1'}}, #{'$2' => '$1'}, {element, 2, '$_'}, {hd, {tl, '$1'}}, {hd, '$0'},
               {{{'+', '$0', 1}, {'+', '$2', 1}}}, {map_get, field, {element, 3, '$_'}},
               {length, '$1'}, {'andalso', true, {is_list, '$1'}}, {self}, {size, '$3'}],
    true = ram_ets:insert(ram_ets:new(matched, []), Object),
    [?assertEqual(ets:match_spec_run([Object], ets:match_spec_compile(Spec)),
                  ram_ets:select(matched, Spec), Result)
     || Result <- Results, Guard <- [true, {'>', '$0', 7}],
        Spec <- [[{{'_'}, [], [never]}, {Head, [Guard], [ignored, Result]}]]].

large_results_are_not_copied(_) ->
    true = ram_ets:insert(ram_ets:new(shared, []), {key, lists:seq(1, 5000)}),
    [{First, Second}] = ram_ets:select(shared, [{{'_', '$1'}, [], [{{'$1', '$1'}}]}]),
    ?assert(erts_debug:same(First, Second)).

large_tables_are_traversed_once(_) ->
    large = ram_ets:new(large, []),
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
    bound = ram_ets:new(bound, []),
    true = ram_ets:insert(bound, {key, 1}),
    %% A transaction that had read the whole table would conflict with each of these writes.
    Result = ram:transaction(fun() ->
        Found = ram_ets:match(bound, {key, '$1'}),
        parallel([fun() -> ram_ets:insert(bound, {other, make_ref()}) end]),
        ram_ets:insert(bound, {copy, Found})
    end),
    ?assertEqual({true, [[1]]}, {Result, ram_ets:lookup_element(bound, copy, 2)}).

a_traversal_in_a_transaction_is_a_snapshot(_) ->
    snapshot = ram_ets:new(snapshot, []),
    ram:transaction(fun() ->
        Size = length(ram_ets:tab2list(snapshot)),
        Size =:= 0 andalso parallel([fun() -> ram_ets:insert(snapshot, {phantom}) end]),
        ram:put(counted, Size)
    end),
    ?assertEqual(1, ram:get(counted)).

a_traversal_in_a_transaction_may_write_ahead(_) ->
    ahead = ram_ets:new(ahead, []),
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

tables_are_created_once_and_dropped(_) ->
    ?assertEqual(undefined, ram_ets:info(once)),
    ?assertError(badarg, ram_ets:lookup(once, key)),
    ?assertEqual([once, once], parallel(lists:duplicate(2, fun() -> ram_ets:new(once, []) end))),
    true = ram_ets:insert(once, {key, 1}),
    once = ram_ets:new(once, [set, {read_concurrency, true}]),
    ?assertMatch([{name, once}, {type, set}, {keypos, 1}, {size, 1} | _], ram_ets:info(once)),
    ?assertEqual(default, ram_ets:lookup_element(once, absent, 2, default)),
    [?assertError(badarg, ram_ets:new(once, [Option]))
     || Option <- [{keypos, 2}, ordered_set, bag]],
    true = ram_ets:delete(once),
    ?assertEqual([], ram_ets:tab2list(ram_ets:new(once, [{keypos, 2}]))).

large_ordered_sets_keep_their_order(_) ->
    sorted = ram_ets:new(sorted, [ordered_set]),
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
    true = ram_ets:insert(ram_ets:new(queue, [ordered_set]), {2}),
    ram:transaction(fun() ->
        First = ram_ets:first(queue),
        First =:= 2 andalso parallel([fun() -> ram_ets:insert(queue, {1}) end]),
        ram:put(lowest, First)
    end),
    ?assertEqual(1, ram:get(lowest)).

a_bound_beginning_reads_only_its_range(_) ->
    Keys = [{Group, N} || Group <- [a, b, c], N <- lists:seq(1, 2000)] ++ [{few, 1}, {few, 2}],
    true = ram_ets:insert(ram_ets:new(grouped, [ordered_set]), [{Key} || Key <- Keys]),
    Match = fun(Key) ->
        fun() -> {ram_ets:match(grouped, {Key}), process_info(self(), reductions)} end
    end,
    [{Few, {_, InRange}}, {[], {_, InTable}}] = parallel([Match({few, '$1'}), Match({'_', 0})]),
    ?assertEqual([[1], [2]], Few),
    ?assert(20 * InRange < InTable, {InRange, InTable}).

an_ordered_set_is_created_with_its_definition(_) ->
    New = fun() -> ram_ets:new(defined, [ordered_set]) end,
    ?assertEqual([defined, defined], parallel([New, New])),
    ?assertError(badarg, ram_ets:new(defined, [set])),
    true = ram_ets:delete(defined),
    ok = ram:put(key, value, #{table => defined}),
    ?assertError(badarg, New()),
    ?assertEqual(undefined, ram_ets:info(defined)),
    ?assertEqual([{1}, {2}], ram:transaction(fun() ->
        true = ram_ets:delete(ram_ets:new(defined, [set])),
        true = ram_ets:insert(New(), [{2}, {1}]),
        ram_ets:tab2list(defined)
    end)),
    ?assertEqual(2, ram_ets:last(defined)).

pairs_are_shared_with_ram(_) ->
    pairs = ram_ets:new(pairs, []),
    true = ram_ets:insert(pairs, {key, 1}),
    ?assertEqual(3, ram:incr(key, 2, #{table => pairs})),
    ?assertEqual([{key, 3}], ram_ets:lookup(pairs, key)).

ram_reaches_the_objects_of_an_ordered_set(_) ->
    In = #{table => ram_ets:new(reached, [ordered_set])},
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
    true = ram_ets:insert(ram_ets:new(wide, []), {9, "n", 1}),
    ok = ram:update(9, x, fun(Object) -> setelement(3, Object, 2) end, #{table => wide}),
    ?assertEqual([{9, "n", 2}], ram_ets:lookup(wide, 9)),
    In = #{table => ram_ets:new(records, [{keypos, 2}])},
    ok = ram:put(7, {user, 7}, In),
    [?assertError(badarg, apply(ram, Call, Arguments ++ [In]))
     || {Call, Arguments} <- [{put, [7, x]}, {put_new, [8, {user, 8.0}]}, {incr, [8, 1]},
                              {update, [7, x, fun(_) -> {user, 8} end]},
                              {get_or_store, [8, fun() -> x end]}]],
    ?assertEqual({[{user, 7}], {user, 7}}, {ram_ets:tab2list(records), ram:get(7, none, In)}).

rows_that_0_3_put_into_an_ordered_set_stay_reachable(_) ->
    In = #{table => ram_ets:new(mixed, [ordered_set])},
    true = ram_ets:insert(mixed, {key, object}),
    ok = ram:put(ram_key:encode(key), <<"1">>, #{table => {raw, mixed}}),
    ?assertEqual(2, ram:incr(key, 1, In)),
    ?assertEqual({ok, 2}, ram:fetch(key, In)),
    ok = ram:delete(key, In),
    ?assertEqual({1, {ok, object}}, {ram:size(In), ram:fetch(key, In)}).

tuning_options_and_table_calls_work(_) ->
    ?assertEqual(undefined, ram_ets:whereis(tuned)),
    tuned = ram_ets:new(tuned, [compressed, {decentralized_counters, true}, {heir, none}]),
    true = ram_ets:insert(ram_ets:whereis(tuned), {<<"12345678">>, <<0:6400>>}),
    ?assertEqual(101, ram_ets:info(tuned, memory)),
    ?assert(ram_ets:safe_fixtable(tuned, true)),
    ?assert(lists:member(tuned, ram_ets:all())).

each_function_of_ets_is_present_or_listed(_) ->
    {ok, Guide} = file:read_file(os:getenv("RAM_SOURCE_DIR") ++ "/docs/embedding/beam.md"),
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
    counters = ram_ets:new(counters, []),
    Count = fun() -> [ram_ets:update_counter(counters, n, 1, {n, 0}) || _ <- lists:seq(1, 50)] end,
    Sums = lists:append(parallel(lists:duplicate(20, Count))),
    ?assertEqual(lists:seq(1, 1000), lists:sort(Sums)).
