%% Delays and partitions ram's own links. Each VM advertises a proxy on loopback. While a VM is
%% isolated, the proxies silently drop all bytes of the connections to it and from it.
-module(ram_test_proxy).

-export([start/1, settings/2, isolate/2, heal/1, stop/1, free_port/0]).

-define(SOCKET_OPTIONS, [binary, {ip, loopback}, {active, false}, {nodelay, true}]).

start(RoundTripMs) ->
    Caller = self(),
    Owner = spawn(fun() ->
        Table = ets:new(?MODULE, [public]),
        true = ets:insert(Table, {delay, RoundTripMs div 2}),
        Caller ! {self(), Table},
        serve()
    end),
    receive {Owner, Table} -> {Owner, Table} end.

serve() ->
    receive {run, Fun} -> spawn_link(Fun), serve() end.

stop({Owner, _}) ->
    exit(Owner, shutdown).

%% Starts the proxy of the VM with this process id, and returns the settings that use it.
settings({Owner, Table}, OsPid) ->
    Caller = self(),
    Target = free_port(),
    true = ets:insert(Table, {{vm, OsPid}}),
    Owner ! {run, fun() ->
        {ok, Listener} = gen_tcp:listen(0, ?SOCKET_OPTIONS),
        Caller ! {listening, inet:port(Listener)},
        accept(Listener, Target, OsPid, Table)
    end},
    receive
        {listening, {ok, Port}} -> [{port, Target}, {advertise, lists:concat(["127.0.0.1:", Port])}]
    end.

%% With `all', no VM reaches another.
isolate({_, Table}, OsPid) ->
    true = ets:insert(Table, {isolated, OsPid}).

heal({_, Table}) ->
    true = ets:delete(Table, isolated).

%% The port stays bound, so the kernel gives it to no other test. A server can still listen on it.
free_port() ->
    {ok, Socket} = socket:open(inet, stream),
    ok = socket:setopt(Socket, {socket, reuseaddr}, true),
    ok = socket:bind(Socket, #{family => inet, addr => loopback, port => 0}),
    {ok, #{port := Port}} = socket:sockname(Socket),
    ok = socket:setopt(Socket, {otp, controlling_process}, whereis(init)),
    persistent_term:put({?MODULE, Port}, Socket),
    Port.

accept(Listener, Target, OsPid, Table) ->
    {ok, Client} = gen_tcp:accept(Listener),
    Pump = spawn(fun() -> receive go -> connect(Client, Target, OsPid, Table) end end),
    _ = gen_tcp:controlling_process(Client, Pump),
    Pump ! go,
    accept(Listener, Target, OsPid, Table).

connect(Client, Target, OsPid, Table) ->
    case {inet:peername(Client), gen_tcp:connect({127, 0, 0, 1}, Target, ?SOCKET_OPTIONS)} of
        {{ok, {_, SourcePort}}, {ok, Server}} ->
            {ok, {_, ProxyPort}} = inet:sockname(Client),
            Pump = self(),
            spawn_link(fun() -> Pump ! {dialers, dialers(SourcePort, ProxyPort, Table)} end),
            _ = [inet:setopts(Socket, [{active, true}]) || Socket <- [Client, Server]],
            Delay = ets:lookup_element(Table, delay, 2),
            pump(#{Client => sender(Server, Delay), Server => sender(Client, Delay)},
                 fun() -> is_cut(OsPid, Table) end, intact),
            exit(shutdown);
        _ ->
            closed
    end.

sender(Socket, 0) ->
    fun(Bytes) -> gen_tcp:send(Socket, Bytes) end;
sender(Socket, Delay) ->
    Line = spawn_link(fun() -> send_when_due(Socket) end),
    fun(Bytes) -> Line ! {ram_deadline:in(Delay), Bytes} end.

send_when_due(Socket) ->
    receive
        {Due, Bytes} ->
            timer:sleep(ram_deadline:left(Due)),
            _ = gen_tcp:send(Socket, Bytes),
            send_when_due(Socket)
    end.

%% All connections come from 127.0.0.1, so the dialer is the VM that has the socket open.
%% Sockets with different destinations can share a source port.
dialers(SourcePort, ProxyPort, Table) ->
    {ok, Sockets} = file:read_file("/proc/net/tcp"),
    Line = io_lib:format(": 0100007F:~4.16.0B 0100007F:~4.16.0B(?: +\\S+){6} +(\\d+)",
                         [SourcePort, ProxyPort]),
    Inodes = case re:run(Sockets, Line, [global, {capture, [1], list}]) of
                 {match, Found} -> Found;
                 nomatch -> []
             end,
    [OsPid || [Inode] <- Inodes, Inode =/= "0",
              [OsPid] <- ets:match(Table, {{vm, '$1'}}),
              File <- filelib:wildcard("/proc/" ++ OsPid ++ "/fd/*"),
              file:read_link(File) =:= {ok, "socket:[" ++ Inode ++ "]"}].

%% Finding the dialer can take longer than a node waits for a new link. So only a partition waits
%% for that search, and it ends with the connection.
await_dialers() ->
    get(dialers) =:= undefined andalso receive {dialers, Found} -> put(dialers, Found) end,
    get(dialers).

is_cut(Target, Table) ->
    try ets:lookup(Table, isolated) of
        [{_, all}] -> true;
        [{_, OsPid}] -> OsPid =:= Target orelse lists:member(OsPid, await_dialers());
        [] -> false
    catch
        error:badarg -> exit(normal)  % the proxy has stopped
    end.

%% A connection that has lost bytes is closed when the partition heals.
pump(Forward, IsCut, Stream) ->
    receive
        {tcp, Socket, Bytes} ->
            case {IsCut(), Stream} of
                {true, _} -> pump(Forward, IsCut, broken);
                {false, broken} -> closed;
                {false, intact} ->
                    _ = (map_get(Socket, Forward))(Bytes),
                    pump(Forward, IsCut, intact)
            end;
        Event when element(1, Event) =:= tcp_closed; element(1, Event) =:= tcp_error ->
            closed
    end.
