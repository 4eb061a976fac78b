%% @private
%% @doc A claim is an ephemeral key that belongs to a local process, its holder: a registered name
%% or a lock. The key's value is `{Holder, Keeper}'.
%%
%% The keeper is a process that writes the key, watches the holder, and erases the key again. As it
%% does all three, an erase cannot overtake the write, whenever the holder or the caller dies.
%%
%% A stored pid stops being this VM's when distribution starts or stops. So each keeper also lists
%% its value in a local table, which is asked first.
-module(ram_claim).

-export([create_table/0, acquire/5, release/1, holder/1, revoke/3]).
%% Where a keeper wakes up.
-export([hold/2]).

-include("ram.hrl").

-record(claim, {
    table :: binary(),
    name :: term(),
    key :: binary(),
    holder :: pid(),
    %% Whether to wait until the key is free.
    waits :: boolean(),
    deadline :: ram_deadline:t(),
    %% Set by the keeper: its monitor of the holder, and the key's value.
    monitor :: reference() | undefined,
    value = <<>> :: binary()
}).

-define(LOCAL_CLAIMS, ram_claims).

%% Of an ephemeral key and its table's name together.
-define(KEY_BYTES_MAX, 65533).
-define(ERASE_TIMEOUT_MS, 5000).
-define(ERASE_PAUSE_MS, 100).

-spec create_table() -> ok.
create_table() ->
    ?LOCAL_CLAIMS = ets:new(?LOCAL_CLAIMS, [named_table, public, {read_concurrency, true}]),
    ok.

%% @doc Returns the keeper and the fencing token. With `wait', `taken' means taken until the
%% deadline.
-spec acquire(binary(), term(), pid(), wait | no_wait, ram_deadline:t()) ->
    {ok, pid(), ram_nif:revision()} | taken.
acquire(Table, Name, Holder, Wait, Deadline) ->
    is_alive() orelse ram_config:join() =:= [] orelse
        ram_error:badarg("names and locks need Erlang distribution, to tell the pids of VMs apart"),
    Key = ram_key:encode(Name),
    byte_size(Table) + byte_size(Key) =< ?KEY_BYTES_MAX orelse
        ram_error:badarg("the name is too long", Name),
    Claim = #claim{table = Table, name = Name, key = Key, holder = Holder, waits = Wait =:= wait,
                   deadline = Deadline},
    Caller = self(),
    Ref = make_ref(),
    Keeper = ram_app:spawn_worker(fun() -> keep(Claim, Caller, Ref) end),
    Monitor = monitor(process, Keeper),
    receive
        {Ref, Reply} ->
            demonitor(Monitor, [flush]),
            case Reply of
                {failed, Reason, Stack} -> erlang:raise(error, Reason, Stack);
                _ -> Reply
            end;
        {'DOWN', Monitor, _, _, _} ->
            ram_node:no_cluster()
    end.

%% @doc After this the holder gets no exit signal. The key is erased in the background.
-spec release(Keeper :: pid()) -> ok.
release(Keeper) ->
    Ref = monitor(process, Keeper, [{alias, reply_demonitor}]),
    Keeper ! {release, Ref},
    receive
        {Ref, released} -> ok;
        {'DOWN', Ref, _, _, _} -> ok
    end.

%% @doc The holder of a stored claim. A dead local holder counts as none, because a supervisor
%% restarts a process sooner than the erase commits.
-spec holder(ram_node:stored()) -> pid() | undefined.
holder(Stored) ->
    case decode(Stored) of
        {Holder, _} when node(Holder) =/= node() -> Holder;
        {Holder, _} -> case is_process_alive(Holder) of true -> Holder; false -> undefined end;
        none -> undefined
    end.

%% @doc Erases a claim if this node made it, and otherwise returns the node that did. An erase from
%% another node would cost that node's owner all its keys.
-spec revoke(binary(), term(), ram_deadline:t()) -> ok | {elsewhere, node()}.
revoke(Table, Name, Deadline) ->
    IsLocal = fun({_, Keeper}) -> node(Keeper) =:= node() end,
    case erase_if(IsLocal, Table, ram_key:encode(Name), Deadline) of
        {erased, {_, Keeper}} -> release(Keeper);
        {kept, {_, Keeper}} -> {elsewhere, node(Keeper)};
        none -> ok
    end.

decode(none) ->
    none;
decode(Bytes) ->
    case local_claims(fun(Table) -> ets:lookup(Table, Bytes) end) of
        [{_, Local}] ->
            Local;
        [] ->
            case ram_value:decode(Bytes) of
                {Holder, Keeper} = Claim when is_pid(Holder), is_pid(Keeper) -> Claim;
                _ -> none
            end
    end.

%% The table goes with the application, and keepers outlive that by a moment.
local_claims(Fun) ->
    try
        Fun(?LOCAL_CLAIMS)
    catch
        error:badarg -> []
    end.

erase_if(Matches, Table, Key, Deadline) ->
    {Stored, Conditions} = ram_node:read_for_update(Table, Key, Deadline),
    Claim = decode(Stored),
    Operations = Conditions ++ [{erase, Table, Key}],
    case Claim =/= none andalso Matches(Claim) andalso ram_node:commit(Operations, Deadline) of
        false when Claim =:= none -> none;
        false -> {kept, Claim};
        conflict -> erase_if(Matches, Table, Key, Deadline);
        {ok, _, _} -> {erased, Claim}
    end.

%% The keeper

keep(#claim{holder = Holder} = Request, Caller, Ref) ->
    Pids = {Holder, self()},
    Value = ram_value:encode(Pids),
    Claim = Request#claim{monitor = monitor(process, Holder), value = Value},
    _ = local_claims(fun(Table) -> ets:insert(Table, {Value, Pids}) end),
    try take(Claim) of
        {ok, Token, Owner} ->
            OwnerMonitor = monitor(process, Owner),
            Caller ! {Ref, {ok, self(), Token}},
            %% Without a stack, a purge of this module does not kill the keeper.
            erlang:hibernate(?MODULE, hold, [Claim, OwnerMonitor]);
        taken ->
            Caller ! {Ref, taken},
            forget(Claim)
    catch
        error:Reason:Stack ->
            Caller ! {Ref, {failed, Reason, Stack}},
            _ = Reason =:= {timeout, {ram, node()}} andalso clean_up(Claim, in_doubt),
            forget(Claim)
    end.

forget(#claim{value = Value}) ->
    _ = local_claims(fun(Table) -> ets:delete(Table, Value) end),
    ok.

take(#claim{waits = Waits, deadline = Deadline} = Claim) ->
    case {try_take(Claim), ram_deadline:passed(Deadline)} of
        {taken, false} when Waits -> take_when_free(Claim);
        {Result, _} -> Result
    end.

try_take(#claim{table = Table, key = Key, deadline = Deadline} = Claim) ->
    {Stored, Conditions} = ram_node:read_for_update(Table, Key, Deadline),
    case holder(Stored) =:= undefined andalso write(Claim, Conditions) of
        false ->
            taken;
        conflict ->
            ram_deadline:passed(Deadline) andalso ram_reservation:give_up(),
            try_take(Claim);
        Taken ->
            Taken
    end.

write(#claim{table = Table, key = Key, value = Value, deadline = Deadline}, Conditions) ->
    {Number, Owner} = ram_owner:current(),
    Operations = Conditions ++ [{put, Table, Key, Value}, {own, Table, Key, Number}],
    try ram_node:commit(Operations, Deadline) of
        {ok, _, Token} -> {ok, Token, Owner};
        conflict -> conflict
    catch
        error:badarg:Stack ->
            %% The node refuses an owner that has just lost its keys. Then try with the next one.
            Monitor = monitor(process, Owner),
            receive
                {'DOWN', Monitor, _, _, _} -> conflict
            after ?ERASE_PAUSE_MS -> erlang:raise(error, badarg, Stack)
            end
    end.

%% The watch starts before the next try, so no erase is missed.
take_when_free(#claim{table = Table, key = Key, deadline = Deadline} = Claim) ->
    Options = #options{table = Table, raw = true, timeout = ram_deadline:left(Deadline)},
    {ok, Watch} = ram_watch:start(Key, Options),
    Result = take_when_free(Claim, Watch),
    ram_watch:stop(Watch),
    case Result of
        watch_ended -> take_when_free(Claim);
        _ -> Result
    end.

take_when_free(Claim, Watch) ->
    case try_take(Claim) of
        taken -> await_erase(Claim, Watch);
        Taken -> Taken
    end.

await_erase(#claim{monitor = Monitor, deadline = Deadline} = Claim, Watch) ->
    receive
        {ram, Watch, {put, _, _}} -> await_erase(Claim, Watch);
        {ram, Watch, {edited, _}} -> await_erase(Claim, Watch);
        {ram, Watch, {delete, _, _}} -> take_when_free(Claim, Watch);
        {ram, Watch, {ended, _}} -> watch_ended;
        {'DOWN', Monitor, _, _, _} -> taken
    after ram_deadline:left(Deadline) -> taken
    end.

-spec hold(#claim{}, reference()) -> ok.
hold(Claim, OwnerMonitor) ->
    _ = await_end(Claim, OwnerMonitor),
    forget(Claim).

await_end(#claim{name = Name, holder = Holder, monitor = HolderMonitor} = Claim, OwnerMonitor) ->
    receive
        {'DOWN', OwnerMonitor, _, _, _} ->
            exit(Holder, {ram, {name_lost, Name}});
        {'DOWN', HolderMonitor, _, _, _} ->
            clean_up(Claim, written);
        {release, Ref} ->
            Ref ! {Ref, released},
            clean_up(Claim, written)
    end.

%% Retries until the key is gone. It goes by itself when this node is out of the cluster.
clean_up(#claim{table = Table, key = Key} = Claim, Certainty) ->
    Deadline = ram_deadline:in(?ERASE_TIMEOUT_MS),
    try
        %% A node's writes apply in order. After this one, which erases no claim, a write that is
        %% in doubt has been applied or never will be.
        _ = Certainty =:= in_doubt andalso ram_node:commit([{erase, Table, <<>>}], Deadline),
        erase_if(fun({_, Keeper}) -> Keeper =:= self() end, Table, Key, Deadline)
    catch
        error:noproc ->
            none;
        error:{Failure, _} when Failure =:= timeout; Failure =:= not_applied ->
            timer:sleep(?ERASE_PAUSE_MS),
            clean_up(Claim, Certainty)
    end.
