%% What ram promises on three real VMs, while the leader or a follower is killed, paused or cut off.
-module(ram_faults_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [eventually/1, parallel/1]).
-import(ram_test_cluster, [vms/0, with_fault/3, replace/2, patiently/2]).
-import(ram_test_vm, [name/1, call/2, call/4, on_all/2, await_members/1, leader_first/1]).

all() ->
    [concurrent_updates_give_the_exact_sum, hand_offs_are_never_stale, a_name_is_won_once,
     lock_waiters_cost_a_few_writes_each, a_lock_can_be_tried, a_stampede_causes_one_run,
     another_node_cancels_a_fill,
     supervisors_survive_the_loss_of_the_quorum,
     updates_survive_a_kill, updates_survive_a_pause, updates_survive_a_partition,
     a_node_that_is_cut_off_serves_nothing_stale, a_node_that_was_paused_serves_nothing_stale,
     a_holder_is_told_before_its_name_is_taken, a_killed_nodes_names_and_locks_are_freed,
     holders_are_told_when_another_node_changes_a_name,
     a_split_of_erlang_distribution_changes_nothing, an_evicted_node_rejoins_by_itself,
     a_node_comes_back_under_a_new_name].

%% The cases share a cluster, and replace the VMs that they kill.
init_per_suite(Config) ->
    ram_test_cluster:start(0, #{}),
    Config.

end_per_suite(_) ->
    ram_test_cluster:stop().

init_per_testcase(_, Config) ->
    ram_test:seed(),
    await_members(vms()),
    Config.

%% Without faults

concurrent_updates_give_the_exact_sum(_) ->
    Increment = fun(N) -> N + 1 end,
    Updater = fun() -> [ok = ram:update(sum, 1, Increment) || _ <- lists:seq(1, 25)] end,
    Transactor = fun() ->
        [ram:transaction(fun() -> ram:put(sum, ram:get(sum, 0) + 1) end) || _ <- lists:seq(1, 10)]
    end,
    on_all(vms(), fun() -> parallel([Transactor | lists:duplicate(10, Updater)]) end),
    ?assertEqual([780, 780, 780], on_all(vms(), fun() -> ram:get(sum) end)).

%% Erlang messages overtake ram's links, which go through the proxy.
hand_offs_are_never_stale(_) ->
    [First | _] = vms(),
    Nodes = name(vms()),
    Lap = fun(N, Node) ->
        ok = erpc:call(Node, ram, put, [baton, {N, Node}]),
        Seen = erpc:multicall(Nodes -- [Node], ram, get, [baton, none]),
        ?assertEqual([{ok, {N, Node}}, {ok, {N, Node}}], Seen)
    end,
    call(First, fun() -> [Lap(N, Node) || N <- lists:seq(1, 100), Node <- Nodes] end).

a_name_is_won_once(_) ->
    Names = lists:seq(1, 50),
    Race = fun() ->
        parallel([fun() ->
                      Pid = ram_test:idle_process(),
                      {ram:register_name({race, Name}, Pid), Name, Pid}
                  end || Name <- Names])
    end,
    Winners = lists:sort([{Name, Pid} || {yes, Name, Pid} <- lists:append(on_all(vms(), Race))]),
    Lookup = fun() -> [{Name, ram:whereis_name({race, Name})} || Name <- Names] end,
    ?assertEqual([Winners, Winners, Winners], on_all(vms(), Lookup)),
    Listed = fun() -> lists:sort([Name || {race, Name} <- ram:registered_names()]) end,
    ?assertEqual([Names, Names, Names], on_all(vms(), Listed)),
    [A, B | _] = vms(),
    [call(A, erlang, exit, [Pid, kill]) || {_, Pid} <- Winners],
    eventually(fun() -> call(B, Lookup) =:= [{Name, undefined} || Name <- Names] end),
    Remote = call(B, fun ram_test:idle_process/0),
    [yes = call(A, ram, register_name, [Name, Remote]) || Name <- [freed, kept]],
    ok = call(A, ram, unregister_name, [freed]),
    yes = call(B, ram, register_name, [later, Remote]),
    ?assertEqual([undefined, Remote, Remote],
                 [call(B, ram, whereis_name, [Name]) || Name <- [freed, kept, later]]).

%% Runs `Count' callers on each VM. Returns their distinct results, and the number of writes.
stampede(Count, Call) ->
    Writes = fun() -> lists:sum(on_all(vms(), fun() -> map_get(writes, ram:status()) end)) end,
    Before = Writes(),
    Results = on_all(vms(), fun() -> parallel(lists:duplicate(Count, Call)) end),
    {lists:usort(lists:append(Results)), Writes() - Before}.

%% Each node tries once for each release.
lock_waiters_cost_a_few_writes_each(_) ->
    Wait = #{timeout => 30000},  % tidy: timing: the last waiter waits for 119 holders
    {Tokens, Writes} = stampede(40, fun() -> ram:with_lock(herd, fun(T) -> T end, Wait) end),
    ?assertEqual(120, length(Tokens)),
    ?assert(Writes =< 5 * 120, Writes).

a_lock_can_be_tried(_) ->
    Try = fun(Fun) -> ram:with_lock({tried, node()}, Fun, #{timeout => 0}) end,
    Again = fun(_) -> ?assertError({not_applied, conflict}, Try(fun(_) -> twice end)) end,
    on_all(vms(), fun() -> [ok = Try(Again) || _ <- lists:seq(1, 10)] end).

a_stampede_causes_one_run(_) ->
    Nodes = name(vms()),
    Queued = fun(Node) ->
        Queues = maps:values(sys:get_state({ram_turns, Node})),
        lists:sum([gb_trees:size(Queue) || {Queue, _} <- Queues])
    end,
    Load = fun() ->
        eventually(fun() -> lists:sum(lists:map(Queued, Nodes)) =:= 1001 end),
        ram:incr(runs, 1)
    end,
    Wait = #{timeout => 30000},  % tidy: timing: `Load' keeps the lock until all others wait for it
    {Values, Writes} = stampede(334, fun() -> ram:get_or_store(page, Load, Wait) end),
    ?assertEqual({[1], 1}, {Values, call(hd(vms()), ram, get, [runs])}),
    ?assert(Writes =< 20, Writes).

another_node_cancels_a_fill(_) ->
    [A, B, _] = vms(),
    Delete = fun() -> ok = erpc:call(name(B), ram, delete, [cached]), stale end,
    Holder = call(A, fun ram_test:idle_process/0),
    yes = call(A, ram, register_name, [beside_the_fill, Holder]),
    ?assertEqual(stale, call(A, ram, get_or_store, [cached, Delete])),
    ?assertEqual(error, call(B, ram, fetch, [cached])),
    ?assertEqual(Holder, call(A, ram, whereis_name, [beside_the_fill])).

%% Supervisors

supervisors_survive_the_loss_of_the_quorum(_) ->
    [Other, Victim, _] = leader_first(vms()),
    Names = lists:seq(1, 50),
    ok = call(Victim, logger, set_module_level, [[supervisor, gen_server, proc_lib], none]),
    Supervise = fun(Vm, Child, More) ->
        call(Vm, fun() ->
            Singletons = [ram_singleton:child_spec(N, fun(_) -> Child(N) end) || N <- Names],
            {ok, Supervisor} = supervisor:start_link(ram_test_child, Singletons ++ More),
            unlink(Supervisor),
            Supervisor
        end)
    end,
    AwaitOn = fun(Vm) ->
        eventually(fun() ->
            Pids = call(Other, lists, map, [fun ram_singleton:whereis/1, Names]),
            lists:usort([node(Pid) || Pid <- Pids]) =:= [name(Vm)] andalso Pids
        end)
    end,
    Named = #{id => named,
              start => {supervisor, start_link, [{via, ram, named}, ram_test_child, []]}},
    Stubborn = fun(_) -> ram_test_child:spec(stubborn) end,
    First = Supervise(Victim, Stubborn, [Named]),
    Old = AwaitOn(Victim),
    OldNamed = call(Victim, ram, whereis_name, [named]),
    Successor = fun(N) ->
        erpc:call(name(Victim), erlang, is_process_alive, [lists:nth(N, Old)]) andalso
            persistent_term:put(overlap, N),
        ram_test_child:spec(polite)
    end,
    Second = Supervise(Other, Successor, []),
    with_fault(partition, Victim, fun() ->
        AwaitOn(Other),
        %% Until then a read would wait in any case.
        eventually(fun() -> map_get(state, call(Victim, fun ram:status/0)) =:= no_quorum end),
        ?assertNot(call(Victim, erlang, is_process_alive, [OldNamed]))
    end),
    ?assertEqual(none, call(Other, persistent_term, get, [overlap, none])),
    eventually(fun() ->
        not lists:member(call(Other, ram, whereis_name, [named]), [undefined, OldNamed])
    end),
    ok = call(Other, gen_server, stop, [Second]),
    Last = AwaitOn(Victim),
    ?assert(call(Victim, erlang, is_process_alive, [First])),
    call(Victim, fun() -> [exit(Pid, kill) || Pid <- [First | Last]] end).

%% Updates through a fault of the leader

updates_survive_a_kill(_) -> updates_survive(kill).
updates_survive_a_pause(_) -> updates_survive(pause).
updates_survive_a_partition(_) -> updates_survive(partition).

%% The sum must count each acknowledged update, and may count those that timed out.
updates_survive(Fault) ->
    [Leader, A, B] = leader_first(vms()),
    Workers = [{Vm, call(Vm, fun() -> spawn(fun() -> update_until_asked(Fault, 0, 0) end) end)}
               || Vm <- [A, B] ++ [Leader || Fault =/= kill], _ <- lists:seq(1, 3)],
    Sum = fun() -> patiently(A, fun() -> ram:get(Fault, 0) end) end,
    Progress = fun() -> Before = Sum(), eventually(fun() -> Sum() > Before + 20 end) end,
    Progress(),
    with_fault(Fault, Leader, Progress),
    await_members(vms()),
    Progress(),
    {Acknowledged, InDoubt} = lists:unzip([call(Vm, ?MODULE, ask, [Pid]) || {Vm, Pid} <- Workers]),
    Least = lists:sum(Acknowledged),
    [?assert(Least =< Got andalso Got =< Least + lists:sum(InDoubt), {Got, Least, InDoubt})
     || Vm <- vms(), Got <- [patiently(Vm, fun() -> ram:get(Fault) end)]].

update_until_asked(Key, Acknowledged, InDoubt) ->
    receive
        {report, To} -> To ! {Acknowledged, InDoubt, ram_test:messages()}
    after 1 ->
        try ram:update(Key, 1, fun(N) -> N + 1 end) of
            ok -> update_until_asked(Key, Acknowledged + 1, InDoubt)
        catch
            error:{timeout, _} -> update_until_asked(Key, Acknowledged, InDoubt + 1);
            error:{not_applied, _} -> update_until_asked(Key, Acknowledged, InDoubt);
            error:noproc -> update_until_asked(Key, Acknowledged, InDoubt)
        end
    end.

ask(Worker) ->
    Worker ! {report, self()},
    {Acknowledged, InDoubt, LateReplies} = ram_test:next_message(),
    ?assertEqual([], LateReplies),
    {Acknowledged, InDoubt}.

%% Reads

a_node_that_is_cut_off_serves_nothing_stale(_) ->
    lists:foreach(
      fun(Position) ->
          await_members(vms()),
          Victim = lists:nth(Position, leader_first(vms())),
          ok = patiently(Victim, fun() -> ram:put(key, old) end),
          with_fault(partition, Victim, fun() ->
              ok = patiently(hd(vms() -- [Victim]), fun() -> ram:put(key, new) end),
              ?assertError({timeout, _}, call(Victim, ram, get, [key, none, #{timeout => 200}])),
              ?assertEqual(old, call(Victim, ram, get, [key, none, #{reads => stale}]))
          end),
          ?assertEqual(new, patiently(Victim, fun() -> ram:get(key) end))
      end, [1, 2]).

%% The leader wakes up with a lease that has run out, and nobody can tell it so.
a_node_that_was_paused_serves_nothing_stale(_) ->
    [Leader, Other, _] = leader_first(vms()),
    ok = patiently(Leader, fun() -> ram:put(key, old) end),
    with_fault(partition, Leader, fun() ->
        with_fault(pause, Leader, fun() -> patiently(Other, fun() -> ram:put(key, new) end) end),
        ?assertError({timeout, _}, call(Leader, ram, get, [key, none, #{timeout => 200}]))
    end),
    ?assertEqual(new, patiently(Leader, fun() -> ram:get(key) end)).

%% Names and locks

a_holder_is_told_before_its_name_is_taken(_) ->
    [Other, Victim, _] = leader_first(vms()),
    Holder = call(Victim, fun ram_test:idle_process/0),
    yes = call(Victim, ram, register_name, [singleton, Holder]),
    with_fault(partition, Victim, fun() ->
        call(Other, fun() ->
            Monitor = monitor(process, Holder),
            eventually(fun() -> ram:register_name(singleton, self()) =:= yes end),
            ?assertNot(erpc:call(node(Holder), erlang, is_process_alive, [Holder])),
            ?assertEqual({'DOWN', Monitor, process, Holder, {ram, {name_lost, singleton}}},
                         ram_test:next_message())
        end)
    end),
    eventually(fun() -> yes = call(Victim, fun() -> ram:register_name(singleton, self()) end) end).

%% As a Redis client can. All names of a VM have one owner, so they all go; other VMs keep theirs.
holders_are_told_when_another_node_changes_a_name(_) ->
    [Victim, Writer, Bystander] = vms(),
    Register = fun(Vm, Name) ->
        Pid = call(Vm, fun ram_test:idle_process/0),
        eventually(fun() -> call(Vm, ram, register_name, [Name, Pid]) =:= yes end),
        Pid
    end,
    Spared = Register(Bystander, spared),
    lists:foreach(
      fun(Edit) ->
          Holders = [Register(Victim, Name) || Name <- [<<"changed">>, sibling]],
          {ok, _, _} = call(Writer, fun() -> ram_node:commit([Edit], ram_deadline:in(30000)) end),
          eventually(fun() -> not call(Victim, lists, any, [fun is_process_alive/1, Holders]) end)
      end, [{erase, <<"ram.names">>, <<"changed">>}, {put, <<"ram.names">>, <<"changed">>, <<>>}]),
    [Register(Writer, Name) || Name <- [<<"changed">>, sibling]],
    ?assertEqual(Spared, call(Bystander, ram, whereis_name, [spared])).

a_killed_nodes_names_and_locks_are_freed(_) ->
    [Victim, Other, _] = leader_first(vms()),
    Token = call(Victim, fun() ->
        Caller = self(),
        spawn(fun() ->
            yes = ram:register_name(doomed, self()),
            ram:with_lock(lock, fun(Mine) -> Caller ! Mine, timer:sleep(infinity) end)
        end),
        ram_test:next_message()
    end),
    ?assertError({not_applied, conflict},
                 call(Other, ram, with_lock, [lock, fun(Next) -> Next end, #{timeout => 300}])),
    with_fault(kill, Victim, fun() ->
        Wait = #{timeout => 30000},  % tidy: timing: the lock can stay taken for `owner_timeout'
        Next = patiently(Other, fun() -> ram:with_lock(lock, fun(Mine) -> Mine end, Wait) end),
        ?assert(Next > Token),
        eventually(fun() -> call(Other, ram, whereis_name, [doomed]) =:= undefined end)
    end).

%% Membership

a_split_of_erlang_distribution_changes_nothing(_) ->
    [A, B, _] = vms(),
    call(A, fun() -> [disconnect_node(Node) || Node <- nodes()] end),
    ok = call(A, ram, put, [split, value]),
    ?assertEqual(value, call(B, ram, get, [split])),
    eventually(fun() -> ram_test_vm:connect(vms()) end).

%% As after a partition that lasts longer than evict_after.
an_evicted_node_rejoins_by_itself(_) ->
    [Leader, Victim, _] = leader_first(vms()),
    Watcher = call(Victim, fun() ->
        Caller = self(),
        spawn(fun() ->
            {ok, Ref} = ram:watch(missed),
            Caller ! self(),
            receive {ram, Ref, Event} -> receive {report, To} -> To ! Event end end
        end),
        ram_test:next_message()
    end),
    Evict = fun(Ref) -> ram_nif:evict(Ref, 5000, atom_to_binary(name(Victim))) end,
    with_fault(partition, Victim, fun() ->
        eventually(fun() -> call(Leader, ram_node, ask, [Evict]) =:= ok end),
        ok = patiently(Leader, fun() -> ram:put(missed, value) end)
    end),
    await_members(vms()),
    ?assertEqual(value, call(Victim, ram, get, [missed])),
    ?assertEqual({ended, unavailable},
                 call(Victim, fun() -> Watcher ! {report, self()}, ram_test:next_message() end)).

a_node_comes_back_under_a_new_name(_) ->
    [_, Victim, _] = leader_first(vms()),
    ok = call(Victim, ram, put, [kept, value]),
    ram_test_vm:kill(Victim),
    New = replace(Victim, d),
    ?assertEqual(ok, call(New, ram, await, [30000])),
    ?assertEqual(value, call(New, ram, get, [kept])),
    ?assertEqual(ok, call(New, ram, put, [kept, newer])),
    eventually(fun() -> maps:get(voters, call(New, fun ram:status/0)) =:= name(vms()) end),
    [Second | _] = vms() -- [New],
    with_fault(kill, Second, fun() ->
        ?assertEqual(ok, patiently(New, fun() -> ram:put(kept, newest) end))
    end),
    eventually(fun() -> ok = call(New, ram, remove_node, [name(Victim)]) end),
    await_members(vms()).
