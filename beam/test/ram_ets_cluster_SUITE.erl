%% ram_ets on three VMs: the comparison with ets, and bags with other nodes, disks and dumps.
-module(ram_ets_cluster_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [eventually/1, parallel/1]).
-import(ram_test_vm, [name/1, call/2, call/4, on_all/2, await_members/1]).

all() ->
    [{group, three_nodes}, bags_survive_a_kill_of_all_nodes, a_dump_with_bags_has_version_5,
     the_golden_dump_has_its_bags, an_index_follows_a_redis_client].

groups() ->
    [{three_nodes, [], [random_programs_answer_as_ets_does, inserts_of_all_nodes_never_conflict,
                        repeats_keep_the_row_small, removals_lose_no_concurrent_insert,
                        all_indexes_outlast_a_restore]}].

init_per_group(three_nodes, Config) ->
    [{vms, start_cluster(fun(_) -> #{} end)} | Config].

end_per_group(three_nodes, Config) ->
    ram_test_vm:stop(vms(Config)).

vms(Config) ->
    proplists:get_value(vms, Config).

start_cluster(Settings) ->
    Vms = parallel([fun() -> ram_test_vm:start(Name, (Settings(Name))#{expect => 3}) end
                    || Name <- [a, b, c]]),
    ram_test_vm:connect(Vms),
    on_all(Vms, fun ram:start/0),
    await_members(Vms),
    Vms.

new(Vm, Name, Type) ->
    call(Vm, ram_ets, new, [Name, [Type, named_table]]).

random_programs_answer_as_ets_does(Config) ->
    Nodes = name(vms(Config)),
    call(hd(vms(Config)), fun() ->
        ram_test:seed(),
        ram_test_ets:with_tables(fun() ->
            [begin ram_test_ets:check_calls(50, Nodes), ram_test_ets:check_transaction(Nodes) end
             || _ <- lists:seq(1, 6)]
        end)
    end).

%% The other VMs notice that the table is gone before it returns.
all_indexes_outlast_a_restore(Config) ->
    [A | Others] = Vms = vms(Config),
    File = path("restored.tab", Config),
    New = fun() -> ram_test_index:await(ram_ets:new(restored, [named_table, {index, [2]}])) end,
    on_all(Vms, New),
    true = call(A, ram_ets, insert, [restored, [{N, N rem 50} || N <- lists:seq(1, 100)]]),
    ok = call(A, ram_ets, tab2file, [restored, File]),
    true = call(A, ram_ets, delete, [restored]),
    on_all(Others, fun() ->
        eventually(fun() -> ram_test_index:process(restored) =:= none end),
        {error, timeout} = ram_ets:await_index(restored, 300)
    end),
    {ok, restored} = call(A, ram_ets, file2tab, [File]),
    ?assertEqual([[], [2], [2]], on_all(Vms, fun() -> ram_ets:info(restored, index) end)),
    call(A, New),
    on_all(Vms, fun() -> ram_test_index:check(restored, [{'_', 7}]) end).

writes(Vms) ->
    lists:sum([map_get(writes, Status) || Status <- on_all(Vms, fun ram:status/0)]).

%% An insert that had conflicted would be more than one write. A node can make a few of its own.
inserts_of_all_nodes_never_conflict(Config) ->
    [A | _] = Vms = vms(Config),
    Insert = fun(Type) ->
        Writer = fun() ->
            [true = ram_ets:insert(Type, {key, self(), N}) || N <- lists:seq(1, 50)],
            self()
        end,
        new(A, Type, Type),
        Before = writes(Vms),
        Writers = lists:append(on_all(Vms, fun() -> parallel(lists:duplicate(4, Writer)) end)),
        ?assertMatch(Writes when Writes >= 600 andalso Writes < 610, writes(Vms) - Before),
        [Objects] = lists:usort(on_all(Vms, fun() -> ram_ets:lookup(Type, key) end)),
        [?assertEqual(lists:seq(1, 50), [N || {_, By, N} <- Objects, By =:= Pid]) || Pid <- Writers]
    end,
    lists:foreach(Insert, [bag, duplicate_bag]).

repeats_keep_the_row_small(Config) ->
    [A | _] = Vms = vms(Config),
    new(A, repeated, bag),
    Sizes = lists:append(on_all(Vms, fun() ->
        [begin
             true = ram_ets:insert(repeated, {key, N rem 10}),
             length(ram_value:decode_bag(ram:get(ram_key:encode(key), none,
                                                 #{table => {raw, repeated}})))
         end || N <- lists:seq(1, 400)]
    end)),
    %% Without rewrites the median would be 600.
    ?assert(lists:nth(600, lists:sort(Sizes)) < 60, Sizes),
    ?assertEqual(10, call(A, ram_ets, info, [repeated, size])).

removals_lose_no_concurrent_insert(Config) ->
    [A | _] = Vms = vms(Config),
    new(A, busy, bag),
    on_all(Vms, fun() ->
        [begin
             true = ram_ets:insert(busy, [{key, node(), N, Fate} || Fate <- [stays, a, b]]),
             true = ram_ets:delete_object(busy, {key, node(), N, a}),
             1 = ram_ets:select_delete(busy, [{{key, node(), '_', b}, [], [true]}])
         end || N <- lists:seq(1, 40)]
    end),
    ?assertEqual([{key, Node, N, stays} || Node <- name(Vms), N <- lists:seq(1, 40)],
                 lists:sort(call(A, ram_ets, lookup, [busy, key]))).

%% One row is long enough to be stored in pages.
fill_bags() ->
    [begin
         Type = ram_ets:new(Type, [Type, named_table]),
         [true = ram_ets:insert(Type, Objects)
          || Objects <- [[{long, N} || N <- lists:seq(1, 2000)], {long, 1}, {long, 0}, {short, 1}]],
         true = ram:expire(short, 3600000, #{table => Type})
     end || Type <- [bag, duplicate_bag]],
    read_bags().

read_bags() ->
    [{ram_ets:info(Type, type), ram_ets:lookup(Type, long), ram_ets:lookup(Type, short),
      is_integer(element(2, ram:ttl(short, #{table => Type})))} || Type <- [bag, duplicate_bag]].

path(Name, Config) ->
    filename:join(proplists:get_value(priv_dir, Config), Name).

bags_survive_a_kill_of_all_nodes(Config) ->
    Settings = fun(Name) -> #{data_dir => path(Name, Config)} end,
    Before = start_cluster(Settings),
    Bags = call(hd(Before), fun fill_bags/0),
    lists:foreach(fun ram_test_vm:kill/1, Before),
    After = start_cluster(Settings),
    ?assertEqual([Bags], lists:usort(on_all(After, fun read_bags/0))),
    lists:foreach(fun ram_test_vm:kill/1, After),
    ?assertMatch({match, _}, re:run(ram(["dump --data-dir ", path(a, Config)]), "ram dump 5 of")).

a_dump_with_bags_has_version_5(Config) ->
    File = path("bags.ram", Config),
    Bags = with_server(#{}, Config, fun(Vm, Address) ->
        new(Vm, ordered, ordered_set),
        ?assertMatch({match, _}, re:run(ram(["dump ", Address]), "ram dump 3 of")),
        Filled = call(Vm, fun fill_bags/0),
        ram(["dump ", Address, " --output ", File]),
        Filled
    end),
    ?assertMatch({match, _}, re:run(element(2, file:read_file(File)), "ram dump 5 of")),
    with_server(#{}, Config, fun(Vm, Address) ->
        Output = ram(["load ", File, " ", Address]),
        ?assertEqual(Bags, call(Vm, fun read_bags/0), Output)
    end).

the_golden_dump_has_its_bags(Config) ->
    with_server(#{}, Config, fun(Vm, Address) ->
        Output = ram(["load \"$RAM_SOURCE_DIR\"/tests/cluster/dump-5.ram ", Address]),
        [?assertEqual([{<<"key">>, N} || N <- Numbers],
                      call(Vm, ram_ets, lookup, [Type, <<"key">>]), Output)
         || {Type, Numbers} <- [{bag, [1, 2]}, {duplicate_bag, [1, 2, 1]}]]
    end).

%% The entry beam_released_member runs this with the server of the last release.
an_index_follows_a_redis_client(Config) ->
    with_server(#{}, Config, fun(Vm, "127.0.0.1:" ++ Port) ->
        shared = call(Vm, ram_ets, new, [shared, [named_table, {index, [2]}]]),
        {ok, Socket} = gen_tcp:connect({127, 0, 0, 1}, list_to_integer(Port),
                                       [{active, false}, {packet, line}]),
        Send = fun(Words) ->
            ok = gen_tcp:send(Socket, [lists:join(" ", Words), "\r\n"]),
            {ok, [_ | _]} = gen_tcp:recv(Socket, 0)
        end,
        {ok, "+OK\r\n"} = Send(["SELECT", "shared"]),
        ram_test:seed(),
        [begin
             [Key, Other] = [[$k, $0 + rand:uniform(6)] || _ <- [1, 2]],
             Send(ram_test:pick([["SET", Key, ram_test:pick(["1", "2", "a"])], ["INCR", Key],
                                 ["SET", Key, "1"], ["APPEND", Key, "a"], ["DEL", Key],
                                 ["RPUSH", Key, "a"], ["RENAME", Key, Other],
                                 ["COPY", Key, Other]])),
             [Send(["FLUSHDB"]) || N rem 80 =:= 0],
             call(Vm, ram_test_index, check, [shared, [{'_', Value} || Value <- [1, 2, <<"a">>]]])
         end || N <- lists:seq(1, 200)],
        Send(["SET", "last", "7"]),
        ?assertEqual([[<<"last">>]], call(Vm, ram_ets, match, [shared, {'$1', 7}]))
    end).

ram(Arguments) ->
    binary_to_list(unicode:characters_to_binary(
                     os:cmd(lists:flatten(["timeout 60 \"$RAM_BINARY\" " | Arguments])))).

free_address() ->
    "127.0.0.1:" ++ integer_to_list(ram_test_proxy:free_port()).

%% A cluster of one VM, and a `ram serve' at which the tools reach it.
with_server(Settings, Config, Test) ->
    SecretFile = path("secret", Config),
    ok = file:write_file(SecretFile, binary:encode_hex(crypto:strong_rand_bytes(32))),
    Vm = ram_test_vm:start(alone, Settings#{secret_file => SecretFile}),
    ok = call(Vm, ram, start_cluster, [[name(Vm)]]),
    [Client, Peer] = [free_address() || _ <- [1, 2]],
    Server = open_port({spawn_executable, os:getenv("RAM_BINARY")},
                       [stderr_to_stdout,
                        {args, ["serve", "--listen", Client, "--cluster-listen", Peer,
                                "--cluster-secret-file", SecretFile, "--non-voting",
                                "--join", map_get(address, call(Vm, fun ram:status/0))]}]),
    {os_pid, Pid} = erlang:port_info(Server, os_pid),
    try
        eventually(fun() -> ram(["status --wait ", Client]) =:= "ok\n" end),
        Test(Vm, Client)
    after
        os:cmd(lists:concat(["kill -KILL ", Pid])),
        ram_test_vm:kill(Vm)
    end.
