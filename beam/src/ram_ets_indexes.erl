%% @private
%% @doc Knows which tables of `ram_ets' have an index in this VM, and keeps a process running for
%% each: see {@link ram_ets_index}. Those end as a matter of course, so no supervisor counts them.
-module(ram_ets_indexes).
-behaviour(gen_server).

-export([create_table/0, start_link/0, add/2, positions/1, find/1, publish/2]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-include("ram.hrl").

%% The rows are `{{positions, Table}, Positions}', and `{Table, Index}' once that is built.
-define(TABLE, ?MODULE).

-define(RESTART_MS, 100).
%% After a gap in the history, the next build waits about as long as it will take. A flood of writes
%% would otherwise keep one scheduler busy with builds.
-define(ROWS_BUILT_PER_MS, 200).

%% The table of each running process.
-type state() :: #{pid() => binary()}.

-spec create_table() -> ok.
create_table() ->
    ?TABLE = ets:new(?TABLE, [named_table, public, {read_concurrency, true}]),
    ok.

-spec start_link() -> gen_server:start_ret().
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

%% @doc Adds to the indexed positions, until the table is deleted. It does not wait for the build.
-spec add(binary(), [pos_integer()]) -> ok.
add(_, []) ->
    ok;
add(Table, Positions) ->
    case application:get_env(ram, watch_history) of
        {ok, 0} ->
            ram_log:warn_once(index_without_history,
                              "the option index has no effect, because watch_history is 0, so "
                              "matches scan their tables. Remove that setting to use indexes");
        _ ->
            gen_server:call(?MODULE, {add, Table, Positions}, infinity)
    end.

-spec positions(binary()) -> [pos_integer()].
positions(Table) ->
    look_up({positions, Table}, []).

-spec find(binary()) -> ram_ets_index:t() | none.
find(Table) ->
    look_up(Table, none).

%% The table goes with the application.
look_up(Key, Default) ->
    try ets:lookup(?TABLE, Key) of
        [{_, Value}] -> Value;
        [] -> Default
    catch
        error:badarg -> Default
    end.

-spec publish(binary(), ram_ets_index:t()) -> ok.
publish(Table, Index) ->
    true = ets:insert(?TABLE, {Table, Index}),
    ok.

-spec init([]) -> {ok, state()}.
init([]) ->
    process_flag(trap_exit, true),
    {ok, lists:foldl(fun start/2, #{}, lists:append(ets:match(?TABLE, {{positions, '$1'}, '_'})))}.

-spec handle_call({add, binary(), [pos_integer()]}, gen_server:from(), state()) ->
    {reply, ok, state()}.
handle_call({add, Table, Positions}, _From, Running) ->
    Old = positions(Table),
    New = lists:usort(Positions ++ Old),
    true = ets:insert(?TABLE, {{positions, Table}, New}),
    _ = [exit(Pid, kill) || New =/= Old, {Pid, Of} <- maps:to_list(Running), Of =:= Table],
    {reply, ok, case Old of [] -> start(Table, Running); _ -> Running end}.

-spec handle_cast(term(), state()) -> {noreply, state()}.
handle_cast(_, Running) ->
    {noreply, Running}.

-spec handle_info(term(), state()) -> {noreply, state()}.
handle_info({'EXIT', Pid, Reason}, Running) when is_map_key(Pid, Running) ->
    {Table, Others} = maps:take(Pid, Running),
    true = ets:delete(?TABLE, Table),
    _ = case Reason =:= deleted andalso not is_defined(Table) of
            true -> ets:delete(?TABLE, {positions, Table});
            false -> erlang:send_after(pause(Reason), self(), {start, Table})
        end,
    {noreply, Others};
handle_info({start, Table}, Running) ->
    {noreply, start(Table, Running)};
handle_info(_, Running) ->
    {noreply, Running}.

start(Table, Running) ->
    Running#{spawn_link(ram_ets_index, run, [Table, positions(Table)]) => Table}.

%% The table may have been created again, by a caller whose `add' came before the exit.
is_defined(Table) ->
    try ram_catalog:find(Table, now) =/= undefined catch error:_ -> true end.

pause({gap, Rows}) -> ?RESTART_MS + Rows div ?ROWS_BUILT_PER_MS;
pause(_) -> ?RESTART_MS.
