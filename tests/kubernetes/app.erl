%% The application of the manual's Deployment. It connects to the pods of the headless Service every
%% five seconds, as DNSCluster does, and answers the readiness probe and writer.py.
-module(app).
-export([start/0]).

start() ->
    {ok, _} = application:ensure_all_started(ram),
    spawn(fun discover/0),
    [spawn(fun() -> listen(Port) end) || Port <- [4000, 6379]].

discover() ->
    case inet:getaddrs("my-app-nodes", inet) of
        {ok, Found} ->
            [spawn(net_kernel, connect_node, [list_to_atom("my_app@" ++ inet:ntoa(Address))])
             || Address <- Found];
        {error, _} ->
            ok
    end,
    timer:sleep(5000),
    discover().

listen(Port) ->
    Options = [binary, {packet, line}, {buffer, 65536}, {active, false}, {reuseaddr, true}],
    {ok, Listener} = gen_tcp:listen(Port, Options),
    accept(Listener).

accept(Listener) ->
    {ok, Socket} = gen_tcp:accept(Listener),
    gen_tcp:controlling_process(Socket, spawn(fun() -> serve(Socket) end)),
    accept(Listener).

serve(Socket) ->
    case gen_tcp:recv(Socket, 0) of
        {ok, Line} ->
            Words = binary:split(Line, [<<" ">>, <<"\r\n">>], [global, trim_all]),
            Reply = try answer(Words) catch _:Why -> io_lib:format("-~w\r\n", [Why]) end,
            gen_tcp:send(Socket, Reply),
            serve(Socket);
        {error, _} ->
            gen_tcp:close(Socket)
    end.

answer([<<"AUTH">>, _]) ->
    "+OK\r\n";
answer([<<"SET">>, Key, Value]) ->
    ok = ram:put(Key, Value),
    "+OK\r\n";
answer([<<"EXISTS">> | Keys]) ->
    io_lib:format(":~b\r\n", [length([Key || Key <- Keys, ram:get(Key) =/= undefined])]);
answer([<<"GET">>, <<"/ready">>, _]) ->
    case ram:await(500) of
        ok -> "HTTP/1.0 200 OK\r\n\r\n";
        _ -> "HTTP/1.0 503 Service Unavailable\r\n\r\n"
    end;
answer(_) ->
    "".
