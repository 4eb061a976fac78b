%% Many callers that change one large value, mostly on a cluster of one in this VM.
-module(ram_large_values_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [eventually/1, parallel/1, next_message/0]).

-define(CALLERS, 3000).

all() ->
    [members_leave_a_bag_together, members_leave_by_a_pattern, members_leave_by_a_guard,
     members_leave_on_three_nodes, members_join_a_bag_together,
     updates_share_the_conversions_of_a_map, counters_share_the_conversions_of_an_object,
     a_batch_ends_by_time, only_the_step_that_is_at_fault_fails,
     a_failed_commit_fails_only_its_batch,
     a_batch_stores_what_single_steps_would, a_lone_update_runs_in_its_caller,
     callers_without_a_cluster_are_all_told_so, one_insert_at_a_time_reads_a_full_row].

init_per_testcase(_, Config) ->
    ok = ram:start(),
    ok = ram:await(infinity),
    Config.

end_per_testcase(_, _) ->
    ram:stop().

%% Starts all calls at once, and returns their results. Checks the growth of the VM, and how often
%% `Conversion' was called. The callers stay until the end, with their garbage.
together(Call, {Module, _, _} = Conversion, ConversionsMax) ->
    Test = self(),
    Run = fun(N) -> go = next_message(), Test ! {self(), Call(N)}, next_message() end,
    Callers = [spawn_link(fun() -> Run(N) end) || N <- lists:seq(1, ?CALLERS)],
    Before = erlang:memory(total),
    Sampler = spawn_link(fun() -> sample_memory(Before) end),
    {module, _} = code:ensure_loaded(Module),
    1 = erlang:trace_pattern(Conversion, true, [call_count]),
    [Caller ! go || Caller <- Callers],
    Results = [receive {Caller, Result} -> Result end || Caller <- Callers],
    {call_count, Conversions} = erlang:trace_info(Conversion, call_count),
    1 = erlang:trace_pattern(Conversion, false, [call_count]),
    Sampler ! Test,
    Growth = next_message() - Before,
    [Caller ! stop || Caller <- Callers],
    io:format("~b conversions, ~b MiB", [Conversions, Growth bsr 20]),
    ?assert(Growth < 100 bsl 20, {growth, Growth}),
    ?assert(Conversions =< ConversionsMax, {conversions, Conversions}),
    Results.

sample_memory(Peak) ->
    Higher = max(Peak, erlang:memory(total)),
    receive To -> To ! Higher after 20 -> sample_memory(Higher) end.

member(N) ->
    {hall, <<"user", (integer_to_binary(N))/binary>>, #{joined => N, role => guest}}.

members(From, To) ->
    lists:map(fun member/1, lists:seq(From, To)).

new_bag(Type, Objects) ->
    true = ram_ets:insert(ram_ets:new(Type, [Type, named_table]), Objects).

members_leave_a_bag_together(_) ->
    [begin
         new_bag(Type, members(1, 5000) ++ members(1, 10)),
         together(fun(N) -> true = ram_ets:delete_object(Type, member(N)) end,
                  {ram_value, decode_bag, 1}, 100),
         ?assert(ram_ets:lookup(Type, hall) =:= members(?CALLERS + 1, 5000))
     end || Type <- [bag, duplicate_bag]].

members_leave_by_a_pattern(_) ->
    new_bag(duplicate_bag, [member(1) | members(1, 20000)]),
    Select = fun(Spec) -> ram_ets:select_delete(duplicate_bag, Spec) end,
    Leave = fun(N) -> Select([{setelement(3, member(N), '_'), [], [true]}]) end,
    ?assertEqual([2 | lists:duplicate(?CALLERS - 1, 1)], together(Leave, {ets, match_spec_run, 2},
                                                                  20 * ?CALLERS)),
    ?assertEqual(0, Leave(1)),
    ?assertEqual(0, Select([{{hall, '_', '_'}, [{'=/=', {self}, self()}], [true]}])),
    ?assertEqual(20000 - ?CALLERS, Select([{{hall, '_', '_'}, [{'=:=', {self}, self()}], [true]}])).

members_leave_by_a_guard(_) ->
    new_bag(bag, members(1, 500)),
    Leave = fun(N) ->
        ram_ets:select_delete(bag, [{{hall, '_', #{joined => '$1'}}, [], [{'=:=', '$1', N}]}])
    end,
    ?assertEqual(500, lists:sum(together(Leave, {ram_value, decode_bag, 1}, 200))),
    ?assertNot(ram_ets:member(bag, hall)).

members_leave_on_three_nodes(_) ->
    ram_test_cluster:start(0, #{}),
    try
        [First | _] = Vms = ram_test_cluster:vms(),
        ram_test_vm:await_members(Vms),
        ram_test_vm:call(First, fun() -> new_bag(bag, members(1, 5000)) end),
        Leave = fun(Third) ->
            parallel([fun() -> true = ram_ets:delete_object(bag, member(N)) end
                      || N <- lists:seq(Third, ?CALLERS, 3)])
        end,
        parallel([fun() -> ram_test_vm:call(Vm, fun() -> Leave(Third) end) end
                  || {Third, Vm} <- lists:enumerate(Vms)]),
        Left = ram_test_vm:call(First, ram_ets, lookup, [bag, hall]),
        ?assert(Left =:= members(?CALLERS + 1, 5000))
    after
        ram_test_cluster:stop()
    end.

members_join_a_bag_together(_) ->
    new_bag(bag, members(1, 1000)),
    together(fun(N) -> ram_ets:insert(bag, member(N)) end, {ram_value, decode_bag, 1}, 100),
    ?assert(lists:sort(ram_ets:lookup(bag, hall)) =:= lists:sort(members(1, ?CALLERS))).

updates_share_the_conversions_of_a_map(_) ->
    Map = fun(From) -> maps:from_list([{N, member(N)} || N <- lists:seq(From, 5000)]) end,
    ok = ram:put(map, Map(1)),
    Take = fun(N) -> ram:get_and_update(map, #{}, fun(Old) -> maps:take(N, Old) end) end,
    ?assert(together(Take, {ram_options, encode_value, 4}, 100) =:= members(1, ?CALLERS)),
    ?assert(ram:get(map) =:= Map(?CALLERS + 1)).

counters_share_the_conversions_of_an_object(_) ->
    true = ram_ets:insert(ram_ets:new(set, [named_table]), {key, 0, members(1, 5000)}),
    Count = fun(_) -> ram_ets:update_counter(set, key, 1) end,
    Sums = together(Count, {ram_ets_row, encode, 3}, 100),
    ?assertEqual(lists:seq(1, ?CALLERS), lists:sort(Sums)).

%% Returns the results of calls that reach the key's combiner in this order, while it is busy.
in_one_batch(Key, Options, Calls) ->
    Test = self(),
    Hold = fun(_) -> Test ! {holding, self()}, receive go -> throw(unchanged) end end,
    [{holding, Alone}, {holding, Combiner}] =
        [begin
             spawn_link(fun() -> catch ram:get_and_update(Key, none, Hold, Options) end),
             next_message()
         end || _ <- [1, 2]],
    Callers = [begin
                   Caller = spawn_link(fun() -> Test ! {self(), catch Call()} end),
                   Queued = {message_queue_len, N},
                   erlang:yield(),
                   eventually(fun() -> process_info(Combiner, message_queue_len) =:= Queued end),
                   Caller
               end || {N, Call} <- lists:enumerate(Calls)],
    [Pid ! go || Pid <- [Alone, Combiner]],
    [receive {Caller, Result} -> Result end || Caller <- Callers].

a_batch_ends_by_time(_) ->
    ok = ram:put(key, 0),
    Slow = fun(N) -> timer:sleep(600), {ram:get(key), N + 1} end,
    Update = fun() -> ram:get_and_update(key, 0, Slow) end,
    %% Each step finds that of the one before it committed.
    ?assertEqual([0, 1], in_one_batch(key, #{}, [Update, Update])),
    ?assertEqual(2, ram:get(key)).

add(Item) ->
    fun() -> ram:update(key, [], fun(List) -> [Item() | List] end) end.

only_the_step_that_is_at_fault_fails(_) ->
    ok = ram:put(key, []),
    Large = <<0:(17 bsl 20)/unit:8>>,
    Runs = counters:new(32, []),
    Item = fun(N) ->
        counters:add(Runs, N, 1),
        case N of 3 -> throw(mine); 20 -> Large; _ -> N end
    end,
    All = lists:seq(1, 32),
    Results = in_one_batch(key, #{}, [add(fun() -> Item(N) end) || N <- All]),
    ?assertMatch([{3, mine}, {20, {'EXIT', {badarg, _}}}],
                 [Failed || {_, Result} = Failed <- lists:enumerate(Results), Result =/= ok]),
    ?assertEqual(lists:reverse(All -- [3, 20]), ram:get(key)),
    ?assert(lists:max([counters:get(Runs, N) || N <- All]) =< 7).

a_failed_commit_fails_only_its_batch(_) ->
    ok = ram:stop(),
    ok = application:set_env(ram, max_memory, 1 bsl 20),
    ok = ram:start(),
    ok = ram:put(key, []),
    ok = application:unset_env(ram, max_memory),
    Calls = [add(fun() -> timer:sleep(600), <<0:(2 bsl 20)/unit:8>> end), add(fun() -> small end)],
    ?assertMatch([{'EXIT', {{not_applied, out_of_memory}, _}}, ok], in_one_batch(key, #{}, Calls)),
    ?assertEqual([small], ram:get(key)).

%% An object of three elements is its own value, but the value of a pair is its second element.
a_batch_stores_what_single_steps_would(_) ->
    In = #{table => ram_ets:new(set, [named_table])},
    Swap = fun(New, More) ->
        fun() -> ram:get_and_update(key, none, fun(Old) -> {Old, New} end, maps:merge(In, More)) end
    end,
    Count = fun() -> ram_ets:update_counter(set, key, 1) end,
    Calls = [Swap({key, 1, b}, #{ttl => 3600000}), Count, Swap({key, 5}, #{}), Count,
             Swap({key, 1, c}, #{}), Swap(7, #{}), Count],
    Run = fun(How) ->
        true = ram_ets:insert(set, {key, 0, a}),
        {How(Calls), ram_ets:lookup(set, key), ram:ttl(key, In) =/= {ok, infinity}}
    end,
    Expected = {[{key, 0, a}, 2, {key, 2, b}, 6, 6, {key, 1, c}, 8], [{key, 8}], true},
    ?assertEqual(Expected, Run(fun(All) -> [Call() || Call <- All] end)),
    ?assertEqual(Expected, Run(fun(All) -> in_one_batch(key, In, All) end)).

a_lone_update_runs_in_its_caller(_) ->
    ok = ram:put(key, members(1, 5000)),
    Runner = fun() -> ram:get_and_update(key, none, fun(Value) -> {self(), Value} end) end,
    ?assertEqual([self(), self()], [Runner(), Runner()]),
    {_, Monitor} = spawn_monitor(ram, update, [key, none, fun(_) -> exit(self(), kill) end]),
    {'DOWN', Monitor, _, _, killed} = next_message(),
    ?assertEqual({self(), []}, {Runner(), ets:tab2list(ram_combiners)}).

callers_without_a_cluster_are_all_told_so(_) ->
    ok = ram:stop(),
    ok = application:set_env(ram, expect, 2),
    ok = ram:start(),
    Update = fun() -> catch ram:update(key, 0, fun(N) -> N end, #{timeout => 200}) end,
    Results = parallel(lists:duplicate(5, Update)),
    ok = application:unset_env(ram, expect),
    ?assertEqual([noproc], lists:usort([Reason || {'EXIT', {Reason, _}} <- Results])).

one_insert_at_a_time_reads_a_full_row(_) ->
    Object = {key, <<0:(9 bsl 20)/unit:8>>},
    new_bag(bag, [Object]),
    ram_turns:with({ram_ets_bag, <<"bag">>}, ram_deadline:in(60000), fun() ->
        Test = self(),
        spawn_link(fun() -> Test ! ram_ets:insert(bag, Object) end),
        eventually(fun() ->
            [{Queue, _}] = maps:values(sys:get_state(ram_turns)),
            gb_trees:size(Queue) =:= 2
        end)
    end),
    ?assert(next_message()).
