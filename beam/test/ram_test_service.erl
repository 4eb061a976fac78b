%% The application of the releases that ram_deploy_SUITE deploys. It connects the nodes, waits for
%% ram, and then calls it from several workers until it is stopped.
%%
%% It prints `ready', and `failed' with the details for each call that raises or is wrong. A worker
%% that ends notes in $LEDGER how many rounds it has finished. The input line `pause' ends the
%% workers, `check' reads all rounds of the ledger, and `voters' counts the voters. The VM halts at
%% the end of its input.
-module(ram_test_service).

-export([start/2, prep_stop/1, stop/1]).

-define(CONNECT_PAUSE_MS, 50).
-define(ROUND_PAUSE_MS, 10).

start(_, _) ->
    spawn(fun connect/0),
    ok = ram:await(60000),
    Workers = [spawn(fun() -> work({os:getpid(), N}, 1) end)
               || N <- lists:seq(1, list_to_integer(os:getenv("WORKERS")))],
    io:format("ready~n"),
    {ok, spawn_link(fun() -> obey(Workers) end), Workers}.

prep_stop(Workers) ->
    Monitors = [monitor(process, Worker) || Worker <- Workers],
    [Worker ! stop || Worker <- Workers],
    [receive {'DOWN', Monitor, _, _, _} -> ok end || Monitor <- Monitors].

stop(_) ->
    ok.

%% As libcluster does. The suite has an epmd of its own.
connect() ->
    {ok, Names} = net_adm:names("127.0.0.1"),
    [net_kernel:connect_node(list_to_atom(Name ++ "@127.0.0.1")) || {Name, _} <- Names],
    timer:sleep(?CONNECT_PAUSE_MS),
    connect().

obey(Workers) ->
    ok = io:setopts([list]),  % Elixir chooses binaries
    case io:get_line("") of
        "pause\n" -> prep_stop(Workers), io:format("paused~n");
        "check\n" -> reporting(fun check/0), io:format("checked~n");
        "voters\n" -> io:format("voters ~b~n", [length(map_get(voters, ram:status()))]);
        _ -> halt()
    end,
    obey(Workers).

work({Pid, N} = Id, Round) ->
    process_flag(trap_exit, true),  % a stall can cost the lock
    reporting(fun() -> call_ram(Id, Round) end),
    receive
        stop ->
            File = filename:join(os:getenv("LEDGER"), lists:concat([Pid, "-", N])),
            ok = file:write_file(File, term_to_binary({Id, Round}))
    after ?ROUND_PAUSE_MS -> work(Id, Round + 1)
    end.

call_ram(Id, Round) ->
    ok = ram:put({Id, Round}, Round),
    Round = ram:get({Id, Round}),
    Round = ram:incr({count, Id}, 1),
    ok = ram:update({updated, Id}, 1, fun(N) -> N + 1 end),
    Round = ram:with_lock(Id, fun(_) ->
        ram:transaction(fun() -> ram:incr({total, Id}, 1), ram:get({updated, Id}) end)
    end).

check() ->
    [_ | _] = Files = filelib:wildcard(filename:join(os:getenv("LEDGER"), "*")),
    lists:foreach(
      fun(File) ->
          {ok, Bytes} = file:read_file(File),
          {Id, Rounds} = binary_to_term(Bytes),
          [{Id, Round, Round} = {Id, Round, ram:get({Id, Round})} || Round <- lists:seq(1, Rounds)],
          [{Id, Rounds} = {Id, ram:get({Sum, Id})} || Sum <- [count, updated, total]]
      end, Files).

reporting(Fun) ->
    try
        Fun()
    catch
        Class:Reason:Stack -> io:format("failed ~0p~n", [{Class, Reason, Stack, ram:status()}])
    end.
