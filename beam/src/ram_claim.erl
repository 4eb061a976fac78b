%% @private
%% @doc A claim is an ephemeral key that belongs to a local process, its holder: a registered name
%% or a lock. The key's value is `{Holder, Keeper}'. A VM without a node name adds a random third
%% element, because it has the same pids after a restart from its data directory.
%%
%% The keeper is a process that writes the key, watches the holder, and erases the key again. As it
%% does all three, an erase cannot overtake the write, whenever the holder or the caller dies.
%%
%% A stored pid stops being this VM's when distribution starts or stops. So each keeper also lists
%% its value in a local table, which is asked first. From a release until the erase, that table also
%% has `{{released, Value}}'.
-module(ram_claim).

-export([create_table/0, acquire/5, acquire_for_fill/4, release/1, key/1, lookup/2, revoke/3]).
-export([names/1, report_waiting/2, waiting_nodes/1]).
%% Where a keeper wakes up.
-export([hold/2]).

-include("ram.hrl").

%% What happens to a holder that loses its claim. `shutdown' is for the supervisor of a singleton.
-type on_loss() :: signal | ignore | {shutdown, Singleton :: term()}.

-record(claim, {
    table :: binary(),
    name :: term(),
    key :: binary(),
    holder :: pid(),
    on_loss :: on_loss(),
    %% An ordinary key that is written and erased together with the claim.
    mark = none :: none | ram_fill_mark:t(),
    %% Until when to wait for another holder. Each try has its own timeout.
    deadline :: ram_deadline:t(),
    %% The caller's, for the first try.
    barrier = none :: ram_node:barrier(),
    %% Set by the keeper: its monitor of the holder, and the key's value.
    monitor :: reference() | undefined,
    value = <<>> :: binary(),
    %% The nodes that have called `report_waiting/2'.
    waiting = [] :: ordsets:ordset(node())
}).

-define(LOCAL_CLAIMS, ram_claims).

%% Of an ephemeral key and its table's name together.
-define(KEY_BYTES_MAX, 65533).
-define(ERASE_TIMEOUT_MS, 5000).
-define(ERASE_PAUSE_MS, 100).
-define(QUORUM_PAUSE_MS, 100).

-spec create_table() -> ok.
create_table() ->
    ?LOCAL_CLAIMS = ets:new(?LOCAL_CLAIMS, [named_table, public, {read_concurrency, true}]),
    ok.

%% @doc Returns the keeper and the fencing token. With a deadline, `taken' means taken until then.
%% `no_wait' waits for no holder, but for a quorum, as {@link lookup/2} does.
-spec acquire(binary(), term(), pid(), on_loss(), ram_deadline:t() | no_wait) ->
    {ok, pid(), ram_nif:revision()} | taken.
acquire(Table, Name, Holder, OnLoss, Wait) ->
    acquire(Table, Name, Holder, OnLoss, Wait, none, none).

%% @doc As {@link acquire/5} for the caller, which is not told of a loss. Also writes `Mark'.
-spec acquire_for_fill(binary(), term(), ram_fill_mark:t(), ram_node:barrier()) ->
    {ok, pid(), ram_nif:revision()} | taken.
acquire_for_fill(Table, Name, Mark, Barrier) ->
    acquire(Table, Name, self(), ignore, no_wait, Mark, Barrier).

acquire(Table, Name, Holder, OnLoss, Wait, Mark, Before) ->
    is_alive() orelse ram_config:join() =:= [] orelse
        ram_error:badarg("names and locks need Erlang distribution, to tell the pids of VMs apart"),
    Key = key(Name),
    byte_size(Table) + byte_size(Key) =< ?KEY_BYTES_MAX orelse
        ram_error:badarg("the name is too long", Name),
    Claim = #claim{table = Table, name = Name, key = Key, holder = Holder, on_loss = OnLoss,
                   mark = Mark, deadline = ram_deadline:in(0)},
    case Wait of
        no_wait ->
            {_, Barrier} = read_holder(Table, Key, Before, ram_bootstrap_delay:deadline(default)),
            start_keeper(Claim#claim{barrier = Barrier});
        Deadline ->
            Start = fun() -> start_keeper(Claim#claim{deadline = Deadline}) end,
            ram_turns:with({Table, Key}, Deadline, Start)
    end.

-spec key(term()) -> binary().
key(Name) ->
    ram_key:encode(ram_sandbox:name(Name)).

start_keeper(Claim) ->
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
    _ = ask(Keeper, release, released),
    ok.

%% @doc Tells the claim's keeper that this node waits for it, if that is possible at once.
-spec report_waiting(binary(), term()) -> ok.
report_waiting(Table, Name) ->
    _ = [erlang:send(Keeper, {waiting, node()}, [noconnect, nosuspend])
         || {_, Keeper} <- [decode(element(1, ram_node:read_now(Table, key(Name))))]],
    ok.

-spec waiting_nodes(Keeper :: pid()) -> [node()].
waiting_nodes(Keeper) ->
    ask(Keeper, waiting_nodes, []).

ask(Keeper, Request, IfGone) ->
    Ref = monitor(process, Keeper, [{alias, reply_demonitor}]),
    Keeper ! {Request, Ref},
    receive
        {Ref, Reply} -> Reply;
        {'DOWN', Ref, _, _, _} -> IfGone
    end.

%% @doc Returns the holder. Without a quorum it fails only at its timeout, because a supervisor
%% would use up all its restarts on a named process whose start fails at once.
-spec lookup(binary(), term()) -> pid() | undefined.
lookup(Table, Name) ->
    Deadline = ram_bootstrap_delay:deadline(default),
    case read_holder(Table, key(Name), none, Deadline) of
        {undefined, Barrier} ->
            case ram_sandbox:sees_shared_name(Table, Name) of
                true -> element(1, read_holder(Table, ram_key:encode(Name), Barrier, Deadline));
                false -> undefined
            end;
        {Holder, _} ->
            Holder
    end.

%% @doc Returns the names that have a holder, of the caller's sandbox if it is in one.
-spec names(binary()) -> [term()].
names(Table) ->
    Barrier = ram_node:barrier(read, none, ram_bootstrap_delay:deadline(default)),
    ram_sandbox:visible_names(names(Table, ram_range:hashed(), Barrier)).

names(Table, Range, Barrier) ->
    Deadline = ram_deadline:in(?DEFAULT_TIMEOUT_MS),
    {Rows, Last, _} = ram_node:range(Table, Range, ?CHUNK_ROWS_MAX, Barrier, Deadline),
    Held = [ram_key:decode(Key) || {Key, Stored} <- Rows, holder(Stored) =/= undefined],
    case Last of
        none -> Held;
        _ -> Held ++ names(Table, ram_range:beyond(Last, Range), Barrier)
    end.

%% Also returns the read barrier that it has passed. Under a lease, one call of the NIF is enough.
read_holder(Table, Key, Before, Deadline) ->
    try
        case ram_nif:read(Table, Key, lease) of
            {Stored, Change} when is_integer(Change) ->
                {holder(Stored), Before};
            _ ->
                Barrier = ram_node:barrier(read, Before, Deadline),
                {holder(element(1, ram_node:read(read, Table, Key, Barrier, Deadline))), Barrier}
        end
    catch
        error:{timeout, _} = Reason:Stack ->
            timer:sleep(min(?QUORUM_PAUSE_MS, ram_deadline:left(Deadline))),
            ram_deadline:passed(Deadline) andalso erlang:raise(error, Reason, Stack),
            read_holder(Table, Key, Before, Deadline)
    end.

%% The holder of a stored claim. A dead local holder counts as none, because a supervisor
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
    case erase_if(IsLocal, Table, key(Name), none, none, Deadline) of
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
                {Holder, Keeper, _} when is_pid(Holder), node(Keeper) =/= node() ->
                    {Holder, Keeper};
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

erase_if(Matches, Table, Key, Mark, Barrier, Deadline) ->
    {Stored, Conditions} = ram_node:read_for_update(read, Table, Key, Barrier, Deadline),
    Claim = decode(Stored),
    Operations = Conditions ++ [{erase, Table, Key} | [{erase, In, At} || {In, At} <- [Mark]]],
    case Claim =/= none andalso Matches(Claim) andalso ram_node:commit(Operations, Deadline) of
        false when Claim =:= none -> none;
        false -> {kept, Claim};
        conflict -> erase_if(Matches, Table, Key, Mark, none, Deadline);
        {ok, _, _} -> {erased, Claim}
    end.

%% The keeper

keep(#claim{holder = Holder} = Request, Caller, Ref) ->
    Pids = {Holder, self()},
    Value =
        case is_alive() of
            true -> ram_value:encode(Pids);
            false -> ram_value:encode({Holder, self(), crypto:strong_rand_bytes(8)})
        end,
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
        throw:{in_doubt, Reason, Stack} ->
            Caller ! {Ref, {failed, Reason, Stack}},
            _ = clean_up(Claim, in_doubt),
            forget(Claim);
        error:Reason:Stack ->
            %% Nothing was written. Keepers that waited for a quorum here would pile up.
            Caller ! {Ref, {failed, Reason, Stack}},
            forget(Claim)
    end.

forget(#claim{value = Value}) ->
    Rows = [Value, {released, Value}],
    _ = local_claims(fun(Table) -> [ets:delete(Table, Row) || Row <- Rows] end),
    ok.

take(#claim{table = Table, key = Key, monitor = Monitor, deadline = Deadline} = Claim) ->
    Try = fun() -> try_take(Claim, max(Deadline, ram_deadline:in(?DEFAULT_TIMEOUT_MS))) end,
    ram_watch:retry(Try, [{Table, Key}], Monitor, Deadline).

try_take(#claim{table = Table, key = Key, barrier = Barrier} = Claim, Deadline) ->
    {Holder, Conditions} = holder_after_release(Table, Key, Barrier, Deadline),
    case Holder =:= undefined andalso write(Claim, Conditions, Deadline) of
        false ->
            taken;
        conflict ->
            ram_deadline:passed(Deadline) andalso ram_reservation:give_up(),
            try_take(Claim#claim{barrier = none}, Deadline);
        Taken ->
            Taken
    end.

%% A claim that this VM has released is free, though its erase may still be under way.
%%
%% This checks first whether the holder is alive, and then whether it has released. In the other
%% order, a holder that releases and exits in between would seem to have died with its claim. The
%% write would then conflict with the erase.
holder_after_release(Table, Key, Barrier, Deadline) ->
    {Stored, Conditions} = ram_node:read_for_update(read, Table, Key, Barrier, Deadline),
    Holder = holder(Stored),
    ReadAgain = fun() ->
        {Now, NewConditions} = ram_node:read_for_update(Table, Key, Deadline),
        {holder(Now), NewConditions}
    end,
    Released = fun(In) -> ets:member(In, {released, Stored}) orelse not ets:member(In, Stored) end,
    case {decode(Stored), local_claims(Released)} of
        {{_, Keeper}, true} when node(Keeper) =:= node() ->
            Monitor = monitor(process, Keeper),
            receive
                {'DOWN', Monitor, _, _, _} -> ReadAgain()
            after ?ERASE_TIMEOUT_MS -> demonitor(Monitor, [flush]), {holder(Stored), Conditions}
            end;
        {none, _} when Stored =/= none ->
            %% A VM without a node name recognizes its claim only until the keeper has erased it.
            ReadAgain();
        _ ->
            {Holder, Conditions}
    end.

write(#claim{table = Table, key = Key, value = Value, mark = Mark}, Conditions, Deadline) ->
    {Number, Owner} = ram_owner:current(),
    Operations = Conditions ++ [{put, Table, Key, Value}, {own, Table, Key, Number}
                                | [{put, In, At, <<>>} || {In, At} <- [Mark]]],
    try ram_node:commit(Operations, Deadline) of
        {ok, _, Token} -> {ok, Token, Owner};
        conflict -> conflict
    catch
        error:{timeout, _} = Reason:Stack ->
            throw({in_doubt, Reason, Stack});
        error:badarg:Stack ->
            %% The node refuses an owner that has just lost its keys. Then try with the next one.
            Monitor = monitor(process, Owner),
            receive
                {'DOWN', Monitor, _, _, _} -> conflict
            after ?ERASE_PAUSE_MS -> erlang:raise(error, badarg, Stack)
            end
    end.

-spec hold(#claim{}, reference()) -> ok.
hold(Claim, OwnerMonitor) ->
    _ = await_end(Claim, OwnerMonitor),
    forget(Claim).

await_end(#claim{value = Value, monitor = HolderMonitor, waiting = Nodes} = Claim, OwnerMonitor) ->
    receive
        {waiting, Node} ->
            Noted = Claim#claim{waiting = ordsets:add_element(Node, Nodes)},
            erlang:hibernate(?MODULE, hold, [Noted, OwnerMonitor]);
        {waiting_nodes, Ref} ->
            Ref ! {Ref, Nodes},
            await_end(Claim, OwnerMonitor);
        {'DOWN', OwnerMonitor, _, _, _} ->
            tell_loss(Claim);
        {'DOWN', HolderMonitor, _, _, _} ->
            clean_up(Claim, written);
        {release, Ref} ->
            _ = local_claims(fun(Table) -> ets:insert(Table, {{released, Value}}) end),
            Ref ! {Ref, released},
            clean_up(Claim, written)
    end.

%% A supervisor ignores the exit signal of any process but its parent.
tell_loss(#claim{on_loss = signal, name = Name, holder = Holder}) ->
    Reason = {ram, {name_lost, Name}},
    exit(Holder, Reason),
    _ = ram_tree:is_supervisor(Holder) andalso ram_tree:stop(Holder, Reason),
    report_loss(Name);
tell_loss(#claim{on_loss = {shutdown, Singleton}, holder = Holder}) ->
    ram_tree:stop(Holder, shutdown),
    report_loss(Singleton);
tell_loss(#claim{on_loss = ignore}) ->
    ok.

report_loss(Name) ->
    ram_telemetry:emit([name, lost], #{count => 1}, #{name => Name}).

%% Retries until the key is gone. It goes by itself when this node is out of the cluster. This node
%% has applied the claim's write, so it needs no read barrier to find it.
clean_up(#claim{table = Table, key = Key, mark = Mark} = Claim, Certainty) ->
    Deadline = ram_deadline:in(?ERASE_TIMEOUT_MS),
    try
        %% A node's writes apply in order. After this one, which erases no claim, a write that is
        %% in doubt has been applied or never will be.
        _ = Certainty =:= in_doubt andalso ram_node:commit([{erase, Table, <<>>}], Deadline),
        IsOwn = fun({_, Keeper}) -> Keeper =:= self() end,
        erase_if(IsOwn, Table, Key, Mark, ram_node:own_commit(), Deadline)
    catch
        error:noproc ->
            none;
        error:{Failure, _} when Failure =:= timeout; Failure =:= not_applied ->
            timer:sleep(?ERASE_PAUSE_MS),
            clean_up(Claim, Certainty)
    end.
