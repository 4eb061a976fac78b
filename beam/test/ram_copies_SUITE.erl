%% Copied data directories, and restarts that must not be taken for them. Each start of a VM picks
%% another port, so every node has moved.
-module(ram_copies_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [eventually/1]).
-import(ram_test_vm, [call/2, call/4, on_all/2, connect/1, await_members/1, leader_first/1, kill/1,
                      expect/1]).

all() ->
    [a_copy_beside_its_original_stays_out, a_copy_with_a_join_of_its_own_takes_no_seat,
     nodes_restart_one_by_one_before_and_after_discovery, all_nodes_restart_before_discovery].

end_per_testcase(_, _) ->
    ram_test_vm:stop_all().

status(Vm) ->
    call(Vm, fun ram:status/0).

is_copy(Vm) ->
    lists:member(copy, map_get(health_codes, status(Vm))).

data_dir(Name, Config) ->
    filename:join(proplists:get_value(priv_dir, Config), Name).

%% The application is not started yet.
boot(Name, Config) ->
    Vm = ram_test_vm:start(Name, (expect(3))#{data_dir => data_dir(Name, Config)}),
    Vm#{short_name => Name}.

boot_all(Names, Config) ->
    ram_test:parallel([fun() -> boot(Name, Config) end || Name <- Names]).

%% Returns the VMs of a cluster whose key is `old', the leader first.
production(Names, Config) ->
    Vms = boot_all(Names, Config),
    connect(Vms),
    on_all(Vms, fun ram:start/0),
    await_members(Vms),
    write(hd(Vms), old),
    [ok = call(Vm, ram, await, [30000]) || Vm <- Vms],
    leader_first(Vms).

%% Returns a VM that is connected to no other, and has not started the application.
boot_copy(#{short_name := From} = Vm, To, Config) ->
    ram_test_vm:signal("STOP", Vm),
    Errors = os:cmd(io_lib:format("cp -a '~ts' '~ts'",
                                  [data_dir(From, Config), data_dir(To, Config)])),
    ram_test_vm:signal("CONT", Vm),
    "" = Errors,
    boot(To, Config).

write(Vm, Value) ->
    ram_test_cluster:patiently(Vm, fun() -> ok = ram:put(key, Value) end).

assert_value(Expected, Vms) ->
    [?assertEqual(Expected, ram_test_cluster:patiently(Vm, fun() -> ram:get(key) end))
     || Vm <- Vms].

%% Requires: the original is down.
assert_original_keeps_its_seat(Copy, #{short_name := Original}, Running, Config) ->
    write(hd(Running), new),
    ?assertError(_, call(Copy, ram, put, [key, of_the_copy, #{timeout => 500}])),
    Restarted = boot(Original, Config),
    Vms = [Restarted | Running],
    connect(Vms),
    ok = call(Restarted, fun ram:start/0),
    await_members(Vms),
    assert_value(new, Vms),
    ?assertMatch(#{disk_start := resumed}, status(Restarted)),
    ?assert(is_copy(Copy)).

a_copy_beside_its_original_stays_out(Config) ->
    [Leader, Other, Original] = production([a1, a2, a3], Config),
    Copy = boot_copy(Original, a_copy, Config),
    ok = call(Copy, fun ram:start/0),
    eventually(fun() -> is_copy(Copy) end),
    kill(Original),
    assert_original_keeps_its_seat(Copy, Original, [Leader, Other], Config).

%% Its list names a node of its own environment, which has not started yet.
a_copy_with_a_join_of_its_own_takes_no_seat(Config) ->
    [Leader, Other, Original] = production([b1, b2, b3], Config),
    Copy = boot_copy(Original, b_copy, Config),
    kill(Original),
    {ok, Sibling} = socket:open(inet, stream),
    ok = socket:bind(Sibling, loopback),
    {ok, #{port := Port}} = socket:sockname(Sibling),
    ok = call(Copy, application, set_env, [ram, join, ["127.0.0.1:" ++ integer_to_list(Port)]]),
    ok = call(Copy, fun ram:start/0),
    eventually(fun() -> is_copy(Copy) end),
    assert_original_keeps_its_seat(Copy, Original, [Leader, Other], Config).

nodes_restart_one_by_one_before_and_after_discovery(Config) ->
    Restart = fun(Turn, [#{short_name := Name} = Old | Running]) ->
        kill(Old),
        write(hd(Running), Turn),
        New = boot(Name, Config),
        Steps = [fun() -> connect([New | Running]) end, fun() -> call(New, fun ram:start/0) end],
        [ok = Step() || Step <- if Turn rem 2 =:= 0 -> Steps; true -> lists:reverse(Steps) end],
        await_members([New | Running]),
        assert_value(Turn, [New]),
        ?assertMatch(#{disk_start := resumed}, status(New)),
        Running ++ [New]
    end,
    lists:foldl(Restart, production([c1, c2, c3], Config), lists:seq(1, 4)).

all_nodes_restart_before_discovery(Config) ->
    Before = production([d1, d2, d3], Config),
    #{cluster := Cluster} = status(hd(Before)),
    lists:foreach(fun ram_test_vm:kill/1, Before),
    After = boot_all([d1, d2, d3], Config),
    on_all(After, fun ram:start/0),
    [eventually(fun() -> map_get(state, status(Vm)) =:= no_quorum end) || Vm <- After],
    connect(After),
    await_members(After),
    assert_value(old, After),
    [?assertMatch(#{disk_start := resumed, cluster := Cluster}, status(Vm)) || Vm <- After].
