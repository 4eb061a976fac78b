%% A cluster of three VMs whose links go through ram_test_proxy, and its faults. One at a time.
-module(ram_test_cluster).

-export([start/2, stop/0, vms/0, with_fault/3, replace/2, patiently/2]).

-import(ram_test_vm, [os_pid/1, call/2, call/4]).

start(RoundTripMs, Settings) ->
    Proxy = ram_test_proxy:start(RoundTripMs),
    Vms = ram_test:parallel([fun() -> start_vm(Name, Proxy, Settings) end || Name <- [a, b, c]]),
    persistent_term:put(?MODULE, {Proxy, Settings, Vms}),
    ram_test_vm:connect(Vms).

stop() ->
    {Proxy, _, Vms} = persistent_term:get(?MODULE),
    ram_test_vm:stop(Vms),
    ram_test_proxy:stop(Proxy).

start_vm(Name, Proxy, Settings) ->
    Vm = ram_test_vm:start(Name, maps:merge(Settings, ram_test_vm:expect(3))),
    ok = call(Vm, application, set_env, [[{ram, ram_test_proxy:settings(Proxy, os_pid(Vm))}]]),
    ok = call(Vm, fun ram:start/0),
    Vm#{short_name => Name}.

vms() ->
    element(3, persistent_term:get(?MODULE)).

%% Runs `Fun' during a fault of `Vm', and repairs the fault.
with_fault(pause, Vm, Fun) ->
    ram_test_vm:signal("STOP", Vm),
    try Fun() after ram_test_vm:signal("CONT", Vm) end;
with_fault(partition, Vm, Fun) ->
    while_isolated(os_pid(Vm), Fun);
with_fault(outage, all, Fun) ->
    while_isolated(all, Fun);
with_fault(kill, #{short_name := Name} = Vm, Fun) ->
    ram_test_vm:kill(Vm),
    try Fun() after replace(Vm, Name) end.

while_isolated(Whom, Fun) ->
    {Proxy, _, _} = persistent_term:get(?MODULE),
    ram_test_proxy:isolate(Proxy, Whom),
    try Fun() after ram_test_proxy:heal(Proxy) end.

replace(Vm, Name) ->
    {Proxy, Settings, Vms} = persistent_term:get(?MODULE),
    New = start_vm(Name, Proxy, Settings),
    persistent_term:put(?MODULE, {Proxy, Settings, [New | Vms -- [Vm]]}),
    ram_test_vm:connect(vms()),
    New.

%% Retries a call that has no effect, or the same effect each time.
patiently(Vm, Fun) ->
    {Result} = ram_test:eventually(fun() -> {call(Vm, Fun)} end),
    Result.
