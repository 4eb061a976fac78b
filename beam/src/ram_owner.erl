%% @private
%% @doc Hands out this VM's owner, to which all its names and locks belong.
%%
%% An owner is a number for the node, and a process that exits when the owner has lost its keys.
%% The next call then makes a new one.
-module(ram_owner).
-behaviour(gen_server).

-export([start_link/0, current/0, give_up/0]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).
%% Where an owner wakes up.
-export([await_loss/0]).

-type owner() :: {pos_integer(), pid()}.

-define(TELL_TIMEOUT_MS, 500).

-spec start_link() -> gen_server:start_ret().
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

-spec current() -> owner().
current() ->
    try gen_server:call(?MODULE, current, infinity) of
        none -> ram_node:no_cluster();
        Owner -> Owner
    catch
        exit:_ -> ram_node:no_cluster()
    end.

%% @doc Tells all holders that they have lost their names and locks. Call it before the node leaves.
-spec give_up() -> ok.
give_up() ->
    try
        gen_server:call(?MODULE, give_up, infinity)
    catch
        exit:_ -> ok  % then its exit has told them
    end.

-spec init([]) -> {ok, none}.
init([]) ->
    process_flag(trap_exit, true),
    %% If this server was killed, its owner's keys are still there.
    ok = ram_nif:drop_owner(),
    {ok, none}.

-spec handle_call(current | give_up, gen_server:from(), State) -> {reply, State | ok, State}
    when State :: owner() | none.
handle_call(give_up, _From, Owner) ->
    {reply, tell_holders(Owner), none};
handle_call(current, _From, Owner) ->
    Current =
        case Owner =/= none andalso is_process_alive(element(2, Owner)) of
            true -> Owner;
            false -> new_owner()
        end,
    {reply, Current, Current}.

-spec handle_cast(term(), State) -> {noreply, State}.
handle_cast(_, Owner) ->
    {noreply, Owner}.

-spec handle_info(term(), State) -> {noreply, State}.
handle_info(_, Owner) ->
    {noreply, Owner}.

-spec terminate(term(), owner() | none) -> ok.
terminate(_Reason, Owner) ->
    tell_holders(Owner).

%% The keepers of ram_claim monitor the owner, and exit when they have told their holder. Then the
%% node's owner ends here, because a node that stops with one warns of that loss.
tell_holders(none) ->
    ok;
tell_holders({_, Pid}) ->
    Keepers = case process_info(Pid, monitored_by) of {_, Found} -> Found; undefined -> [] end,
    Pid ! owner_lost,
    Deadline = ram_deadline:in(?TELL_TIMEOUT_MS),
    _ = [await_exit(Keeper, Deadline) || Keeper <- Keepers, is_pid(Keeper)],
    ram_nif:drop_owner().

await_exit(Pid, Deadline) ->
    Monitor = monitor(process, Pid),
    receive
        {'DOWN', Monitor, _, _, _} -> true
    after ram_deadline:left(Deadline) -> demonitor(Monitor, [flush])
    end.

-spec await_loss() -> ok.
await_loss() ->
    receive owner_lost -> ok end.

%% Without a stack, a purge of this module does not kill the owner.
new_owner() ->
    Pid = spawn_link(erlang, hibernate, [?MODULE, await_loss, []]),
    case ram_nif:new_owner(Pid) of
        {ok, Number} ->
            {Number, Pid};
        _ ->
            Pid ! owner_lost,
            none
    end.
