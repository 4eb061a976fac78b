%% What a call waits for, on three VMs that are 100 ms apart, beside 50 unrelated writes a second.
-module(ram_round_trips_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [eventually/1, parallel/1, next_message/0, messages/0]).
-import(ram_test_cluster, [vms/0, with_fault/3]).
-import(ram_test_vm, [name/1, call/2, call/4, await_members/1, leader_first/1]).

-define(ROUND_TRIP_MS, 100).
-define(WRITE_EVERY_MS, 20).

all() ->
    [calls_wait_only_for_what_they_read, earlier_writes_are_seen_in_one_run,
     a_change_of_an_earlier_read_repeats_no_reader, a_barrier_precedes_the_reservation,
     a_reader_may_outlast_its_timeout, an_earlier_failure_releases_no_waiter,
     slow_updates_share_slow_commits,
     an_earlier_deletion_outdates_an_offer, a_barrier_that_fails_ends_the_transaction].

init_per_suite(Config) ->
    ram_test:if_leases(fun() -> start_cluster(), Config end).

start_cluster() ->
    Settings = #{max_memory => 1 bsl 20, failover_after => 1000},  % tidy: timing: a slow link
    ram_test_cluster:start(?ROUND_TRIP_MS, Settings),
    await_members(vms()),
    [call(hd(vms()), ram_ets, new, [Type, [Type, named_table]]) || Type <- [set, ordered_set, bag]].

end_per_suite(_) ->
    ram_test_cluster:stop().

%% Any other write would move the follower's revision past that of the offer.
init_per_testcase(an_earlier_deletion_outdates_an_offer, Config) ->
    Config;
init_per_testcase(_, Config) ->
    [{writer, call(hd(vms()), erlang, spawn, [fun write_unrelated_keys/0])} | Config].

end_per_testcase(_, Config) ->
    [call(hd(vms()), erlang, exit, [Writer, kill]) || {writer, Writer} <- Config].

write_unrelated_keys() ->
    spawn(fun() -> catch ram:put(rand:uniform(10), 1, #{table => unrelated}) end),
    timer:sleep(?WRITE_EVERY_MS),
    write_unrelated_keys().

%% Calls `Fun' at a follower that has a lease. It gets a function that runs a fun at the leader, and
%% returns while the follower has yet to apply that fun's last write.
at_follower(Fun) ->
    [Leader, Follower, _] = leader_first(vms()),
    call(Follower, fun() ->
        await_lease(),
        Fun(fun(Write) -> erpc:call(name(Leader), Write) end)
    end).

await_lease() ->
    eventually(fun() -> ram:fetch(idle) =:= error andalso map_get(lease, ram:status()) end).

%% The NIFs with which `Fun' and its keepers wait for the cluster, in order.
waits(Fun) ->
    [1 = erlang:trace_pattern({ram_nif, Nif, Arity}, true, [])
     || {Nif, Arity} <- [{fence, 2}, {await_key, 4}, {table_size, 4}, {commit, 3}, {reserve, 4}]],
    hd(parallel([fun() ->
        {Pid, Monitor} = spawn_monitor(fun() -> receive go -> Fun() end end),
        1 = erlang:trace(Pid, true, [call, set_on_spawn]),
        Pid ! go,
        receive {'DOWN', Monitor, _, _, Reason} -> normal = Reason end,
        Delivered = erlang:trace_delivered(all),
        receive {trace_delivered, _, Delivered} -> ok end,
        for_the_cluster([{Nif, Arguments}
                         || {trace, _, call, {ram_nif, Nif, Arguments}} <- messages()], [])
    end])).

%% A claim is erased in the background. A writer can be woken just before its write is published to
%% readers. Its read of that key then waits for its own node's thread, and for no message.
for_the_cluster([], _) ->
    [];
for_the_cluster([{commit, [_, _, Operations]} | Calls], _) ->
    [commit || not lists:keymember(erase, 1, Operations)] ++
        for_the_cluster(Calls, [{Table, Key} || {put, Table, Key, _} <- Operations]);
for_the_cluster([{await_key, [_, _, Table, Key]} | Calls], JustWritten) ->
    [await_key || not lists:member({Table, Key}, JustWritten)] ++
        for_the_cluster(Calls, JustWritten);
for_the_cluster([{Nif, _} | Calls], JustWritten) ->
    [Nif | for_the_cluster(Calls, JustWritten)].

%% A commit takes two round trips at a follower. A lease can lapse, so the median call counts.
calls_wait_only_for_what_they_read(_) ->
    Read = fun() ->
        [ram:get(a), ram:ttl(a), ram:size(#{}), ram:get(a, none, #{table => ordered_set}),
         ram_ets:tab2list(set), ram_ets:last(ordered_set), ram_ets:lookup(bag, a)]
    end,
    Write = fun() -> ram:put(make_ref(), ram:get(a), #{table => written}) end,
    Calls = [{reading_transaction, fun() -> ram:transaction(Read) end},
             {writing_transaction, fun() -> ram:transaction(Write) end},
             {miss, fun() -> ram:get_or_store(make_ref(), fun() -> value end) end}],
    Medians = at_follower(fun(_) ->
        ok = ram:put(a, 1),
        [{Name, median([timer:tc(fun() -> waits(Call) end) || _ <- lists:seq(1, 7)])}
         || {Name, Call} <- Calls]
    end),
    io:format("~p", [[{Name, Us / 1000 / ?ROUND_TRIP_MS} || {Name, {Us, _}} <- Medians]]),
    ?assertEqual([{reading_transaction, []}, {writing_transaction, [commit]},
                  {miss, [commit, commit]}],
                 [{Name, Waits} || {Name, {_, Waits}} <- Medians]).

median(Samples) ->
    Middle = fun(List) -> lists:nth(1 + length(List) div 2, lists:sort(List)) end,
    {Times, Waits} = lists:unzip(Samples),
    {Middle(Times), element(2, Middle([{length(Each), Each} || Each <- Waits]))}.

%% Returns how often the fun ran, and its result.
count_runs(Fun, Options) ->
    Runs = counters:new(1, []),
    Result = ram:transaction(fun() -> counters:add(Runs, 1, 1), Fun() end, Options),
    {counters:get(Runs, 1), Result}.

%% A stale read is no part of the caller's transaction in another process.
await_applied(Key, Value) ->
    parallel([fun() ->
        eventually(fun() -> ram:get(Key, none, #{reads => stale}) =:= Value end)
    end]).

earlier_writes_are_seen_in_one_run(_) ->
    In = fun(Table) -> #{table => Table} end,
    Cases =
        [{fun() -> ram:put(key, 1) end, fun() -> ram:get(key) end, 1},
         {fun() -> ram:put(key, 2) end, fun() -> await_applied(key, 2), ram:get(key) end, 2},
         {fun() -> ram:expire(key, 3600000) end,
          fun() -> ram:ttl(key) =/= {ok, infinity} end, true},
         {fun() -> ram:put(key, 3, In(plain)) end, fun() -> ram:size(In(plain)) end, 1},
         {fun() -> ram_ets:insert(set, {4}) end, fun() -> ram_ets:tab2list(set) end, [{4}]},
         {fun() -> ram_ets:insert(ordered_set, {5}) end, fun() -> ram_ets:last(ordered_set) end, 5},
         %% `ram' only peeks at the definition of a table, or relies on it.
         {fun() -> ram_ets:new(peeked, [bag, named_table]) end,
          fun() -> is_refused(fun() -> ram:size(In(peeked)) end) end, true},
         {fun() -> ram_ets:new(relied_on, [bag, named_table]) end,
          fun() -> is_refused(fun() -> ram:put(key, 6, In(relied_on)) end) end, true}],
    at_follower(fun(AtLeader) ->
        lists:foreach(
          fun({N, {Write, Read, Expected}}) ->
              AtLeader(fun() -> ram:put(first, N), Write() end),
              Fun = fun() -> {ram:get(absent), ram:get(first), Read(), ram:put(last, N)} end,
              ?assertEqual({1, {undefined, N, Expected, ok}}, count_runs(Fun, #{}))
          end, lists:enumerate(Cases))
    end).

is_refused(Call) ->
    try Call() of _ -> false catch error:badarg -> true end.

%% The barrier for `second' comes too late for `first', but the run's own revision suits both.
a_change_of_an_earlier_read_repeats_no_reader(_) ->
    at_follower(fun(AtLeader) ->
        [ok = ram:put(Key, old) || Key <- [first, second]],
        Fun = fun() ->
            First = ram:get(first),
            AtLeader(fun() -> ram:put(first, new), false = ram:put_new(second, new) end),
            {First, ram:get(second)}
        end,
        ?assertEqual({1, {old, old}}, count_runs(Fun, #{}))
    end).

a_barrier_precedes_the_reservation(_) ->
    at_follower(fun(AtLeader) ->
        ok = ram:put(hot, old),
        Fun = fun() ->
            _ = ram:get(hot) =:= old andalso AtLeader(fun() -> ram:put(hot, new) end),
            ram:put(copy, 1)
        end,
        {Before, [reserve | _]} = lists:splitwith(fun(Nif) -> Nif =/= reserve end,
                                                  waits(fun() -> ram:transaction(Fun) end)),
        ?assertEqual([commit, fence], lists:sort(Before))
    end).

a_reader_may_outlast_its_timeout(_) ->
    at_follower(fun(AtLeader) ->
        Timeout = 1500,
        Fun = fun() ->
            timer:sleep(Timeout),
            AtLeader(fun() -> ram:put(late, value) end),
            ram:get(late)
        end,
        ?assertEqual({1, value}, count_runs(Fun, #{timeout => Timeout}))
    end).

%% The follower's callers begin before it has applied the notice of that failure.
an_earlier_failure_releases_no_waiter(_) ->
    at_follower(fun(AtLeader) ->
        AtLeader(fun() -> catch ram:get_or_store(page, fun() -> throw(down) end) end),
        Get = fun() -> ram:get_or_store(page, fun self/0) end,
        ?assertMatch([_], lists:usort(parallel(lists:duplicate(5, Get))))
    end).

%% With a commit for each, they would need 30 times 250 ms.
slow_updates_share_slow_commits(_) ->
    at_follower(fun(_) ->
        ok = ram:put(sum, 0),
        Slow = fun(N) -> timer:sleep(50), N + 1 end,
        parallel(lists:duplicate(30, fun() -> ok = ram:update(sum, 0, Slow) end)),
        ?assertEqual(30, ram:get(sum))
    end).

%% The value finds no room, and a suspended waiter keeps it on offer at the follower. The late
%% caller begins there before the deletion is applied, and its own read does not wait for that.
an_earlier_deletion_outdates_an_offer(_) ->
    at_follower(fun(AtLeader) ->
        Test = self(),
        Get = fun() -> Test ! ram:get_or_store(large, fun() -> new end, #{reads => stale}) end,
        Early = spawn(fun() -> go = next_message(), Get() end),
        Suspender = spawn(fun() ->
            Filler = next_message(),
            Early ! go,
            eventually(fun() -> waiters() =:= 1 andalso ets:info(ram_watches, size) =:= 2 end),
            true = erlang:suspend_process(Early),
            Filler ! <<0:(2 bsl 20)/unit:8>>,
            next_message()
        end),
        AtLeader(fun() ->
            _ = ram:get_or_store(large, fun() -> Suspender ! self(), next_message() end),
            ram:delete(large)
        end),
        spawn(Get),
        eventually(fun() -> waiters() =:= 2 end),
        exit(Early, kill),
        Suspender ! stop,
        ?assert(next_message() =:= new, stale_offer)
    end).

waiters() ->
    lists:sum([gb_trees:size(Queue) || {Queue, _} <- maps:values(sys:get_state(ram_turns))]).

a_barrier_that_fails_ends_the_transaction(_) ->
    [_, Follower, _] = leader_first(vms()),
    Reader = call(Follower, fun() ->
        await_lease(),
        Test = self(),
        Fun = fun() -> Test ! self(), go = next_message(), [catch ram:get(N) || N <- [1, 2]] end,
        spawn(fun() ->
            Result = (catch ram:transaction(Fun, #{timeout => 500})),
            next_message() ! Result
        end),
        next_message()
    end),
    with_fault(partition, Follower, fun() ->
        eventually(fun() -> not map_get(lease, call(Follower, fun ram:status/0)) end),
        ?assertMatch({'EXIT', {{timeout, _}, _}},
                     call(Follower, fun() -> Reader ! go, Reader ! self(), next_message() end))
    end).
