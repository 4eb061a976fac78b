%% @private
%% @doc Blocking calls to this VM's node, on encoded keys and values. They wait for a node that is
%% still joining, and raise its failures as errors. They know nothing of transactions.
%%
%% Without a read lease, each linearizable read would ask the leader. So a call that reads several
%% things takes one {@link barrier/3}, and passes it to its reads, which then use local memory.
-module(ram_node).

-export([barrier/3, has_passed/1, own_commit/0, revision/0, fence/1, fence/2]).
-export([read/3, read/5, read_for_update/3, read_for_update/5, still_hold/3, condition/4]).
-export([read_now/2, scan/2, range/5, range_now/3, position/1]).
-export([ttl_now/2, version_now/2, table_change_now/1, table_size/3, commit/2, watch/4]).
-export([status/0, figures/0, members/0, ask/1, no_cluster/0, retry_for_quorum/2]).
-export_type([stored/0, barrier/0]).

-include("ram.hrl").

-define(QUORUM_POLL_MS, 50).

-type stored() :: binary() | none.
-type rows() :: {[ram_nif:row()], Last :: binary() | none, ram_nif:revision()}.

%% The read barrier that a call has passed. With `skipped', its reads may be stale, and its commit
%% must check them.
-type barrier() :: none | skipped | {passed, ram_nif:epoch()}.

%% @doc Takes a read barrier, unless the call has passed one, or this node has a read lease. With
%% `write' it fails as a write that was not applied.
-spec barrier(read | write, barrier(), ram_deadline:t()) -> barrier().
barrier(Kind, Barrier, Deadline) ->
    case has_passed(Barrier) orelse {ram_nif:may_read(none)} of
        true ->
            Barrier;
        {true} ->
            none;
        {false} ->
            Epoch = ram_nif:epoch(),
            _ = call(Kind, fun ram_nif:fence/2, Deadline),
            barrier(Kind, {passed, Epoch}, Deadline)
    end.

%% @doc A barrier does not count for a node that has restarted since, or is in another cluster.
-spec has_passed(barrier()) -> boolean().
has_passed({passed, Epoch}) -> ram_nif:epoch() =:= Epoch;
has_passed(_) -> false.

%% @doc For a call that has had the result of a commit, which is a read barrier too.
-spec own_commit() -> barrier().
own_commit() ->
    {passed, ram_nif:epoch()}.

%% @doc What this node has applied.
-spec revision() -> ram_nif:revision().
revision() ->
    running(ram_nif:revision()).

%% @doc A linearizable read. Also returns the revision that last changed the key.
-spec read(ram_nif:table(), binary(), ram_deadline:t()) -> {stored(), ram_nif:revision()}.
read(Table, Key, Deadline) ->
    read(read, Table, Key, none, Deadline).

%% @doc With `write' it fails as a write that was not applied. A barrier does not remove an expired
%% key, so a read of one still waits.
-spec read(read | write, ram_nif:table(), binary(), barrier(), ram_deadline:t()) ->
    {stored(), ram_nif:revision()}.
read(_, Table, Key, skipped, _) ->
    case ram_nif:read(Table, Key, now) of
        {_, Change} = Found when is_integer(Change) -> Found;
        _ -> throw(?NEEDS_BARRIER)
    end;
read(Kind, Table, Key, {passed, _} = Barrier, Deadline) ->
    HasExpired = ram_nif:expires_before(name(Table), Key, ram_nif:cluster_time()),
    case has_passed(Barrier) andalso not HasExpired of
        true -> read_now(Table, Key);
        false -> read(Kind, Table, Key, none, Deadline)
    end;
read(Kind, Table, Key, none, Deadline) ->
    case ram_nif:read(Table, Key, lease) of
        {_, Change} = Found when is_integer(Change) ->
            Found;
        _ ->
            Await = fun(Ref, Timeout) -> ram_nif:await_key(Ref, Timeout, name(Table), Key) end,
            ok = call(Kind, Await, Deadline),
            read_now(Table, Key)
    end.

name({Name, _Definition}) -> Name;
name(Name) -> Name.

%% @doc A linearizable read. Also returns the conditions for a commit that depends on it.
-spec read_for_update(binary(), binary(), ram_deadline:t()) -> {stored(), [ram_nif:operation()]}.
read_for_update(Table, Key, Deadline) ->
    read_for_update(read, Table, Key, none, Deadline).

-spec read_for_update(read | write, binary(), binary(), barrier(), ram_deadline:t()) ->
    {stored(), [ram_nif:operation()]}.
read_for_update(Kind, Table, Key, Barrier, Deadline) ->
    Epoch = ram_nif:epoch(),
    {Stored, Change} = read(Kind, Table, Key, Barrier, Deadline),
    case ram_nif:epoch() of
        Epoch -> {Stored, [{if_epoch, Epoch}, condition(Table, Key, Stored, Change)]};
        _ -> read_for_update(Kind, Table, Key, Barrier, Deadline)
    end.

%% @doc For no conditions, or those of one {@link read_for_update/3} and more on single keys.
-spec still_hold([ram_nif:operation()], barrier(), ram_deadline:t()) -> boolean().
still_hold([], _, _) ->
    true;
still_hold([{if_epoch, Epoch} | Conditions], Barrier, Deadline) ->
    Holds = fun(Condition) ->
        {Table, Key} = {element(2, Condition), element(3, Condition)},
        {Stored, Change} = read(write, Table, Key, Barrier, Deadline),
        case Condition of
            {if_present, _, _} -> Stored =/= none;
            _ -> Condition =:= condition(Table, Key, Stored, Change)
        end
    end,
    lists:all(Holds, Conditions) andalso ram_nif:epoch() =:= Epoch.

%% @doc An absent key shares its last change with other keys and whole tables, by a hash. If one of
%% those is busy, `if_unchanged' never holds.
-spec condition(binary(), binary(), stored(), ram_nif:revision()) -> ram_nif:operation().
condition(Table, Key, none, _) -> {if_absent, Table, Key};
condition(Table, Key, _, Change) -> {if_unchanged, Table, Key, Change}.

%% @doc Reads what this node has applied.
-spec read_now(ram_nif:table(), binary()) -> {stored(), ram_nif:revision()}.
read_now(Table, Key) ->
    case running(ram_nif:read(Table, Key, now)) of
        {error, Code, Text} -> fail(read, Code, Text);
        Found -> Found
    end.

-spec ttl_now(ram_nif:table(), binary()) -> {timeout() | none, ram_nif:revision()}.
ttl_now(Table, Key) ->
    running(ram_nif:ttl(Table, Key)).

-spec version_now(ram_nif:table(), binary()) -> {ram_data:version(), ram_nif:revision()}.
version_now(Table, Key) ->
    Epoch = ram_nif:epoch(),
    case ttl_now(Table, Key) of
        {none, Change} -> {absent, Change};
        {_, Change} -> {{Epoch, Change}, Change}
    end.

-spec table_change_now(binary()) -> ram_nif:revision().
table_change_now(Table) ->
    running(ram_nif:table_change(Table)).

-spec scan(ram_nif:table(), non_neg_integer()) ->
    {[{binary(), binary()}], non_neg_integer(), ram_nif:revision()}.
scan(Table, Cursor) ->
    running(ram_nif:scan(Table, Cursor)).

%% @doc A linearizable read of the start of a range. See {@link ram_nif:range/4}.
-spec range(ram_nif:table(), ram_range:t(), ram_nif:selection(), barrier(), ram_deadline:t()) ->
    rows().
range(Table, Range, Limit, Barrier, Deadline) ->
    case has_passed(Barrier) orelse read_range(Table, Range, Limit, lease) of
        true ->
            range_now(Table, Range, Limit);
        {Rows, _, _} = Found when is_list(Rows) ->
            Found;
        _ ->
            _ = fence(Deadline),
            range_now(Table, Range, Limit)
    end.

-spec range_now(ram_nif:table(), ram_range:t(), ram_nif:selection()) -> rows().
range_now(Table, Range, Limit) ->
    case running(read_range(Table, Range, Limit, now)) of
        {error, Code, Text} -> fail(read, Code, Text);
        Found -> Found
    end.

read_range(Table, {hashed, After, _}, Limit, Mode) -> ram_nif:walk(Table, After, Limit, Mode);
read_range(Table, {listed, Keys}, Limit, Mode) -> ram_nif:listed_rows(Table, Keys, Limit, Mode);
read_range(Table, Range, Limit, Mode) -> ram_nif:range(Table, Range, Limit, Mode).

-spec position(binary()) -> non_neg_integer().
position(Key) ->
    running(ram_nif:position(Key)).

%% @doc Waits until this node has every acknowledged write, and returns its revision.
-spec fence(ram_deadline:t()) -> ram_nif:revision().
fence(Deadline) ->
    call(read, fun ram_nif:fence/2, Deadline).

%% @doc As {@link fence/1}, for the writes of these keys only.
-spec fence([{binary(), binary()}, ...], ram_deadline:t()) -> ram_nif:revision().
fence(Keys, Deadline) ->
    case lists:all(fun ram_nif:may_read/1, Keys) of
        true -> revision();
        false -> fence(Deadline)
    end.

-spec table_size(binary(), barrier(), ram_deadline:t()) -> non_neg_integer().
table_size(Table, Barrier, Deadline) ->
    Ask = fun(Ref, Timeout) ->
        Mode = case has_passed(Barrier) of true -> now; false -> lease end,
        ram_nif:table_size(Ref, Timeout, Table, Mode)
    end,
    call(read, Ask, Deadline).

-spec commit([ram_nif:operation()], ram_deadline:t()) -> ram_nif:outcome().
commit(Operations, Deadline) ->
    Commit =
        case ram_cost:is_small_commit(Operations) of
            true -> fun(Ref, Timeout) -> ram_nif:commit(Ref, Timeout, Operations) end;
            false -> fun(Ref, Timeout) -> ram_nif:commit_dirty(Ref, Timeout, Operations) end
        end,
    call(write, Commit, Deadline).

%% @doc See {@link ram_nif:watch/2}. Changes that were acknowledged earlier are not sent.
-spec watch(binary(), binary() | all, barrier(), ram_deadline:t()) -> reference().
watch(Table, Key, Barrier, Deadline) ->
    _ = has_passed(Barrier) orelse fence(Deadline),
    case running(ram_nif:watch(Table, Key)) of
        {ok, Watch} -> Watch;
        {error, joining, _} -> no_cluster();
        {error, Code, Text} -> fail(write, Code, Text)
    end.

-spec status() -> #{atom() => term()} | stopped | ram_nif:failure().
status() ->
    ask(fun ram_nif:status/1).

%% @doc As {@link status/0}, but fails as a write does.
-spec figures() -> #{atom() => term()}.
figures() ->
    case running(status()) of
        {error, Code, Text} -> fail(write, Code, Text);
        Status -> Status
    end.

-spec members() ->
    [#{name := binary(), address := binary(), voter := boolean()}] | stopped | ram_nif:failure().
members() ->
    ask(fun ram_nif:members/1).

%% @doc Starts an asynchronous NIF and returns its reply. The reference is made in the function
%% that receives, so the VM skips all older messages.
-spec ask(fun((reference()) -> ok)) -> term().
ask(Start) ->
    Ref = make_ref(),
    ok = Start(Ref),
    receive
        {Ref, Reply} -> Reply
    end.

%% @doc Calls `Try' again while it fails for lack of a quorum, until the deadline. A node that has
%% lost its quorum refuses calls at once. In a worker's `init', that would use up the restarts of
%% its supervisor. Requires that `Try' is idempotent.
-spec retry_for_quorum(fun(() -> Result), ram_deadline:t()) -> Result.
retry_for_quorum(Try, Deadline) ->
    try
        Try()
    catch
        error:Reason:Stack when Reason =:= {not_applied, unavailable};
                                Reason =:= {timeout, {ram, node()}} ->
            timer:sleep(min(?QUORUM_POLL_MS, ram_deadline:left(Deadline))),
            ram_deadline:passed(Deadline) andalso erlang:raise(error, Reason, Stack),
            retry_for_quorum(Try, Deadline)
    end.

-spec no_cluster() -> no_return().
no_cluster() ->
    ram_error:raise(noproc, why_no_cluster()).

why_no_cluster() ->
    Why = [["; it waits for ", Text] || <<_, _/binary>> = Text <- [ram_admin:waiting_for()]],
    ["this node is in no ram cluster" | Why].

running(stopped) -> no_cluster();
running({redefined, Definition}) -> throw({?REDEFINED, Definition});
running(Result) -> Result.

call(Kind, Start, Deadline) ->
    case ask(fun(Ref) -> Start(Ref, ram_deadline:left(Deadline)) end) of
        stopped -> call_after_joining(Kind, Start, Deadline);
        {error, joining, _} -> call_after_joining(Kind, Start, Deadline);
        {error, Code, Text} -> fail(Kind, Code, Text);
        Result -> Result
    end.

call_after_joining(Kind, Start, Deadline) ->
    case {ram_cluster:await(Deadline), ram_deadline:passed(Deadline)} of
        {ok, false} ->
            call(Kind, Start, Deadline);
        {timeout, _} ->
            %% Mix and Elixir's `rescue' drop the error's explanation.
            Why = why_no_cluster(),
            ram_log:warn_once(Why),
            ram_error:raise(noproc, Why);
        _ ->
            no_cluster()
    end.

-spec fail(read | write, atom(), binary()) -> no_return().
fail(Kind, Code, Text) ->
    ram_error:raise(reason(Kind, Code), ram_wording:translate(Text)).

reason(_, invalid) -> badarg;
reason(_, unknown_outcome) -> {timeout, {ram, node()}};
reason(read, unavailable) -> {timeout, {ram, node()}};
reason(_, Code) -> {not_applied, Code}.
