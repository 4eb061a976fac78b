%% Real VMs for tests. They are controlled through their standard input, so the test's own VM is in
%% no Erlang cluster, and they halt with it.
-module(ram_test_vm).

-export([start/2, start/3, start_all/2, start_undistributed/1, stop/1, signal/2, kill/1]).
-export([expect/1, stop_all/0, terminate/1]).
-export([name/1, os_pid/1, call/2, call/4, on_all/2, connect/1, await_members/1, leader_first/1]).

-define(CALL_TIMEOUT_MS, 90000).

%% `Settings' are ram's. The application is loaded, and not started.
start(Name, Settings) ->
    start(Name, Settings, []).

start(Name, Settings, Environment) ->
    Unique = list_to_atom(lists:concat([Name, "_", os:getpid()])),
    boot(#{name => Unique, host => "127.0.0.1", longnames => true, env => Environment}, Settings).

%% The settings for a bootstrap as soon as that many VMs are connected.
expect(Count) ->
    #{expect => Count, bootstrap_delay => 0}.

start_all(Names, Settings) ->
    ram_test:parallel([fun() -> start(Name, Settings) end || Name <- Names]).

start_undistributed(Settings) ->
    boot(#{}, Settings).

boot(Naming, Settings) ->
    Paths = [filename:dirname(code:which(Module)) || Module <- [ram, ?MODULE]],
    Arguments = ["-setcookie", "test", "-kernel", "logger_level", "warning", "-pa" | Paths],
    {ok, Peer, Node} = peer:start(Naming#{connection => standard_io, args => Arguments,
                                          wait_boot => ?CALL_TIMEOUT_MS}),
    Vm = #{peer => Peer, node => Node, os_pid => peer:call(Peer, os, getpid, [], ?CALL_TIMEOUT_MS)},
    ok = call(Vm, application, load, [ram]),
    ok = call(Vm, application, set_env, [[{ram, maps:to_list(Settings)}]]),
    Vm.

stop(Vms) ->
    lists:foreach(fun(#{peer := Peer}) -> catch peer:stop(Peer) end, Vms).

stop_all() ->
    stop([#{peer => Pid} || Pid <- processes(),
                            proc_lib:translate_initial_call(Pid) =:= {peer, init, 1}]).

signal(Signal, #{os_pid := Pid}) ->
    "" = os:cmd("kill -" ++ Signal ++ " " ++ Pid).

kill(Vm) ->
    end_by("KILL", Vm).

terminate(Vm) ->
    end_by("TERM", Vm).

end_by(Signal, #{peer := Peer} = Vm) ->
    Monitor = monitor(process, Peer),
    signal(Signal, Vm),
    receive {'DOWN', Monitor, _, _, _} -> ok end.

name(Vms) when is_list(Vms) -> lists:sort([name(Vm) || Vm <- Vms]);
name(#{node := Node}) -> Node.

os_pid(#{os_pid := Pid}) -> Pid.

call(Vm, Fun) ->
    call(Vm, erlang, apply, [Fun, []]).

call(#{peer := Peer}, Module, Function, Arguments) ->
    peer:call(Peer, Module, Function, Arguments, ?CALL_TIMEOUT_MS).

on_all(Vms, Fun) ->
    ram_test:parallel([fun() -> call(Vm, Fun) end || Vm <- Vms]).

connect([First | Others]) ->
    [true = call(First, net_kernel, connect_node, [name(Other)]) || Other <- Others],
    [true = call(A, net_kernel, connect_node, [name(B)]) || A <- Others, B <- Others, A < B],
    ok.

%% Waits until these VMs, and no others, are the members of one cluster that serves. All vote,
%% except that a cluster does not grow from one voter to two.
await_members(Vms) ->
    Names = name(Vms),
    ram_test:eventually(fun() ->
        Views = [maps:with([state, members, voters, cluster], Status)
                 || Status <- on_all(Vms, fun ram:status/0)],
        [#{state := ok, members := Names, voters := Voters}] = lists:usort(Views),
        Voters =:= Names orelse length(Names) =:= 2
    end).

leader_first(Vms) ->
    ram_test:eventually(fun() ->
        #{leader := Leader} = call(hd(Vms), fun ram:status/0),
        {[First], Others} = lists:partition(fun(Vm) -> name(Vm) =:= Leader end, Vms),
        [First | Others]
    end).
