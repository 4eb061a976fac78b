#!/usr/bin/env escript
%%! +S 2 +SDcpu 2 +sbwt none +sbwtdcpu none +sbwtdio none -setcookie unused -start_epmd false
%% The ways of reading a key in Erlang, for test_every_read.py, which describes the protocol. It
%% joins the cluster at its first argument; a second argument declines the read lease.
-mode(compile).

main([Address | Rest]) ->
    logger:set_primary_config(level, none),
    % get_or_store needs a named VM. No other VM connects to it.
    {ok, _} = net_kernel:start(list_to_atom("reader" ++ os:getpid() ++ "@localhost"),
                               #{name_domain => shortnames, dist_listen => false}),
    Settings = [{join, [Address]}, {ip, {127, 0, 0, 1}}, {non_voting, true},
                {no_read_lease, Rest =/= []}, {secret_file, os:getenv("SECRET_FILE")}],
    application:set_env([{ram, Settings}], [{persistent, true}]),
    {ok, _} = application:ensure_all_started(ram),
    ok = ram:await(90000),
    [catch ram_ets:new(Type, [Type, named_table]) || Type <- [set, ordered_set, bag]],
    serve().

serve() ->
    case io:fread("", "~a ~s") of
        eof ->
            ok;
        {ok, [Verb, Prefix]} ->
            _ = ram:size(#{}), % a read barrier
            Parent = self(),
            Asked = [{Name, spawn_link(fun() -> Parent ! {self(), run(Verb, Prefix, Way)} end)}
                     || {Name, _, _} = Way <- ways()],
            Seen = [[Name, " "] || {Name, Pid} <- Asked, receive {Pid, Answer} -> Answer end],
            io:put_chars([Seen, "\n"]),
            serve()
    end.

run(Verb, Prefix, {Name, Table, Sees}) ->
    Key = list_to_binary(Prefix ++ Name),
    case Verb of
        write when Table =:= plain -> ram:put_new(Key, 1);
        write -> ram_ets:insert_new(Table, {Key, 1});
        ask -> Sees(Key)
    end.

%% Each call alone, in a transaction, and in a transaction that ends with an exception.
ways() ->
    calls() ++ calls_outside_transactions()
        ++ [{"transaction." ++ Name, Table, fun(K) -> ram:transaction(fun() -> Sees(K) end) end}
            || {Name, Table, Sees} <- calls()]
        ++ [{"thrown." ++ Name, Table, fun(K) -> thrown(fun() -> throw({seen, Sees(K)}) end) end}
            || {Name, Table, Sees} <- calls()].

thrown(Fun) ->
    try ram:transaction(Fun) catch throw:{seen, Seen} -> Seen end.

calls() ->
    [{"get", plain, fun(K) -> ram:get(K) =/= undefined end},
     {"fetch", plain, fun(K) -> ram:fetch(K) =/= error end},
     {"put_new", plain, fun(K) -> not ram:put_new(K, 2) end},
     {"take", plain, fun(K) -> ram:take(K) =/= error end},
     {"incr", plain, fun(K) -> ram:incr(K, 1) =:= 2 end},
     {"get_and_update", plain, fun(K) -> ram:get_and_update(K, 0, fun(V) -> {V, V} end) =:= 1 end}]
        ++ [{atom_to_list(Type) ++ "." ++ Name, Type, fun(K) -> Sees(Type, K) end}
            || Type <- [set, ordered_set, bag],
               {Name, Sees} <- ets_calls()].

ets_calls() ->
    [{"lookup", fun(T, K) -> ram_ets:lookup(T, K) =/= [] end},
     {"member", fun ram_ets:member/2},
     {"element", fun(T, K) -> ram_ets:lookup_element(T, K, 2, no) =/= no end},
     {"match", fun(T, K) -> ram_ets:match_object(T, {K, '_'}) =/= [] end},
     {"insert_new", fun(T, K) -> not ram_ets:insert_new(T, {K, 2}) end},
     {"take", fun(T, K) -> ram_ets:take(T, K) =/= [] end}].

calls_outside_transactions() ->
    [{"ttl", plain, fun(K) -> ram:ttl(K) =/= error end},
     {"expire", plain, fun(K) -> ram:expire(K, 3600000) end},
     {"get_or_store", plain, fun(K) -> ram:get_or_store(K, fun() -> 2 end) =:= 1 end},
     {"update_counter", set, fun(K) -> ram_ets:update_counter(set, K, 1, {K, 0}) =:= 2 end}].
