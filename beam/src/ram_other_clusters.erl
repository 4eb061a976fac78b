%% @private
%% @doc Notices that the connected nodes serve several clusters, decides which of two is the
%% younger, and raises the alarm. It never changes a cluster.
%%
%% Two VMs could judge nearly equal ages differently. So each publishes its verdicts, and adopts
%% those of the VM with the lowest name. A verdict lasts while both clusters have a connected
%% member, so a later outage of the older cluster does not make the younger one ready.
-module(ram_other_clusters).

-export([create_table/0, describe/0, ask_members/1, update/3, reset/0]).
-export([nodes/0, is_younger/1, are_seen/0, explain/2]).
-export_type([reports/0]).

-compile({no_auto_import, [nodes/0]}).

-type cluster() :: binary().
-type verdict() :: {Older :: cluster(), Younger :: cluster()}.
-type report() :: #{age := non_neg_integer(), verdicts := [verdict()]}.
%% `unsupported': that VM's version knows no ages.
-type reports() :: #{node() => report() | unsupported}.

%% Has `{members, [{Node, Cluster, Serves}]}', `{verdicts, Verdicts}', `{nodes, Nodes}' and
%% `{is_younger, Boolean}'.
-define(TABLE, ?MODULE).

-define(ASK_TIMEOUT_MS, 2000).
%% The least age of a cluster with a VM that knows no ages. It then outranks a cluster that a deploy
%% has just made, and a rollback to that version outranks no cluster that has run for long.
-define(UNKNOWN_AGE_MS, 60000).

-spec create_table() -> ok.
create_table() ->
    ?TABLE = ets:new(?TABLE, [named_table, public, {read_concurrency, true}]),
    ok.

%% @doc Other nodes call this, also those of other versions: add to it, but change nothing.
-spec describe() -> report().
describe() ->
    #{age => ram_cluster_age:age(), verdicts => lookup(verdicts, [])}.

%% @doc Blocks while a member does not answer.
-spec ask_members(ram_discovery:survey()) -> reports().
ask_members(Survey) ->
    Nodes = [Node || {Node, _, _} <- members(Survey)],
    Answers = lists:zip(Nodes, erpc:multicall(Nodes, ?MODULE, describe, [], ?ASK_TIMEOUT_MS)),
    maps:from_list([{Node, Report} || {Node, {ok, Report}} <- Answers] ++
                   [{Node, unsupported} || {Node, {error, {exception, undef, _}}} <- Answers]).

members(Survey) ->
    [{Node, Cluster, Serves}
     || {Node, {member, _, Cluster, Serves}} <- maps:to_list(Survey), Cluster =/= <<>>].

%% @doc Takes the result of a survey. `Own' is empty while this node is in no cluster.
-spec update(Own :: cluster(), ram_discovery:survey(), reports()) -> ok.
update(Own, Survey, Reports) ->
    Silent = [{Node, Cluster, false} || {Node, Cluster, _} <- lookup(members, []),
                                        maps:get(Node, Survey, absent) =:= silent],
    Members = lists:sort(members(Survey) ++ Silent),
    Clusters = lists:usort([Cluster || {_, Cluster, _} <- Members]),
    Ages = maps:from_list(lists:sort([{Cluster, Age} || {Node, Cluster, _} <- Members,
                                                        #{Node := #{age := Age}} <- [Reports]])),
    ok = ram_cluster_age:learn(Own, Ages),
    Published = [Verdict || {Node, _, _} <- Members, #{Node := #{verdicts := Its}} <- [Reports],
                            Verdict <- Its] ++ lookup(verdicts, []),
    Rank = fun(Cluster) -> rank(Cluster, Members, Reports, Ages) end,
    Verdicts = [Verdict || A <- Clusters, B <- Clusters, A < B,
                           Verdict <- judge(A, B, Published, Rank)],
    true = ets:insert(?TABLE, [{members, Members}, {verdicts, Verdicts}]),
    %% A recovery changes the cluster's id, so the last result stands until this node serves again.
    case lists:member({node(), Own, true}, Members) of
        true ->
            Others = [Node || {Node, Cluster, _} <- Members,
                              between(Own, Cluster, Verdicts) =/= []],
            report(Others, lists:keymember(Own, 2, Verdicts));
        false ->
            ok
    end.

judge(A, B, Published, Rank) ->
    case {between(A, B, Published), Rank(A), Rank(B)} of
        {[First | _], _, _} -> [First];
        {[], OfA, OfB} when OfA =:= none; OfB =:= none -> [];
        {[], OfA, OfB} when OfA >= OfB -> [{A, B}];
        {[], _, _} -> [{B, A}]
    end.

between(A, B, Verdicts) ->
    [Verdict || Verdict <- Verdicts, Verdict =:= {A, B} orelse Verdict =:= {B, A}].

%% The higher rank is the older cluster. A cluster that does not serve has no rank, because it may
%% be what a recovery has left behind.
rank(Cluster, Members, Reports, Ages) ->
    Answers = [{Report, Serves} || {Node, Its, Serves} <- Members, Its =:= Cluster,
                                   #{Node := Report} <- [Reports]],
    case {lists:keymember(true, 2, Answers), lists:keymember(unsupported, 1, Answers)} of
        {true, true} -> max(maps:get(Cluster, Ages, 0), ?UNKNOWN_AGE_MS);
        {true, false} -> maps:get(Cluster, Ages, 0);
        {false, _} -> none
    end.

%% @doc For a node that starts or stops.
-spec reset() -> ok.
reset() ->
    true = ets:insert(?TABLE, [{members, []}, {verdicts, []}]),
    report([], false).

%% @doc The nodes of other clusters than this node's.
-spec nodes() -> [node()].
nodes() ->
    lookup(nodes, []).

%% @doc Whether this node's cluster has met an older one. A joiner counts the verdicts that it
%% has seen before it joined.
-spec is_younger(Own :: cluster()) -> boolean().
is_younger(Own) ->
    lookup(is_younger, false) orelse lists:keymember(Own, 2, lookup(verdicts, [])).

%% @doc Whether the last survey has found several clusters, also without a verdict.
-spec are_seen() -> boolean().
are_seen() ->
    length(lists:ukeysort(2, lookup(members, []))) > 1.

lookup(Key, Default) ->
    try
        ets:lookup_element(?TABLE, Key, 2)
    catch
        error:badarg -> Default
    end.

report(Nodes, IsYounger) ->
    {Before, WasYounger} = {nodes(), lookup(is_younger, false)},
    true = ets:insert(?TABLE, [{nodes, Nodes}, {is_younger, IsYounger}]),
    _ = {Before, WasYounger} =/= {Nodes, IsYounger} andalso Nodes =/= [] andalso
        ram_log:log(error, explain(Nodes, IsYounger)),
    _ = Before =/= Nodes andalso Before =/= [] andalso alarm({clear_alarm, ram_other_cluster}),
    _ = Before =/= Nodes andalso Nodes =/= [] andalso
        alarm({set_alarm, {ram_other_cluster, Nodes}}),
    ok.

-spec explain([node()], IsYounger :: boolean()) -> unicode:chardata().
explain(Nodes, false) ->
    io_lib:format("~tw serve another ram cluster, with other data. Clusters are never merged. To "
                  "discard their data, call ram:stop_cluster(~tw), and then ram:add_node/1 here "
                  "for each of them", [Nodes, Nodes]);
explain(Nodes, true) ->
    io_lib:format("~tw serve another ram cluster, with other data. That cluster counts as the "
                  "older one, so ram:await/1 fails here. Clusters are never merged. To discard the "
                  "data here, call ram:stop_cluster/1 with this cluster's nodes, and then "
                  "ram:add_node/1 in the other cluster for each of them", [Nodes]).

%% SASL's alarm handler, where it runs.
alarm(Event) ->
    is_pid(whereis(alarm_handler)) andalso gen_event:notify(alarm_handler, Event).
