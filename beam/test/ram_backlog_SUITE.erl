%% Calls that retry must not need more attempts each as their backlog grows, or the backlog would
%% feed itself. Most cases add a burst to a fixed rate of requests, and count attempts.
-module(ram_backlog_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [count_calls/2, next_message/0, parallel/1]).

-define(PER_SECOND, 100).
-define(BURST, 300).
-define(PATIENT, #{timeout => 60000}).

all() ->
    [transactions_on_one_key, transactions_that_keep_a_value_unique, updates, bags, fills, locks,
     a_lock_that_is_released_during_a_try_takes_one_write,
     a_full_bag_is_rewritten_once, readers_of_a_changed_key_take_no_turns,
     a_fun_that_hangs_loses_its_turn, a_transaction_that_no_longer_conflicts_needs_no_turn,
     a_queue_of_readers_empties_by_itself, a_transaction_gives_up_in_the_queue].

init_per_testcase(_, Config) ->
    ok = ram:start(),
    ok = ram:await(infinity),
    Config.

end_per_testcase(_, _) ->
    _ = ram:stop(),
    application:unload(ram).

%% Returns the number of requests, all of which were answered, and the calls of `Function' for each.
under_load(Function, Request, Burst) ->
    Calls = count_calls(Function, fun() ->
        Load = ram_test_load:start(?PER_SECOND, Request),
        ram_test_load:await_offered(Load, 5),
        Burst([-N || N <- lists:seq(1, ?BURST)]),
        ram_test_load:await_offered(Load, 10),
        put(requests, ?BURST + length(ram_test_load:stop(Load)))
    end),
    {get(requests), Calls / get(requests)}.

commits_of(Request) ->
    Burst = fun(Numbers) -> parallel([fun() -> Request(N) end || N <- Numbers]) end,
    under_load({ram_node, commit, 2}, Request, Burst).

%% All transactions of the burst have run once before the first of them commits.
runs_of(Fun) ->
    Request = fun(N) -> ram:transaction(fun() -> run(Fun, N) end, ?PATIENT) end,
    Burst = fun(Numbers) ->
        Held = [start_held(fun() -> run(Fun, N) end, [1], ?PATIENT) || N <- Numbers],
        [?assertMatch({returned, _}, Ending) || Ending <- finish(Held)]
    end,
    under_load({?MODULE, run, 2}, Request, Burst).

run(Fun, N) ->
    Fun(N).

%% Starts a transaction that waits for `go' at the end of the runs with these numbers. Returns when
%% it waits for the first time.
start_held(Fun, HeldRuns, Options) ->
    Test = self(),
    Run = fun() ->
        Result = Fun(),
        put(runs, get(runs) + 1),
        [begin Test ! {held, self()}, receive go -> ok end end || N <- HeldRuns, N =:= get(runs)],
        Result
    end,
    {Pid, _} = spawn_monitor(fun() ->
        put(runs, 0),
        exit(try {returned, ram:transaction(Run, Options)} catch error:Why -> {raised, Why} end)
    end),
    ?assertEqual({held, Pid}, next_message()),
    Pid.

finish(Held) ->
    [Pid ! go || Pid <- Held],
    [receive {'DOWN', _, _, Pid, Ending} -> Ending end || Pid <- Held].

increment() ->
    ram:put(hot, ram:get(hot, 0) + 1).

%% One run at once, one in its turn, and perhaps one in a reservation. Without turns it takes six.
transactions_on_one_key(_) ->
    {Requests, Runs} = runs_of(fun(_) -> increment() end),
    ?assertEqual(Requests, ram:get(hot)),
    ?assert(Runs < 4, {runs_of_each, Runs}).

transactions_that_keep_a_value_unique(_) ->
    users = ram_ets:new(users, [named_table, {index, [2]}]),
    ok = ram_ets:await_index(users, 30000),
    Add = fun(N) ->
        [] = ram_ets:match_object(users, {'_', N}),
        ram_ets:insert(users, {N, N})
    end,
    {Requests, Runs} = runs_of(Add),
    ?assertEqual(Requests, ram_ets:info(users, size)),
    ?assert(Runs < 4, {runs_of_each, Runs}).

updates(_) ->
    {Requests, Commits} = commits_of(fun(_) -> ram:update(hot, 1, fun(N) -> N + 1 end) end),
    ?assertEqual(Requests, ram:get(hot)),
    ?assert(Commits < 2, {commits_of_each, Commits}).

%% Repeats, which the inserters remove, and removals that conflict with the inserts.
bags(_) ->
    bag = ram_ets:new(bag, [named_table, bag]),
    Request = fun(N) ->
        true = ram_ets:insert(bag, [{key, repeat}, {key, N}]),
        true = ram_ets:delete_object(bag, {key, N})
    end,
    {_, Commits} = commits_of(Request),
    ?assertEqual([{key, repeat}], ram_ets:lookup(bag, key)),
    ?assert(Commits < 5, {commits_of_each, Commits}).

%% At most a claim, a store and a release.
fills(_) ->
    Request = fun(N) ->
        value = ram:get_or_store(N rem 10, fun() -> value end, #{ttl => 20})
    end,
    {_, Commits} = commits_of(Request),
    ?assert(Commits =< 3, {commits_of_each, Commits}).

locks(_) ->
    {_, Commits} = commits_of(fun(_) -> ram:with_lock(lock, fun(_) -> ok end, ?PATIENT) end),
    ?assert(Commits =< 2, {commits_of_each, Commits}).

%% A waiter uses the table of local claims four times in its first try. In each round it pauses
%% before another of those uses, while the holder releases the lock and exits.
a_lock_that_is_released_during_a_try_takes_one_write(_) ->
    Commits = ram_test_pause:with_pauses({ram_claim, local_claims, 1}, fun() ->
        [count_calls({ram_node, commit, 2}, fun() -> hand_over_lock(N) end) || N <- [1, 2, 3, 4]]
    end),
    ?assertEqual([4, 4, 4, 4], Commits, "a write and an erase for each of two holders").

hand_over_lock(Nth) ->
    Test = self(),
    Hold = fun(_) -> Test ! locked, receive release -> ok end end,
    {Holder, HolderMonitor} = spawn_monitor(fun() -> ram:with_lock(lock, Hold) end),
    ?assertEqual(locked, next_message()),
    [{_, {Holder, Keeper}}] = ets:tab2list(ram_claims),
    ram_test_pause:pause_call(Nth),
    Waiter = erpc:send_request(node(), ram, with_lock, [lock, fun(_) -> ok end]),
    {paused, Paused} = next_message(),
    Holder ! release,
    ?assertEqual({'DOWN', HolderMonitor, process, Holder, normal}, next_message()),
    ram_test:eventually(fun() -> not is_process_alive(Keeper) end),
    ram_test_pause:resume(Paused),
    ok = erpc:receive_response(Waiter),
    ram_test:eventually(fun() -> ets:tab2list(ram_claims) =:= [] end).

%% The row is full of repeats, and all inserters have found it so.
a_full_bag_is_rewritten_once(_) ->
    bag = ram_ets:new(bag, [named_table, bag]),
    Large = fun(N) -> {key, <<N:1000000/unit:8>>} end,
    [{Key, Bytes}] = ram_ets_bag:rows([Large(0)], ram_ets_table:open(bag)),
    [{ok, _, _} = ram_node:commit([{append, <<"bag">>, Key, Bytes}], ram_deadline:in(30000))
     || _ <- lists:seq(1, 16)],
    Insert = fun(N) -> erpc:send_request(node(), ram_ets, insert, [bag, Large(N)]) end,
    Queue = fun() ->
        Inserts = lists:map(Insert, lists:seq(1, 5)),
        ram_test:eventually(fun() ->
            {monitors, Monitors} = process_info(whereis(ram_turns), monitors),
            length(Monitors) =:= 1 + length(Inserts)
        end),
        Inserts
    end,
    Rewrites = count_calls({ram_transaction, run, 3}, fun() ->
        Inserts = ram_turns:with({ram_ets_bag, <<"bag">>}, ram_deadline:in(0), Queue),
        [true = erpc:receive_response(Each) || Each <- Inserts]
    end),
    ?assertEqual(1, Rewrites, rewrites),
    ?assert(lists:sort(ram_ets:lookup(bag, key)) =:= lists:map(Large, lists:seq(0, 5))).

readers_of_a_changed_key_take_no_turns(_) ->
    Copy = fun(N) -> ram:put(N, {ram:get(N), ram:get(setting)}) end,
    Held = [start_held(fun() -> Copy(N) end, [1], ?PATIENT) || N <- [1, 2, 3]],
    ok = ram:put(setting, new),
    ?assertEqual(0, count_calls({ram_turns, briefly, 4}, fun() -> finish(Held) end), turns),
    ?assertEqual({undefined, new}, ram:get(3)).

a_fun_that_hangs_loses_its_turn(_) ->
    Hanging = start_held(fun increment/0, [1, 2], ?PATIENT),
    Next = start_held(fun increment/0, [1], ?PATIENT),
    ok = ram:put(hot, 10),
    Hanging ! go,
    ?assertEqual({held, Hanging}, next_message()),
    Next ! go,
    %% Sooner than it would run without a turn.
    receive {'DOWN', _, _, Next, Ending} -> ?assertEqual({returned, ok}, Ending)
    after 10000 -> error(held_up)
    end,
    ?assertEqual([{returned, ok}], finish([Hanging])),
    ?assertEqual(12, ram:get(hot)).

%% Calls `Fun' while the turn of the key `hot' is taken.
behind_a_queue(Fun) ->
    ram_turns:with({ram_reservation, {<<"0">>, ram_key:encode(hot)}}, ram_deadline:in(0), Fun).

%% Of many callers that create one key, all but the first only read when they run again.
a_transaction_that_no_longer_conflicts_needs_no_turn(_) ->
    Create = fun() -> ram:get(hot, none) =:= none andalso ram:put(hot, loser) end,
    Ending = behind_a_queue(fun() ->
        Held = start_held(Create, [1], #{timeout => 4000}),
        ok = ram:put(hot, winner),
        finish([Held])
    end),
    ?assertEqual([{returned, false}], Ending, gave_up).

%% The test keeps the turn, and lets only the first caller go.
a_queue_of_readers_empties_by_itself(_) ->
    Create = fun() -> ram:get(hot, none) =:= none andalso ram:put(hot, loser) end,
    Held = [start_held(Create, [1], ?PATIENT) || _ <- lists:seq(1, 50)],
    ok = ram:put(hot, winner),
    behind_a_queue(fun() ->
        [Pid ! go || Pid <- Held],
        ram_test:eventually(fun() ->
            {monitors, Monitors} = process_info(whereis(ram_turns), monitors),
            length(Monitors) =:= 1 + length(Held)
        end),
        ram_turns:dismiss({ram_reservation, {<<"0">>, ram_key:encode(hot)}}, 1),
        %% Sooner than they would run without a turn.
        [receive {'DOWN', _, _, Pid, Ending} -> ?assertEqual({returned, false}, Ending)
         after 10000 -> error(held_up)
         end || Pid <- Held]
    end).

a_transaction_gives_up_in_the_queue(_) ->
    Conflict = fun() ->
        increment(),
        parallel([fun() -> ram:put(hot, 10) end])
    end,
    Runs = count_calls({?MODULE, increment, 0}, fun() ->
        ?assertError({not_applied, conflict},
                     behind_a_queue(fun() -> ram:transaction(Conflict, #{timeout => 2000}) end))
    end),
    ?assertEqual({2, 10}, {Runs, ram:get(hot)}).
