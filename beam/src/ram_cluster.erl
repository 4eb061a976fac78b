%% @private
%% @doc Starts and stops this VM's node, and keeps its join list current.
%%
%% The node does not depend on this process: after a crash, the next one carries on with it.
%% Surveys of the other nodes run in a process of their own, so a silent node blocks nothing here.
-module(ram_cluster).
-behaviour(gen_server).

-export([create_table/0, start_link/0]).
-export([await/1, enter/0, direct/2, leave/0, is_out/0, failure/0]).
-export([await_quietly/1, await_ready/1, is_overdue/0, when_full/0]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-record(state, {
    %% What the running node's options were derived from.
    identity :: term(),
    %% The join list that the node was given last.
    list = [] :: [binary()],
    %% Founders that the surveys agree on, and from when they may bootstrap.
    founders = none :: none | {[binary()], ram_deadline:t()},
    %% Until then the list is an operator's, and surveys do not change it.
    directed_until :: ram_deadline:t(),
    survey = none :: none | reference(),
    next_survey :: ram_deadline:t(),
    waiters = [] :: [{gen_server:from(), ram_deadline:t()}],
    timer = none :: none | reference()
}).

%% Has `{out}' or `{out, Failure}' while the node is to stay out, `{when_full, Policy}', and
%% `{overdue}' from a wait in vain until the node serves.
-define(TABLE, ?MODULE).

-define(WAITERS_TICK_MS, 10).
-define(TICK_MS, 250).
-define(MEMBER_SURVEY_MS, 5000).
-define(OTHER_CLUSTER_SURVEY_MS, 1000).

-spec create_table() -> ok.
create_table() ->
    ?TABLE = ets:new(?TABLE, [named_table, public, {read_concurrency, true}]),
    ok.

-spec start_link() -> gen_server:start_ret().
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

%% @doc Waits until the node serves. `out': it will not, unless an operator takes it in.
-spec await(ram_deadline:t()) -> ok | timeout | out.
await(Deadline) ->
    case await_quietly(Deadline) of
        timeout -> note_overdue();
        Result -> Result
    end.

%% @doc Like {@link await/1}, but a timeout does not count for {@link is_overdue/0}.
-spec await_quietly(ram_deadline:t()) -> ok | timeout | out.
await_quietly(Deadline) ->
    case ram_node:status() of
        #{state := ok} ->
            ok;
        _ ->
            try
                gen_server:call(?MODULE, {await, Deadline}, ram_deadline:left(Deadline))
            catch
                exit:{timeout, _} -> timeout;
                exit:_ -> out
            end
    end.

note_overdue() ->
    try ets:insert(?TABLE, {overdue}) of
        true -> timeout
    catch
        error:badarg -> out
    end.

%% @doc Like {@link await/1}, but also waits for a new node's disk, and while an older cluster is
%% connected. Reads and writes wait for neither.
-spec await_ready(ram_deadline:t()) -> ok | timeout | other_cluster | out.
await_ready(Deadline) ->
    Result = await(Deadline),
    case {Result, ram_node:status()} of
        {ok, #{state := ok, waits_for_disk := WaitsForDisk, cluster := Cluster}} ->
            case {ram_other_clusters:is_younger(Cluster), WaitsForDisk} of
                {true, _} -> retry_await_ready(other_cluster, Deadline);
                {false, true} -> retry_await_ready(timeout, Deadline);
                {false, false} -> ok
            end;
        {ok, _} ->
            retry_await_ready(timeout, Deadline);
        {Failure, _} ->
            Failure
    end.

retry_await_ready(Failure, Deadline) ->
    case ram_deadline:left(Deadline) of
        0 -> Failure;
        Left -> timer:sleep(min(Left, ?WAITERS_TICK_MS)), await_ready(Deadline)
    end.

%% @doc Whether a call has waited in vain for the node to serve, and it still does not.
-spec is_overdue() -> boolean().
is_overdue() ->
    try ets:member(?TABLE, overdue) andalso ram_node:status() of
        false -> false;
        #{state := ok} -> false;
        _ -> true
    catch
        error:badarg -> false
    end.

%% @doc Starts the node unless it runs, also if it was told to stay out.
-spec enter() -> ok | {error, {cannot_start, binary()}}.
enter() ->
    gen_server:call(?MODULE, enter, infinity).

%% @doc Sets the join list, and keeps surveys from changing it for some time.
-spec direct([binary()], Milliseconds :: non_neg_integer()) -> ok.
direct(List, Milliseconds) ->
    gen_server:call(?MODULE, {direct, List, Milliseconds}, infinity).

%% @doc Leaves the cluster, discards this node's data, and stays out.
-spec leave() -> ok.
leave() ->
    try
        gen_server:call(?MODULE, leave, infinity)
    catch
        exit:{noproc, _} -> ok
    end.

-spec is_out() -> boolean().
is_out() ->
    ets:whereis(?TABLE) =:= undefined orelse ets:member(?TABLE, out).

%% @doc The error that keeps the node out.
-spec failure() -> binary() | none.
failure() ->
    try
        ets:lookup_element(?TABLE, out, 2)
    catch
        error:badarg -> none
    end.

%% @doc The eviction policy that the node was started with.
-spec when_full() -> atom().
when_full() ->
    try
        ets:lookup_element(?TABLE, when_full, 2)
    catch
        error:badarg -> refuse
    end.

%% Callbacks

-spec init([]) -> {ok, #state{}} | {stop, {cannot_start, binary()}}.
init([]) ->
    process_flag(trap_exit, true),
    ok = net_kernel:monitor_nodes(true, [{node_type, all}]),
    _ = ram_node:status() =:= stopped andalso ram_bootstrap_delay:set(not_begun),
    Now = ram_deadline:in(0),
    State = #state{identity = ram_config:identity(), directed_until = Now, next_survey = Now},
    case ram_config:check() of
        ok ->
            case is_out() orelse not has_peers() orelse start_node(State) of
                true -> {ok, tick(State)};
                {ok, Started} -> {ok, tick(Started)};
                {error, Reason} -> {stop, Reason}
            end;
        {error, Text} ->
            {stop, {cannot_start, Text}}
    end.

-spec handle_call(term(), gen_server:from(), #state{}) ->
    {reply, term(), #state{}} | {noreply, #state{}}.
handle_call({await, Deadline}, From, #state{waiters = []} = State) ->
    {noreply, tick(bootstrap_if_alone(State#state{waiters = [{From, Deadline}]}))};
handle_call({await, Deadline}, From, #state{waiters = Waiters} = State) ->
    {noreply, State#state{waiters = [{From, Deadline} | Waiters]}};
handle_call(enter, _From, State) ->
    case start_node(State) of
        {ok, Started} ->
            true = ets:delete(?TABLE, out),
            {reply, ok, tick(Started#state{next_survey = ram_deadline:in(0)})};
        {error, _} = Error ->
            {reply, Error, State}
    end;
handle_call({direct, List, Milliseconds}, _From, State) ->
    {reply, ok, set_list(List, State#state{directed_until = ram_deadline:in(Milliseconds)})};
handle_call(leave, _From, State) ->
    true = ets:insert(?TABLE, {out}),
    ok = ram_owner:give_up(),
    _ = ram_nif:leave(),
    ok = ram_other_clusters:reset(),
    {reply, ok, tick(State#state{directed_until = ram_deadline:in(0)})}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, State) ->
    {noreply, State}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({timeout, Timer, tick}, #state{timer = Timer} = State) ->
    {noreply, tick(State)};
handle_info({Event, _Node, _}, State) when Event =:= nodeup; Event =:= nodedown ->
    {noreply, tick(State#state{next_survey = ram_deadline:in(0)})};
handle_info({'DOWN', Monitor, _, _, Result}, #state{survey = Monitor} = State) ->
    case Result of
        {survey, Survey, Reports} ->
            _ = [ram_other_clusters:update(Own, Survey, Reports)
                 || #{cluster := Own} <- [ram_node:status()]],
            {noreply, hurry_survey(on_survey(Survey, State#state{survey = none}))};
        _ ->
            {noreply, State#state{survey = none}}
    end;
handle_info(_, State) ->
    {noreply, State}.

%% A crash of this process must not cost the node its data.
-spec terminate(term(), #state{}) -> ok.
terminate(shutdown, _) ->
    _ = ram_nif:stop(),
    ram_other_clusters:reset();
terminate(_, _) ->
    ok.

%% The node's life

has_peers() ->
    is_alive() orelse ram_config:join() =/= [].

start_node(State) ->
    case ram_node:status() =:= stopped andalso ram_config:node_options() of
        false ->
            {ok, State};
        {ok, Options} ->
            true = ets:insert(?TABLE, {when_full, maps:get(when_full, Options, refuse)}),
            ok = ram_cluster_age:reset(),
            ok = ram_other_clusters:reset(),
            started(ram_nif:start(Options), State);
        {error, Text} ->
            {error, {cannot_start, Text}}
    end.

started(ok, State) ->
    Join = ram_config:join(),
    case check_nif_version() of
        ok ->
            _ = begin_delay(),
            {ok, State#state{identity = ram_config:identity(), list = Join, founders = none}};
        Failure ->
            _ = ram_nif:stop(),
            started(Failure, State)
    end;
started({error, _, Text}, _) ->
    {error, {cannot_start, ram_wording:translate(Text)}}.

%% A prebuilt NIF of another version would ignore the settings that it does not know, even
%% `data_dir'.
check_nif_version() ->
    {ok, Version} = application:get_key(ram, vsn),
    Ours = list_to_binary(Version),
    case ram_node:status() of
        #{version := Its} when Its =/= Ours ->
            {error, invalid, <<"ram_nif.so has version ", Its/binary, ", not ", Ours/binary,
                               "; update or unset RAM_NIF, and build again">>};
        _ ->
            ok
    end.

start_or_stay_out(State) ->
    case start_node(State) of
        {ok, Started} ->
            Started;
        {error, {cannot_start, Text}} ->
            ram_log:log(error, ["cannot start: ", Text, "; then call ram:restart_server()"]),
            true = ets:insert(?TABLE, {out, Text}),
            State
    end.

%% Without distribution no other node can come, so the first call bootstraps a cluster of one.
%% Not earlier, because a program may start distribution after its applications.
bootstrap_if_alone(State) ->
    case is_out() orelse has_peers() orelse ram_config:expect() of
        Expect when Expect =:= undefined; Expect =:= 1 ->
            Started = start_or_stay_out(State),
            case ram_node:status() of
                #{address := Address} -> set_list([Address], Started);
                _ -> Started
            end;
        _ ->
            State
    end.

%% Distribution may start, and the cookie may change, after the application has started.
follow_identity(stopped, State) ->
    case not is_out() andalso has_peers() of
        true -> start_or_stay_out(State);
        false -> State
    end;
follow_identity(#{cluster := <<>>}, #state{identity = Identity} = State) ->
    case ram_config:identity() of
        Identity ->
            State;
        _ ->
            _ = ram_nif:stop(),
            follow_identity(stopped, State)
    end;
follow_identity(_, State) ->
    State.

%% Ticks

tick(State) ->
    Status = stay_out_if_failed(ram_node:status()),
    ok = note_serving(Status),
    rearm(start_survey(Status, answer_waiters(Status, follow_identity(Status, State)))).

note_serving(#{state := ok}) ->
    ok = ram_bootstrap_delay:set(over),
    ram_cluster_age:note_serving();
note_serving(_) ->
    ok.

%% The node has stopped by itself, and has logged the error in its data directory.
stay_out_if_failed({error, unavailable, Refusal}) ->
    true = ets:insert(?TABLE, {out, ram_wording:translate(Refusal)}),
    ok = ram_owner:give_up(),
    _ = [ets:insert(?TABLE, {out, ram_wording:translate(Cause)})
         || {error, _, Cause} <- [ram_nif:stop()]],
    ram_log:log(error, "the node has failed; remove the cause, then call ram:restart_server()"),
    stopped;
stay_out_if_failed(Status) ->
    Status.

answer_waiters(Status, #state{waiters = Waiters} = State) ->
    case {is_out(), Status} of
        {true, _} -> reply_to_all(out, State);
        {_, #{state := ok}} -> ets:delete(?TABLE, overdue), reply_to_all(ok, State);
        _ -> State#state{waiters = [Waiter || {_, Deadline} = Waiter <- Waiters,
                                              not ram_deadline:passed(Deadline)]}
    end.

reply_to_all(Reply, #state{waiters = Waiters} = State) ->
    lists:foreach(fun({From, _}) -> gen_server:reply(From, Reply) end, Waiters),
    State#state{waiters = []}.

rearm(#state{timer = Timer, waiters = Waiters} = State) ->
    _ = Timer =/= none andalso erlang:cancel_timer(Timer),
    Pause = case Waiters of [] -> ?TICK_MS; _ -> ?WAITERS_TICK_MS end,
    State#state{timer = erlang:start_timer(Pause, self(), tick)}.

%% Surveys

start_survey(#{state := NodeState}, #state{survey = none, next_survey = Next} = State) ->
    case is_alive() andalso ram_deadline:passed(Next) of
        true ->
            {_, Monitor} = spawn_monitor(fun survey/0),
            Pause = case NodeState of ok -> ?MEMBER_SURVEY_MS; _ -> ?TICK_MS end,
            State#state{survey = Monitor, next_survey = ram_deadline:in(Pause)};
        false ->
            %% Without distribution, no survey would end a verdict.
            _ = not is_alive() andalso ram_other_clusters:are_seen() andalso
                ram_other_clusters:reset(),
            State
    end;
start_survey(_, State) ->
    State.

-spec survey() -> no_return().
survey() ->
    Survey = ram_discovery:survey_connected(),
    exit({survey, Survey, ram_other_clusters:ask_members(Survey)}).

%% Readiness depends on what becomes of the other cluster.
hurry_survey(#state{next_survey = Next} = State) ->
    case ram_other_clusters:are_seen() of
        true -> State#state{next_survey = min(Next, ram_deadline:in(?OTHER_CLUSTER_SURVEY_MS))};
        false -> State
    end.

on_survey(Survey, #state{directed_until = DirectedUntil} = State) ->
    case ram_deadline:passed(DirectedUntil) andalso maps:get(node(), Survey, absent) of
        {fresh, _, Expect} ->
            follow(ram_discovery:choose(Survey, Expect), State);
        {member, _, Cluster, _} ->
            %% For the day when it is evicted and has to join again, or to find its cluster
            %% after a restart from its data directory.
            Fellows = maps:filter(fun(_, {member, _, Its, _}) ->
                                          Its =:= Cluster orelse lists:member(<<>>, [Its, Cluster]);
                                     (_, _) ->
                                          false
                                  end, maps:remove(node(), Survey)),
            set_list(ram_discovery:member_addresses(Fellows), State#state{founders = none});
        _ ->
            State
    end.

%% Founders wait, because discovery may not yet have connected them to an existing cluster.
follow({join, List}, State) ->
    set_list(List, State#state{founders = none});
follow({bootstrap, List}, #state{founders = {List, From}} = State) ->
    case ram_deadline:passed(From) of
        true -> set_list(List, State);
        false -> State
    end;
follow({bootstrap, List}, State) ->
    follow({bootstrap, List}, State#state{founders = {List, begin_delay()}});
follow(wait, State) ->
    set_list(ram_config:join(), State#state{founders = none}).

begin_delay() ->
    End = ram_deadline:in(ram_config:bootstrap_delay()),
    ok = ram_bootstrap_delay:set(End),
    End.

set_list(List, #state{list = List} = State) ->
    State;
set_list(List, State) ->
    case ram_nif:set_join(List) of
        ok -> State#state{list = List};
        _ -> State  % the next survey tries again
    end.
