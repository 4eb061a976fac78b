%% @doc Runs one child in the whole cluster. Add the same child specification to a supervisor on
%% every node:
%%
%% ```
%% ram_singleton:child_spec(billing, #{id => billing, start => {billing, start_link, []}})
%% '''
%%
%% It starts a manager, at once and also without a cluster. The manager that gets the lock starts
%% the child. If its node is cut off, the child is stopped, and killed if it takes too long, before
%% another node can get the lock. If the child crashes, the lock is released, and any node starts it
%% again. The manager exits in neither case, so it uses none of its supervisor's restarts.
-module(ram_singleton).
-behaviour(gen_server).

-export([child_spec/2, start_link/2, whereis/1, whereis_name/1, send/2]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).
-export_type([child/0]).

-compile({no_auto_import, [whereis/1]}).

-type child() :: supervisor:child_spec() | fun((ram:fencing_token()) -> supervisor:child_spec()).
%% A fun is called for each start of the child.

%% The lock's holder is a supervisor for the child alone. So the lock outlasts the child's shutdown,
%% also if the manager is killed.
-record(state, {
    name :: ram:key(),
    child :: child(),
    supervisor :: pid() | undefined,
    %% Waits for the lock, starts the child, and exits.
    starter :: pid() | undefined
}).

-define(TABLE, <<"ram.singletons">>).
-define(RESTART_PAUSE_MS, 500).
-define(RETRY_PAUSE_MS, 250).

%% @doc Returns the child specification of this node's manager.
-spec child_spec(ram:key(), child()) -> supervisor:child_spec().
child_spec(Name, Child) ->
    #{id => {?MODULE, Name}, start => {?MODULE, start_link, [Name, Child]}, shutdown => infinity}.

%% @doc Starts this node's manager.
-spec start_link(ram:key(), child()) -> gen_server:start_ret().
start_link(Name, Child) ->
    _ = ram_key:encode(Name),
    is_function(Child, 1) orelse supervisor:check_childspecs([Child]) =:= ok orelse
        ram_error:badarg("not a child specification", Child),
    gen_server:start_link(?MODULE, #state{name = Name, child = Child}, []).

%% @doc Returns the child, on whichever node it runs, from shortly after its start.
-spec whereis(ram:key()) -> pid() | undefined.
whereis(Name) ->
    ram_claim:lookup(?TABLE, {child, Name}).

%% @doc As {@link whereis/1}. It lets calls and casts address `{via, ram_singleton, Name}'.
-spec whereis_name(ram:key()) -> pid() | undefined.
whereis_name(Name) ->
    whereis(Name).

%% @doc Sends `Message' to the child. If there is none, it exits as {@link ram:send/2} does.
-spec send(ram:key(), term()) -> pid().
send(Name, Message) ->
    case whereis(Name) of
        undefined -> exit({badarg, {Name, Message}});
        Pid -> Pid ! Message, Pid
    end.

%% @private
-spec init(#state{}) -> {ok, #state{}}.
init(#state{name = Name} = State) ->
    process_flag(trap_exit, true),
    ok = ram_sandbox:hide_shared_name(?TABLE, {child, Name}),
    {ok, compete(State)}.

%% @private
-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, ignored, #state{}}.
handle_call(_, _From, State) ->
    {reply, ignored, State}.

%% @private
-spec handle_cast({locked, pid(), pid()}, #state{}) -> {noreply, #state{}}.
handle_cast({locked, Supervisor, Keeper}, State) ->
    _ = monitor(process, Keeper, [{tag, {unlocked, Supervisor}}]),
    {noreply, State}.

%% @private
-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info(compete, #state{supervisor = undefined} = State) ->
    {noreply, compete(State)};
handle_info({'EXIT', Pid, Reason}, #state{supervisor = Supervisor, starter = Starter} = State)
  when Pid =:= Supervisor; Pid =:= Starter, Reason =/= normal ->
    terminate(Reason, State),
    _ = erlang:send_after(?RESTART_PAUSE_MS, self(), compete),
    {noreply, State#state{supervisor = undefined, starter = undefined}};
handle_info({{unlocked, Supervisor}, _, _, _, _}, State) ->
    %% The lock's keeper has done this already, unless it was killed.
    ram_tree:stop(Supervisor, shutdown),
    {noreply, State};
handle_info(_, State) ->
    {noreply, State}.

%% @private
-spec terminate(term(), #state{}) -> ok.
terminate(_, #state{supervisor = undefined}) ->
    ok;
terminate(_, #state{supervisor = Supervisor, starter = Starter}) ->
    exit(Starter, kill),
    Monitor = monitor(process, Supervisor),
    exit(Supervisor, shutdown),
    receive
        {'DOWN', Monitor, _, _, _} -> ok
    end.

compete(#state{name = Name, child = Child} = State) ->
    {ok, Supervisor} = supervisor:start_link(ram_app, singleton),
    Manager = self(),
    Starter = proc_lib:spawn_link(fun() -> start_child(Name, Child, Supervisor, Manager) end),
    State#state{supervisor = Supervisor, starter = Starter}.

start_child(Name, Child, Supervisor, Manager) ->
    {Keeper, Token} = claim({lock, Name}, Supervisor, {shutdown, Name}),
    gen_server:cast(Manager, {locked, Supervisor, Keeper}),
    case supervisor:start_child(Supervisor, specification(Name, Child, Token)) of
        {error, Reason} -> fail_start(Name, Reason);
        {ok, undefined} -> ok;
        Started -> claim({child, Name}, element(2, Started), ignore)
    end.

specification(Name, Child, Token) when is_function(Child) ->
    try Child(Token) catch _:Reason:Stack -> fail_start(Name, {Reason, Stack}) end;
specification(_, Child, _) ->
    Child.

%% Elixir does not log the crash of a plain OTP process.
-spec fail_start(ram:key(), term()) -> no_return().
fail_start(Name, Reason) ->
    Text = "the singleton ~0tp failed to start, and will be tried again: ~0tP",
    ram_log:log(error, io_lib:format(Text, [Name, Reason, 30])),
    exit(shutdown).

claim(Key, Holder, OnLoss) ->
    is_process_alive(Holder) orelse exit(normal),
    Forever = ram_deadline:in(ram_options:timeout(infinity)),
    try ram_claim:acquire(?TABLE, Key, Holder, OnLoss, Forever) of
        {ok, Keeper, Token} -> {Keeper, Token};
        taken -> claim(Key, Holder, OnLoss)
    catch
        error:Reason when Reason =:= noproc; element(1, Reason) =:= timeout;
                          element(1, Reason) =:= not_applied ->
            _ = Reason =:= {not_applied, out_of_memory} andalso
                ram_log:warn_once("a singleton waits, because the data has reached max_memory; "
                                  "delete keys, or raise that limit"),
            timer:sleep(?RETRY_PAUSE_MS),
            claim(Key, Holder, OnLoss);
        error:badarg:Stack ->
            fail_start(element(2, Key), {badarg, Stack})
    end.
