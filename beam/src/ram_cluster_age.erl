%% @private
%% @doc The age of this node's cluster, as the time of its bootstrap on this VM's monotonic clock.
%%
%% VMs tell each other durations, so their wall clocks do not matter. A new member takes over the
%% highest age that another member knows. The age belongs to the running node and not to a cluster
%% id, so it outlasts a recovery.
%%
%% Cluster time cannot take its place: without TTLs, a node learns it only from writes. It is a
%% lower bound, which also survives a restart of all nodes.
-module(ram_cluster_age).

-export([create_table/0, reset/0, note_serving/0, learn/2, age/0]).

%% Has `{born, Time}', and `{births, #{Cluster => Time}}' from the last survey.
-define(TABLE, ?MODULE).

-spec create_table() -> ok.
create_table() ->
    ?TABLE = ets:new(?TABLE, [named_table, public]),
    ok.

%% @doc For a node that starts. It may join or bootstrap any cluster.
-spec reset() -> ok.
reset() ->
    true = ets:delete_all_objects(?TABLE),
    ok.

-spec note_serving() -> ok.
note_serving() ->
    _ = ets:insert_new(?TABLE, {born, ram_deadline:in(0)}),
    ok.

%% @doc Takes the ages that a survey has found. `Own' is empty while this node is in no cluster. The
%% ages are kept until the next survey, because the member that this node joins may be gone by then.
-spec learn(Own :: binary(), #{Cluster :: binary() => Milliseconds :: non_neg_integer()}) -> ok.
learn(Own, Ages) ->
    Now = ram_deadline:in(0),
    Births = maps:map(fun(_, Age) -> Now - Age end, Ages),
    Earlier = [Before || {_, Before} <- ets:lookup(?TABLE, births)],
    %% The only cluster of the last survey may have got a new id by a recovery since.
    Renamed = [Born || Own =/= <<>>, Before <- Earlier, [{Old, Born}] <- [maps:to_list(Before)],
                       not is_map_key(Old, Births)],
    Told = [Born || #{Own := Born} <- [Births | Earlier]] ++ Renamed,
    true = ets:insert(?TABLE, [{births, Births} | [{born, earliest(Told)} || Told =/= []]]),
    ok.

%% @doc In milliseconds.
-spec age() -> non_neg_integer().
age() ->
    Now = ram_deadline:in(0),
    Now - earliest([Now - ram_nif:cluster_time()]).

earliest(Times) ->
    lists:min([Born || {_, Born} <- ets:lookup(?TABLE, born)] ++ Times).
