%% @private
%% @doc Optimistic transactions, kept in the caller's process dictionary.
%%
%% No read snapshot outlives a NIF call, so a run reads the node's newest state, and starts again
%% if what it reads has changed since its revision. A run therefore never sees two revisions. Its
%% writes are buffered, and committed on the condition that nothing it read has changed. After
%% a few conflicts it runs in a reservation.
%%
%% A read barrier waits for the writes of all keys. So under a read lease the first run defers it,
%% and takes it only when it is about to read something that may lack an acknowledged write.
%%
%% An expired key is stored until the log removes it. A commit that depends on one does that first,
%% and so conflicts. A run that commits nothing reads such keys again, as a plain call would, and is
%% repeated if that removes one.
-module(ram_transaction).

-export([run/2, run/3, is_running/0, read/2, peek/2, rely_on/2, ttl/2, scan/2, range/4]).
-export([version/2, own_writes/1, begin_walk/1, added_before_walk/1, write/1]).
-export([table_change/1, after_commit/1, is_reserved/0]).
-export_type([added/0]).

-include("ram.hrl").

%% Of the keys that a transaction has added to a table: all, or those of an earlier `own_writes/1'.
-type added() :: all | #{binary() => ram_node:stored()}.

%% A key or a whole table.
-type subject() :: {binary(), binary()} | binary().
%% The last change of each. Not that of an absent key, which it shares with other keys and tables.
-type versions() :: #{subject() => ram_nif:revision() | absent}.

-record(run, {
    epoch :: ram_nif:epoch(),
    revision :: ram_nif:revision(),
    %% The cluster time of the first run. Keys that expire later may stay, or a transaction that
    %% reads many would never finish.
    began = 0 :: integer(),
    %% The keys that were read although they had expired by then.
    expired = #{} :: versions(),
    %% While the read barrier is deferred: its timeout, and all reads so far, also unguarded ones.
    deferred = none :: none | {Timeout :: non_neg_integer(), versions()},
    %% For that barrier. It is no part of the fun's run time, by which reservations are sized.
    waited_ms = 0 :: non_neg_integer(),
    %% The reads on which the commit depends.
    guards = #{} :: versions(),
    %% Further conditions of the commit, which end no run early.
    relied_on = #{} :: #{{binary(), binary()} => ram_nif:operation()},
    %% Newest first.
    edits = [] :: [ram_nif:operation()],
    %% What the edits make of each table: whether it was cleared, and the keys written since.
    written = #{} :: #{binary() => {Cleared :: boolean(), #{binary() => ram_node:stored()}}},
    %% The keys that were written to each table when its latest walk began.
    walks = #{} :: #{binary() => added()},
    is_reserved = false :: boolean(),
    after_commit = [] :: [fun(() -> ok)],
    %% Set with the throw that ends a run, because the fun may catch that.
    ended = false :: false | outdated | {failed, Reason :: term(), erlang:stacktrace()}
}).

-spec is_running() -> boolean().
is_running() ->
    get(?TRANSACTION) =/= undefined.

%% @doc Whether the caller's transaction runs in a reservation.
-spec is_reserved() -> boolean().
is_reserved() ->
    is_running() andalso (get(?TRANSACTION))#run.is_reserved.

-spec run(fun(() -> Result), ram_deadline:t()) -> Result.
run(Fun, Deadline) ->
    run(Fun, none, Deadline).

%% @doc For a call that may have passed its read barrier.
-spec run(fun(() -> Result), ram_node:barrier(), ram_deadline:t()) -> Result.
run(Fun, Barrier, Deadline) ->
    case get(?TRANSACTION) of
        undefined ->
            Timeout = ram_deadline:left(Deadline),
            Epoch = ram_nif:epoch(),
            First =
                case Barrier of
                    {passed, Epoch} -> #run{epoch = Epoch, revision = ram_node:revision()};
                    _ -> new_run(true, Epoch, none, Deadline)
                end,
            outermost(Fun, First#run{began = ram_nif:cluster_time()}, Timeout, Deadline);
        Outer ->
            nested(Fun, Outer)
    end.

%% @doc Calls `Fun' when the caller's transaction has succeeded, or at once if there is none.
-spec after_commit(fun(() -> ok)) -> ok.
after_commit(Fun) ->
    case get(?TRANSACTION) of
        undefined ->
            Fun();
        #run{after_commit = Funs} = Run ->
            put(?TRANSACTION, Run#run{after_commit = [Fun | Funs]}),
            ok
    end.

%% An exception undoes the writes of the inner fun. Its reads still count.
nested(Fun, #run{edits = Edits, written = Written, walks = Walks}) ->
    try
        Fun()
    catch
        Class:Reason:Stack ->
            Run = get(?TRANSACTION),
            put(?TRANSACTION, Run#run{edits = Edits, written = Written, walks = Walks}),
            erlang:raise(Class, Reason, Stack)
    end.

%% A wait for expired keys has the whole timeout, because a fun that only reads may outlast that.
outermost(Fun, #run{epoch = Epoch, began = Began} = First, Timeout, Deadline) ->
    Plan = fun(IsFirst) ->
        Run = fun(Reservation) ->
            New = if IsFirst -> First; true -> new_run(false, Epoch, Reservation, Deadline) end,
            attempt(Fun, New#run{began = Began}, Reservation, Deadline)
        end,
        {false, Deadline, fun() -> Run end}
    end,
    {Attempts, _} = ram_reservation:retry(back_off, Plan, true),
    {Ending, #run{expired = Expired, after_commit = Funs}} = ram_reservation:unwrap(Attempts),
    case map_size(Expired) > 0 andalso remove(maps:to_list(Expired), ram_deadline:in(Timeout)) of
        true ->
            Again = new_run(true, ram_nif:epoch(), none, ram_deadline:in(Timeout)),
            outermost(Fun, Again#run{began = Began}, Timeout, Deadline);
        false ->
            Result = ram_reservation:unwrap(Ending),
            lists:foreach(fun(Each) -> ok = Each() end, Funs),
            Result
    end.

%% Starts the removal of all these keys, and waits until one has changed. Returns `false' if all
%% stay, as they do during an import.
remove(Expired, Deadline) ->
    lists:foreach(fun({Key, _}) -> ram_nif:may_read(Key) end, Expired),
    HasChanged = fun({{Table, Key}, Version}) ->
        version_of(ram_node:read(Table, Key, Deadline)) =/= Version
    end,
    lists:any(HasChanged, Expired).

attempt(Fun, New, Reservation, Deadline) ->
    put(?TRANSACTION, New#run{is_reserved = Reservation =/= none}),
    Began = erlang:monotonic_time(millisecond),
    Ending =
        try
            {returned, Fun()}
        catch
            Class:Reason:Stack -> {raised, Class, Reason, Stack}
        end,
    #run{deferred = Deferred, waited_ms = WaitedMs} = Run = erase(?TRANSACTION),
    RunMs = erlang:monotonic_time(millisecond) - Began - WaitedMs,
    case finish(Ending, Run, Reservation, Deadline) of
        {Done, #run{} = Last} ->
            {Done, {Ending, Last}};
        {conflict, How} ->
            %% The next run may be in a reservation.
            _ = Deferred =:= none orelse ram_deadline:passed(Deadline) orelse
                ram_node:fence(Deadline),
            {conflict, How, RunMs, contended(Run)}
    end.

%% The lowest key or table that the run has read and written, and that has changed since. Those
%% that it has only read do not count, because their readers can all commit at once.
contended(#run{guards = Guards, written = Written}) ->
    Keys = [{Table, Key} || {Table, {_, Rows}} <- maps:to_list(Written), Key <- maps:keys(Rows)],
    Reads = maps:to_list(maps:with(maps:keys(Written) ++ Keys, Guards)),
    case lists:search(fun has_changed/1, lists:sort(Reads)) of
        {value, {Subject, _}} -> Subject;
        false -> none
    end.

has_changed({{Table, Key}, Version}) -> version_of(ram_node:version_now(Table, Key)) =/= Version;
has_changed({Table, Change}) -> ram_node:table_change_now(Table) =/= Change.

%% A run in a reservation relies on an earlier read barrier in the same epoch. Its own could wait
%% for the removal of expired keys, which the reservation holds back.
%%
%% A deferred barrier keeps its whole timeout, because a fun that only reads may outlast that.
new_run(IsFirst, Epoch, Reservation, Deadline) ->
    Leased = IsFirst andalso ram_nif:may_read(none) andalso ram_nif:revision(),
    Run =
        case Reservation of
            none when is_integer(Leased) ->
                #run{epoch = Epoch, revision = Leased,
                     deferred = {ram_deadline:left(Deadline), #{}}};
            none -> #run{epoch = Epoch, revision = ram_node:fence(Deadline)};
            {_, Reserved} -> #run{epoch = Epoch, revision = Reserved}
        end,
    case ram_nif:epoch() of
        Epoch -> Run;
        Later -> new_run(false, Later, none, Deadline)
    end.

finish(_, #run{ended = outdated}, _, _) ->
    {conflict, aborted};
finish(_, #run{ended = {failed, Reason, Stack}}, _, _) ->
    erlang:raise(error, Reason, Stack);
finish(Ending, #run{edits = Edits} = Run, _, _) when element(1, Ending) =:= raised; Edits =:= [] ->
    {read, Run};
finish(_, #run{epoch = Epoch, guards = Guards, edits = Edits} = Run, Reservation, Deadline) ->
    ram_deadline:passed(Deadline) andalso
        ram_error:raise({not_applied, unavailable}, "the transaction ran past its timeout"),
    Add = fun(Read, Change, Operations) -> [condition(Read, Change) | Operations] end,
    Writes = ram_fill_mark:cancel_fills(lists:reverse(Edits)),
    Commit = [{if_epoch, Epoch} | maps:values(Run#run.relied_on)] ++ maps:fold(Add, Writes, Guards),
    case ram_reservation:commit(Reservation, Commit, Deadline) of
        {ok, _, _} -> {done, Run#run{expired = #{}}};
        conflict -> {conflict, finished}
    end.

condition({Table, Key}, absent) -> {if_absent, Table, Key};
condition({Table, Key}, Change) -> {if_unchanged, Table, Key, Change};
condition(Table, Change) -> {if_unchanged, Table, Change}.

%% Reading

-spec read(binary(), binary()) -> ram_node:stored().
read(Table, Key) ->
    read(Table, Key, fun guarded/2).

%% @doc A read on which the commit does not depend.
-spec peek(binary(), binary()) -> ram_node:stored().
peek(Table, Key) ->
    read(Table, Key, fun(Subject, Read) -> element(1, fresh(Subject, Read)) end).

%% @doc A read on which only the commit depends. Unlike {@link read/2}, it ends no run early.
-spec rely_on(binary(), binary()) -> ram_node:stored().
rely_on(Table, Key) ->
    case written(Table) of
        {false, Keys} when not is_map_key(Key, Keys) ->
            {Stored, Change} = fresh({Table, Key}, fun() -> ram_node:read_now(Table, Key) end),
            First = #{{Table, Key} => ram_node:condition(Table, Key, Stored, Change)},
            #run{relied_on = Earlier} = Run = get(?TRANSACTION),
            put(?TRANSACTION, Run#run{relied_on = maps:merge(First, Earlier)}),
            Stored;
        _ ->
            peek(Table, Key)
    end.

read(Table, Key, How) ->
    case written(Table) of
        {_, #{Key := Stored}} -> Stored;
        {true, _} -> none;
        {false, _} -> How({Table, Key}, fun() -> ram_node:read_now(Table, Key) end)
    end.

-spec version(binary(), binary()) -> ram_data:version().
version(Table, Key) ->
    case written(Table) of
        {false, Keys} when not is_map_key(Key, Keys) ->
            guarded({Table, Key}, fun() -> ram_node:version_now(Table, Key) end);
        _ ->
            {written, peek(Table, Key)}
    end.

%% @doc Requires that the key exists. A TTL that this transaction has set starts at its commit.
-spec ttl(binary(), binary()) -> timeout().
ttl(Table, Key) ->
    ttl(Table, Key, (get(?TRANSACTION))#run.edits).

ttl(Table, Key, []) ->
    Left = guarded({Table, Key}, fun() -> ram_node:ttl_now(Table, Key) end),
    case Left of none -> infinity; _ -> Left end;
ttl(Table, Key, [Edit | Earlier]) ->
    case Edit of
        {put, Table, Key, _, Ttl} -> Ttl;
        {set_ttl, Table, Key, Ttl} -> Ttl;
        {set_ttl_if_none, Table, Key, Ttl} ->
            case ttl(Table, Key, Earlier) of infinity -> Ttl; Left -> Left end;
        {put, Table, Key, _} -> infinity;
        {_EraseOrRemoveTtl, Table, Key} -> infinity;
        {_ClearOrDrop, Table} -> infinity;
        _ -> ttl(Table, Key, Earlier)
    end.

%% @doc The stored rows, as this transaction's writes have left them. The keys that it has added are
%% only in {@link own_writes/1}.
-spec scan(binary(), non_neg_integer()) -> {[{binary(), binary()}], non_neg_integer()}.
scan(Table, Cursor) ->
    case written(Table) of
        {true, _} ->
            {[], 0};
        {false, Keys} ->
            {Rows, Next} = chunk(Table, fun() -> ram_node:scan(Table, Cursor) end),
            {[{Key, Value} || {Key, Old} <- Rows, Value <- [maps:get(Key, Keys, Old)],
                              Value =/= none],
             Next}
    end.

%% @doc As {@link ram_node:range_now/3}, with this transaction's writes, which may add rows.
-spec range(binary(), ram_range:t(), ram_nif:selection(), added()) ->
    {[ram_nif:row()], binary() | none}.
range(Table, Range, Limit, Added) ->
    case written(Table) of
        {true, Keys} ->
            {ram_range:merge([], visible(Keys, [], Added), Range), none};
        {false, Keys} ->
            {Rows, Last} = stored_range(Table, Range, Limit),
            Read = case Last of none -> Range; _ -> ram_range:up_to(Last, Range) end,
            {ram_range:merge(Rows, visible(Keys, Rows, Added), Read), Last}
    end.

%% The writes to the stored rows, and to the keys of `Added'. One that it has deleted stays hidden.
visible(Written, _, all) ->
    Written;
visible(Written, Rows, Added) ->
    Keys = maps:keys(Added) ++ [Key || {Key, _} <- Rows],
    maps:merge(maps:with(Keys, Written), maps:filter(fun(_, Value) -> Value =:= none end, Added)).

%% If the table was dropped since the run began, the run starts again.
stored_range(Table, Range, Limit) ->
    try
        chunk(Table, fun() -> ram_node:range_now(Table, Range, Limit) end)
    catch
        error:badarg:Stack ->
            _ = table_change(Table),
            erlang:raise(error, badarg, Stack)
    end.

%% @doc Makes the transaction depend on the whole table, and returns its last change.
-spec table_change(binary()) -> ram_nif:revision().
table_change(Table) ->
    guarded(Table, fun() -> Change = ram_node:table_change_now(Table), {Change, Change} end).

chunk(Table, Read) ->
    guarded(Table, fun() -> {Rows, Next, Change} = Read(), {{Rows, Next}, Change} end).

-spec own_writes(binary()) -> #{binary() => ram_node:stored()}.
own_writes(Table) ->
    element(2, written(Table)).

-spec begin_walk(binary()) -> ok.
begin_walk(Table) ->
    #run{walks = Walks} = Run = get(?TRANSACTION),
    put(?TRANSACTION, Run#run{walks = Walks#{Table => own_writes(Table)}}),
    ok.

%% @doc `all' if no walk of the table has begun in this transaction.
-spec added_before_walk(binary()) -> added().
added_before_walk(Table) ->
    maps:get(Table, (get(?TRANSACTION))#run.walks, all).

%% `Read' returns what this node has applied of `Subject', and its last change.
guarded(Subject, Read) ->
    {Result, Change} = Found = fresh(Subject, Read),
    #run{guards = Guards, revision = Revision} = Run = get(?TRANSACTION),
    Guarded = Run#run{guards = Guards#{Subject => version_of(Found)}},
    case ram_nif:epoch() =:= Run#run.epoch of
        true when Change =< Revision ->
            put(?TRANSACTION, Guarded);
        true when map_size(Guards) =:= 0 ->
            %% Nothing was read yet, so the run may as well have started later.
            put(?TRANSACTION, Guarded#run{revision = Change});
        _ ->
            end_run(outdated)
    end,
    Result.

version_of({Absent, _}) when Absent =:= none; Absent =:= absent -> absent;
version_of({_, Change}) -> Change.

%% Returns a result of `Read' that has all writes that were acknowledged before the transaction. A
%% change after the run's revision may be one of those, and then it must not repeat the fun.
fresh(Subject, Read) ->
    case get(?TRANSACTION) of
        #run{deferred = none} ->
            note_expiry(Subject, Read);
        #run{ended = {failed, _, _}} ->
            throw(?TRANSACTION);
        #run{deferred = {Timeout, Seen}, revision = Revision} = Run ->
            case ram_nif:may_read(Subject) andalso Read() of
                {_, Change} = Found when Change =< Revision ->
                    Deferred = {Timeout, Seen#{Subject => version_of(Found)}},
                    put(?TRANSACTION, Run#run{deferred = Deferred}),
                    Found;
                _ ->
                    Began = erlang:monotonic_time(millisecond),
                    Fenced = Run#run{deferred = none, revision = catch_up(Run)},
                    WaitedMs = erlang:monotonic_time(millisecond) - Began,
                    put(?TRANSACTION, Fenced#run{waited_ms = WaitedMs}),
                    note_expiry(Subject, Read)
            end
    end.

%% The deadline is read first, because the key may be removed at any time. A traversal may list
%% expired keys, as it does outside a transaction.
note_expiry({Table, Key} = Subject, Read) ->
    #run{began = Began, expired = Expired} = Run = get(?TRANSACTION),
    HasExpired = ram_nif:expires_before(Table, Key, Began),
    Found = Read(),
    _ = HasExpired andalso version_of(Found) =/= absent andalso
        put(?TRANSACTION, Run#run{expired = Expired#{Subject => version_of(Found)}}),
    Found;
note_expiry(_, Read) ->
    Read().

%% Takes the deferred barrier. Returns its revision if all reads so far are valid there, and
%% otherwise the run's, at which they are.
catch_up(#run{deferred = {Timeout, Seen}, revision = Revision}) ->
    try
        Later = ram_node:fence(ram_deadline:in(Timeout)),
        case lists:all(fun(Read) -> is_valid_at(Later, Read) end, maps:to_list(Seen)) of
            true -> Later;
            false -> Revision
        end
    catch
        error:Reason:Stack -> end_run({failed, Reason, Stack})
    end.

is_valid_at(Revision, {{Table, Key}, Version}) ->
    {_, Change} = Now = ram_node:version_now(Table, Key),
    version_of(Now) =:= Version andalso Change =< Revision;
is_valid_at(_, {Table, Change}) ->
    ram_node:table_change_now(Table) =:= Change.

-spec end_run(outdated | {failed, term(), erlang:stacktrace()}) -> no_return().
end_run(Why) ->
    put(?TRANSACTION, (get(?TRANSACTION))#run{ended = Why}),
    throw(?TRANSACTION).

written(Table) ->
    #run{written = Written} = get(?TRANSACTION),
    maps:get(Table, Written, {false, #{}}).

%% Writing

%% @doc Does to the transaction what {@link ram_data:commit/2} does to the store.
-spec write([ram_nif:operation()]) -> ram_nif:outcome().
write([]) ->
    {ok, 0, 0};
write([{if_absent, Table, Key} | Rest]) ->
    case read(Table, Key) of
        none -> write(Rest);
        _ -> conflict
    end;
write([{if_present, Table, Key} | Rest]) ->
    case read(Table, Key) of
        none -> conflict;
        _ -> write(Rest)
    end;
write([{take, Table, Key} | Rest]) ->
    %% The erase of an absent key can cancel a fill.
    answer(case read(Table, Key) of none -> 0; Bytes -> Bytes end, [{erase, Table, Key} | Rest]);
write([{add, Table, Key, Delta} | Rest]) ->
    case sum(read(Table, Key), Delta) of
        Sum when ?IS_INT64(Sum) ->
            answer(Sum, [{put_keeping_ttl, Table, Key, integer_to_binary(Sum)} | Rest]);
        _ ->
            bad_number
    end;
write([{append, _, _, _} | _] = Appends) ->
    Lengths = [case read(Table, Key) of none -> 0; Old -> byte_size(Old) end + byte_size(Suffix)
               || {append, Table, Key, Suffix} <- Appends],
    case lists:max(Lengths) =< ?VALUE_BYTES_MAX of
        true -> answer(Lengths, Appends);
        false -> bad_number
    end;
write(Edits) ->
    answer(0, Edits).

sum(none, Delta) ->
    Delta;
sum(<<First, _/binary>> = Bytes, Delta) when First =< $9 ->  % not an external term
    case ram_value:decode(Bytes) of
        Integer when is_integer(Integer) -> Integer + Delta;
        _ -> none
    end;
sum(_, _) ->
    none.

answer(Answer, Edits) ->
    lists:foreach(fun buffer/1, Edits),
    {ok, Answer, 0}.

buffer(Edit) ->
    Table = element(2, Edit),
    Changed = apply_edit(Edit, written(Table)),
    #run{edits = Edits, written = Written} = Run = get(?TRANSACTION),
    put(?TRANSACTION, Run#run{edits = [Edit | Edits], written = Written#{Table => Changed}}).

%% Only an empty table becomes ordered.
apply_edit({Kind, _}, _) when Kind =:= clear; Kind =:= drop; Kind =:= create_ordered ->
    {true, #{}};
apply_edit({Kind, _, _, _}, Table) when Kind =:= set_ttl; Kind =:= set_ttl_if_none -> Table;
apply_edit({remove_ttl, _, _}, Table) -> Table;
apply_edit({erase, _, Key}, {Cleared, Keys}) -> {Cleared, Keys#{Key => none}};
apply_edit({append, Table, Key, Suffix}, {Cleared, Keys}) ->
    New = case read(Table, Key) of none -> Suffix; Old -> <<Old/binary, Suffix/binary>> end,
    {Cleared, Keys#{Key => New}};
apply_edit(Put, {Cleared, Keys}) -> {Cleared, Keys#{element(3, Put) => element(4, Put)}}.
