%% @private
%% @doc The application and its supervisors.
-module(ram_app).
-behaviour(application).
-behaviour(supervisor).

-export([start/2, stop/1, init/1, spawn_worker/1]).

%% A node may take its `leave_timeout', of at most ten minutes, to leave the cluster. The last
%% node may take ten more minutes while a joiner copies its data.
-define(LEAVE_MS_MAX, (2 * 600000 + 10000)).

-spec start(application:start_type(), term()) -> {ok, pid()} | {error, term()}.
start(_Type, _Arguments) ->
    case supervisor:start_link({local, ram_sup}, ?MODULE, []) of
        {ok, Pid} -> {ok, Pid};
        {error, {shutdown, {failed_to_start_child, _, Reason}}} -> {error, Reason};
        Other -> {error, Other}
    end.

-spec stop(term()) -> ok.
stop(_State) ->
    ok.

%% The supervisor owns the tables, so they survive the crash of a child, as the node does.
-spec init([] | singleton) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init([]) ->
    ok = ram_claim:create_table(),
    ok = ram_cluster:create_table(),
    ok = ram_cluster_age:create_table(),
    ok = ram_ets_indexes:create_table(),
    ok = ram_other_clusters:create_table(),
    ok = ram_sandbox:create_table(),
    ok = ram_update:create_table(),
    ok = ram_watch:create_table(),
    Children = [child(ram_log, 1000), child(ram_cluster, ?LEAVE_MS_MAX), child(ram_owner, 1000),
                child(ram_turns, 1000), child(ram_ets_indexes, 1000), child(ram_telemetry, 1000)],
    {ok, {#{strategy => one_for_one, intensity => 5, period => 10}, Children}};
%% For the child of a `ram_singleton', whose manager does the restarts.
init(singleton) ->
    {ok, {#{intensity => 0}, []}}.

child(Module, Shutdown) ->
    #{id => Module, start => {Module, start_link, []}, shutdown => Shutdown}.

%% @doc Spawns a process that belongs to this application. Otherwise it would be killed when the
%% caller's application stops.
-spec spawn_worker(fun(() -> term())) -> pid().
spawn_worker(Fun) ->
    Supervisor = whereis(ram_sup),
    case is_pid(Supervisor) andalso process_info(Supervisor, group_leader) of
        {group_leader, Leader} -> spawn(fun() -> group_leader(Leader, self()), Fun() end);
        _ -> ram_node:no_cluster()
    end.
