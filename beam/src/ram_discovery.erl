%% @private
%% @doc Asks the connected Erlang nodes about ram, and chooses a join list from their answers.
%%
%% The list is only a proposal. Bootstrapping and joining are the node's own protocols, which
%% create a cluster only if all nodes of a list have that same list and none is in a cluster.
-module(ram_discovery).

-export([describe/0, survey/1, survey_connected/0, choose/2, member_addresses/1]).
-export_type([description/0, survey/0]).

%% `absent': ram does not run there, or was told to stay out. `silent': no answer yet.
%% A member's cluster is empty while it has data on disk, but has not resumed or joined.
-type description() ::
    {fresh, Address :: binary(), Expect :: pos_integer() | undefined}
    | {member, Address :: binary(), Cluster :: binary(), Serves :: boolean()}
    | absent
    | silent.
-type survey() :: #{node() => description()}.

-define(SURVEY_TIMEOUT_MS, 2000).
-define(JOIN_LIST_MAX, 64).

%% @doc Other nodes call this, also those of other versions: add to it, but change nothing.
-spec describe() -> description().
describe() ->
    case is_pid(whereis(ram_sup)) andalso ram_node:status() of
        #{disk_start := loading} ->
            silent;
        #{cluster := <<>>, address := Address, disk_start := Found}
          when Found =:= none; Found =:= empty ->
            {fresh, Address, ram_config:expect()};
        #{cluster := Cluster, address := Address, state := State} ->
            {member, Address, Cluster, State =:= ok};
        {error, _, _} ->
            silent;
        _ ->
            absent
    end.

-spec survey([node()]) -> survey().
survey(Nodes) ->
    Answers = erpc:multicall(Nodes, ?MODULE, describe, [], ?SURVEY_TIMEOUT_MS),
    maps:from_list(lists:zip(Nodes, lists:map(fun description/1, Answers))).

%% @doc Includes this node. A hidden node counts only if it is a member: the other founders may not
%% see it, and a console that does not answer must not prevent a bootstrap.
-spec survey_connected() -> survey().
survey_connected() ->
    Visible = [node() | nodes()],
    maps:filter(fun(_, {member, _, _, _}) -> true; (Node, _) -> lists:member(Node, Visible) end,
                survey(Visible ++ nodes(hidden))).

description({ok, Description}) -> Description;
description({error, {exception, undef, _}}) -> absent;
description(_) -> silent.

%% @doc Joins the nodes that have a cluster. If none has, the `Expect' fresh nodes with the lowest
%% names bootstrap one, but not while a silent node might have a cluster.
-spec choose(survey(), pos_integer() | undefined) -> {join | bootstrap, [binary()]} | wait.
choose(Survey, Expect) ->
    Fresh = [Address || {_, {fresh, Address, Its}} <- lists:sort(maps:to_list(Survey)),
                        Its =:= Expect],
    AllAnswered = not lists:member(silent, maps:values(Survey)),
    case member_addresses(maps:remove(node(), Survey)) of
        [] when is_integer(Expect), length(Fresh) >= Expect, AllAnswered ->
            {bootstrap, lists:sublist(Fresh, Expect)};
        [] ->
            wait;
        Members ->
            {join, Members}
    end.

-spec member_addresses(survey()) -> [binary()].
member_addresses(Survey) ->
    lists:sublist(lists:usort([Address || {member, Address, _, _} <- maps:values(Survey)]),
                  ?JOIN_LIST_MAX).
