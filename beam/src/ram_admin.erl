%% @private
%% @doc The operator's calls: they run in the caller, and direct the `ram_cluster' of each node.
-module(ram_admin).

-export([start_cluster/1, stop_cluster/1, add_node/1, remove_node/1, restart_server/0]).
-export([nodes/0, status/0, waiting_for/0, recover/1]).
%% Called by other nodes.
-export([enter/0, await/1, may_leave/0]).

-compile({no_auto_import, [nodes/0]}).

-define(JOIN_TIMEOUT_MS, 60000).
-define(CALL_TIMEOUT_MS, 5000).
-define(LOADING_TICK_MS, 10).
-define(QUORUM_TICK_MS, 50).
-define(SURVEY_TIMEOUT_MS, 2000).
-define(VOTERS_FOR_ONE_FAILURE, 3).

-type result() :: ok | {error, term()}.

-spec start_cluster([node()]) -> result().
start_cluster([_ | _] = Nodes) ->
    Sorted = lists:usort(Nodes),
    case on_all(Sorted, ?MODULE, enter, []) of
        ok -> bootstrap_or_join(Sorted, ram_discovery:survey(lists:usort(Sorted ++ known())));
        Error -> Error
    end;
start_cluster(Other) ->
    ram_error:badarg("not a list of nodes", Other).

known() ->
    [node() | erlang:nodes()].

bootstrap_or_join(Nodes, Survey) ->
    Clusters = lists:usort([Cluster || {member, _, Cluster, true} <- maps:values(Survey)]),
    Fresh = [Address || Node <- Nodes, {fresh, Address, _} <- [map_get(Node, Survey)]],
    %% Any of these may have a cluster.
    Silent = lists:sort([Node || {Node, silent} <- maps:to_list(Survey)]),
    case ram_discovery:member_addresses(Survey) of
        _ when length(Clusters) > 1 -> {error, several_clusters};
        [] when Silent =/= [] -> {error, {no_answer, Silent}};
        [] when length(Fresh) =:= length(Nodes) -> direct(Nodes, Fresh);
        [] -> {error, {no_answer, [Node || Node <- Nodes, is_atom(map_get(Node, Survey))]}};
        Members -> direct(Nodes, Members)
    end.

direct(Nodes, List) ->
    case on_all(Nodes, ram_cluster, direct, [List, ?JOIN_TIMEOUT_MS]) of
        ok -> on_all(Nodes, ?MODULE, await, [?JOIN_TIMEOUT_MS]);
        Error -> Error
    end.

-spec stop_cluster([node()]) -> result().
stop_cluster(Nodes) when is_list(Nodes) ->
    on_all(lists:usort(Nodes), ram_cluster, leave, []);
stop_cluster(Other) ->
    ram_error:badarg("not a list of nodes", Other).

-spec add_node(node()) -> result().
add_node(Node) ->
    case {ram_discovery:describe(), ram_node:members()} of
        {{member, _, Cluster, _}, [_ | _] = Members} ->
            case on_all([Node], ?MODULE, enter, []) of
                ok -> admit(Node, Cluster, [Address || #{address := Address} <- Members]);
                Error -> Error
            end;
        _ ->
            {error, no_cluster}
    end.

admit(Node, Cluster, Addresses) ->
    case ram_discovery:survey([Node]) of
        #{Node := {member, _, Other, _}} when Other =/= Cluster, Other =/= <<>> ->
            {error, other_cluster};
        %% Without its own address, which a restarted member may have again: it must not bootstrap.
        #{Node := {fresh, Address, _}} -> direct([Node], Addresses -- [Address]);
        _ -> on_all([Node], ?MODULE, await, [?JOIN_TIMEOUT_MS])
    end.

%% A node that is down cannot be asked.
-spec remove_node(node()) -> result().
remove_node(Node) ->
    case on_all([Node], ?MODULE, may_leave, []) of
        {error, {_, {refused, _} = Refusal}} -> {error, Refusal};
        _ -> leave_or_evict(Node)
    end.

-spec may_leave() -> result().
may_leave() ->
    result(ram_node:ask(fun ram_nif:may_leave/1)).

%% A node that does not leave by itself, because it is down or has restarted, is evicted.
leave_or_evict(Node) ->
    Left = on_all([Node], ram_cluster, leave, []),
    Name = atom_to_binary(Node),
    try ram_node:members() =/= stopped andalso {member, lists:member(Node, nodes())} of
        false ->
            Left;
        {member, false} ->
            ok;
        {member, true} ->
            result(ram_node:ask(fun(Ref) -> ram_nif:evict(Ref, ?CALL_TIMEOUT_MS, Name) end))
    catch
        error:_ when Left =:= ok -> ok;
        error:Reason -> {error, Reason}
    end.

-spec restart_server() -> result().
restart_server() ->
    case enter() of
        ok -> await_while_possible(ram_deadline:in(?JOIN_TIMEOUT_MS));
        Error -> Error
    end.

await_while_possible(Deadline) ->
    case await(?QUORUM_TICK_MS) of
        ok ->
            ok;
        Error ->
            case ram_cluster:is_out() orelse ram_deadline:passed(Deadline) of
                true -> Error;
                false ->
                    case may_get_quorum() of
                        true -> await_while_possible(Deadline);
                        false -> ok
                    end
            end
    end.

%% Whether enough nodes run ram for this one to serve. The nodes of `join' cannot be asked.
may_get_quorum() ->
    Peers = lists:usort(known() ++ map_get(voters, status())),
    Running = [Status || {ok, #{state := State} = Status}
                             <- erpc:multicall(Peers, ram, status, [], ?SURVEY_TIMEOUT_MS),
                         State =/= stopped],
    Voters = lists:usort([Voter || #{voters := Known} <- Running, Voter <- Known]),
    Voting = [Name || #{name := Name} <- Running, lists:member(name(Name), Voters)],
    ram_config:join() =/= [] orelse lists:any(fun serves_or_starts/1, Running) orelse
        case {Voters, ram_config:expect()} of
            {[], undefined} -> not is_alive();
            {[], Expect} -> length(Running) >= Expect;
            _ -> 2 * length(Voting) > length(Voters)
        end.

%% A node knows its voters only when it has resumed from its data directory.
serves_or_starts(#{state := State, voters := Voters} = Status) ->
    State =:= ok orelse
        Voters =:= [] andalso lists:member(maps:get(disk_start, Status, none), [loading, resumed]).

-spec enter() -> result().
enter() ->
    case application:ensure_all_started(ram) of
        {ok, _} -> when_loaded(ram_cluster:enter());
        {error, {ram, {{cannot_start, _} = Reason, _}}} -> {error, Reason};
        Error -> Error
    end.

%% Until then, the node cannot say whether it has a cluster.
when_loaded(Result) ->
    case ram_node:status() of
        #{disk_start := loading} ->
            timer:sleep(?LOADING_TICK_MS),
            when_loaded(Result);
        _ ->
            Result
    end.

-spec await(non_neg_integer()) -> result().
await(Timeout) ->
    case ram_cluster:await(ram_deadline:in(Timeout)) of
        ok -> ok;
        _ -> {error, {timeout, map_get(waiting_for, status())}}
    end.

on_all(Nodes, Module, Function, Arguments) ->
    lists:all(fun is_atom/1, Nodes) orelse ram_error:badarg("not a node name", Nodes),
    Results = lists:zip(Nodes, erpc:multicall(Nodes, Module, Function, Arguments)),
    case [{Node, Result} || {Node, Result} <- Results, Result =/= {ok, ok}] of
        [] -> ok;
        [{Node, {ok, {error, Reason}}} | _] -> {error, {Node, Reason}};
        [{Node, {error, {erpc, Reason}}} | _] -> {error, {Node, Reason}};
        [{Node, Exception} | _] -> {error, {Node, Exception}}
    end.

-spec recover(boolean()) -> {ok, binary()} | {error, term()}.
recover(OthersAreDead) ->
    case ram_node:ask(fun(Ref) -> ram_nif:recover(Ref, OthersAreDead) end) of
        {ok, Report} -> {ok, ram_wording:translate(Report)};
        Failure -> failure(Failure)
    end.

result(ok) -> ok;
result(Failure) -> failure(Failure).

failure(stopped) -> {error, no_cluster};
failure({error, invalid, Text}) -> {error, {refused, ram_wording:translate(Text)}};
failure({error, Code, Text}) -> {error, {Code, ram_wording:translate(Text)}}.

-spec nodes() -> [node()].
nodes() ->
    _ = ram_node:fence(ram_bootstrap_delay:deadline(default)),
    case ram_node:members() of
        Members when is_list(Members) -> names(Members);
        _ -> ram_node:no_cluster()
    end.

-spec status() -> ram:status().
status() ->
    case {ram_node:status(), ram_node:members()} of
        {#{leader := Leader, health_codes := Codes} = Status, Members} when is_list(Members) ->
            Voters = names([Member || #{voter := true} = Member <- Members]),
            add_other_clusters(
              Status#{leader := case Leader of <<>> -> undefined; _ -> name(Leader) end,
                      waiting_for := waiting_for(Status),
                      health_reason := health_reason(Status),
                      health_codes := lists:uniq(Codes ++ [few_voters || are_too_few(Voters)]),
                      members => names(Members),
                      voters => Voters,
                      other_clusters => ram_other_clusters:nodes()});
        {{error, overloaded, Text}, _} ->
            ram_error:raise({not_applied, overloaded}, Text);
        {Answer, _} ->
            Why = why_stopped(Answer),
            #{state => stopped, leader => undefined, members => [], voters => [],
              other_clusters => [], waiting_for => Why, health => down, health_codes => [],
              health_reason => <<"this node is stopped; it waits for ", Why/binary>>}
    end.

add_other_clusters(#{other_clusters := []} = Status) ->
    Status;
add_other_clusters(#{other_clusters := Nodes, cluster := Own, health := Health,
                     health_codes := Codes, health_reason := Reason} = Status) ->
    Text = ram_other_clusters:explain(Nodes, ram_other_clusters:is_younger(Own)),
    Status#{health := case Health of ok -> degraded; _ -> Health end,
            health_codes := lists:uniq(Codes ++ [other_cluster]),
            health_reason := unicode:characters_to_binary([[[Reason, "; "] || Reason =/= <<>>],
                                                           Text])}.

%% The node itself cannot tell: it does not know `expect', and its list has only running members.
are_too_few(Voters) ->
    Expect = ram_config:expect(),
    Wanted = min(Expect, application:get_env(ram, max_voters, Expect)),
    is_integer(Expect) andalso Wanted >= ?VOTERS_FOR_ONE_FAILURE andalso
        Voters =/= [] andalso length(Voters) < ?VOTERS_FOR_ONE_FAILURE.

health_reason(#{health_reason := Reason, waiting_for := <<>>}) ->
    ram_wording:translate(Reason);
health_reason(#{health_reason := Reason, waiting_for := Text} = Status) ->
    ram_wording:translate(binary:replace(Reason, Text, waiting_for(Status))).

%% @doc That field of the status. Never fails.
-spec waiting_for() -> binary().
waiting_for() ->
    case ram_node:status() of
        #{} = Status -> waiting_for(Status);
        {error, overloaded, _} -> <<>>;
        Answer -> why_stopped(Answer)
    end.

waiting_for(#{waiting_for := <<"a join list", _/binary>>}) ->
    case ram_config:expect() of
        undefined ->
            <<"a connected node that is in a cluster, or ram:start_cluster/1. To bootstrap a "
              "cluster automatically, set expect to more than half of the number of nodes">>;
        Expect ->
            <<"a connected node that is in a cluster, or ", (integer_to_binary(Expect))/binary,
              " connected nodes with the same setting expect">>
    end;
waiting_for(#{waiting_for := Text}) ->
    ram_wording:translate(Text).

why_stopped({error, unavailable, Failure}) ->
    why_out(ram_wording:translate(Failure));
why_stopped(_) ->
    case {whereis(ram_sup), ram_cluster:is_out(), ram_config:expect()} of
        {undefined, _, _} -> <<"ram:start()">>;
        {_, true, _} -> why_out(ram_cluster:failure());
        {_, _, Expect} when is_integer(Expect), Expect > 1 ->
            <<"Erlang distribution, because the setting expect is above 1. Give this VM a node "
              "name, or set expect only in production">>;
        _ -> <<"Erlang distribution, or the first call">>
    end.

why_out(none) -> <<"ram:add_node/1, ram:start_cluster/1 or ram:restart_server()">>;
why_out(Failure) -> <<"ram:restart_server(), after this failure: ", Failure/binary>>.

names(Members) ->
    lists:sort([name(Name) || #{name := Name} <- Members]).

name(Name) when node() =:= nonode@nohost ->
    case ram_node:status() of
        #{name := Name} -> node();  % without distribution, the node is named by its first address
        _ -> to_atom(Name)
    end;
name(Name) ->
    to_atom(Name).

%% A `ram serve' may have any bytes as its name.
to_atom(Name) ->
    try
        binary_to_atom(Name)
    catch
        error:badarg -> binary_to_atom(Name, latin1)
    end.
