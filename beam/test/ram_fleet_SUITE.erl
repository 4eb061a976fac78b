%% The advice of docs/embedding/fleet.md, with real VMs that have the page's settings, beside a
%% server. The VMs are not connected to each other.
-module(ram_fleet_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [eventually/1]).
-import(ram_test_vm, [call/2, call/4, name/1]).

-define(SECRET, "0123456789abcdef0123456789abcdef").

all() ->
    [sigterm_frees_the_place_and_the_names, a_restarted_vm_replaces_its_predecessor,
     a_vm_without_a_node_name_is_named_after_its_address, a_vm_without_a_lease_asks_the_leader].

init_per_testcase(_, Config) ->
    SecretFile = filename:join(proplists:get_value(priv_dir, Config), "secret"),
    ok = file:write_file(SecretFile, ?SECRET),
    [Client, Peer] = [address(ram_test_proxy:free_port()) || _ <- [1, 2]],
    Server = open_port({spawn_executable, os:find_executable("setpriv")},
                       [stderr_to_stdout,
                        {args, ["--pdeathsig", "KILL", os:getenv("RAM_BINARY"), "serve",
                                "--name", "server", "--listen", Client, "--cluster-listen", Peer,
                                "--cluster-secret-file", SecretFile, "--max-memory", "64MiB"]}]),
    {os_pid, Pid} = erlang:port_info(Server, os_pid),
    [{server, #{os_pid => integer_to_list(Pid)}}, {join, Peer} | Config].

end_per_testcase(_, Config) ->
    ram_test_vm:stop([#{peer => Pid} || Pid <- processes(),
                                        proc_lib:translate_initial_call(Pid) =:= {peer, init, 1}]),
    ram_test_vm:signal("KILL", proplists:get_value(server, Config)).

sigterm_frees_the_place_and_the_names(Config) ->
    [A, B, C] = Vms = [start(Name, #{}, Config) || Name <- [a, b, c]],
    await_members(A, Vms),
    ?assertMatch(#{voters := [server], max_memory := 64 bsl 20}, status(A)),
    yes = call(B, fun() -> ram:register_name(worker, ram_test:idle_process()) end),
    [begin
         Monitor = monitor(process, Peer),
         ram_test_vm:signal("TERM", Vm),
         receive {'DOWN', Monitor, _, _, _} -> ok end
     end || #{peer := Peer} = Vm <- [B, C]],
    ?assertEqual(undefined, call(A, ram, whereis_name, [worker])),
    await_members(A, [A]).

a_restarted_vm_replaces_its_predecessor(Config) ->
    [A, B, C] = [start(Name, #{}, Config) || Name <- [a, b, c]],
    ok = call(B, ram, put, [color, green]),
    lists:foreach(fun ram_test_vm:kill/1, [B, C]),
    ?assertEqual(1, call(A, ram, incr, [count, 1])),
    Restarted = start(b, #{}, Config),
    ?assertEqual(green, call(Restarted, ram, get, [color])),
    await_members(A, [A, Restarted, C]).

a_vm_without_a_node_name_is_named_after_its_address(Config) ->
    #{port := Port} = Settings = settings(#{ip => {127, 0, 0, 1}}, Config),
    Vm = await(ram_test_vm:start_undistributed(Settings)),
    ?assertEqual(list_to_binary(address(Port)), map_get(name, status(Vm))).

a_vm_without_a_lease_asks_the_leader(Config) ->
    Writer = start(a, #{}, Config),
    Throttled = start(b, #{no_read_lease => true}, Config),
    eventually(fun() -> map_get(lease, status(Writer)) end),
    #{reads_asked := Before} = status(Throttled),
    [begin
         N = call(Writer, ram, incr, [count, 1]),
         ?assertEqual(N, call(Throttled, ram, get, [count]))
     end || N <- lists:seq(1, 20)],
    ?assertMatch(#{lease := false, reads_asked := After} when After >= Before + 20,
                 status(Throttled)).

%% Only the addresses and the variables differ from the page.
settings(More, Config) ->
    {match, [Text]} = re:run(ram_test:page("embedding/fleet.md"), "% sys.config.src\n(.*)\n",
                             [{capture, [1], list}]),
    {ok, Tokens, _} = erl_scan:string(Text),
    {ok, [{ram, Printed}]} = erl_parse:parse_term(Tokens),
    maps:merge((maps:from_list(Printed))#{join := [proplists:get_value(join, Config)],
                                          port := ram_test_proxy:free_port(), secret := ?SECRET,
                                          clock_device := "auto"},
               More).

start(Name, More, Config) ->
    await(ram_test_vm:start(Name, settings(More, Config))).

await(Vm) ->
    {ok, _} = call(Vm, application, ensure_all_started, [ram]),
    ok = call(Vm, ram, await, [60000]),
    Vm.

await_members(Witness, Vms) ->
    eventually(fun() -> map_get(members, status(Witness)) =:= lists:sort([server | name(Vms)]) end).

status(Vm) ->
    call(Vm, fun ram:status/0).

address(Port) ->
    "127.0.0.1:" ++ integer_to_list(Port).
