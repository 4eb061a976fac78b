%% @private
%% @doc Optimistic transactions, kept in the caller's process dictionary.
%%
%% No read snapshot outlives a NIF call, so a run reads the node's newest state, and starts again
%% if what it reads has changed since its revision. A run therefore never sees two revisions. Its
%% writes are buffered, and committed on the condition that nothing it read has changed.
-module(ram_transaction).

-export([run/2, is_running/0, read/2, scan/2, own_writes/1, write/1]).

-include("ram.hrl").

-record(run, {
    epoch :: ram_nif:epoch(),
    revision :: ram_nif:revision(),
    %% The last change of each key and each whole table that was read.
    guards = #{} :: #{{binary(), binary()} | binary() => ram_nif:revision()},
    %% Newest first.
    edits = [] :: [ram_nif:operation()],
    %% What the edits make of each table: whether it was cleared, and the keys written since.
    written = #{} :: #{binary() => {Cleared :: boolean(), #{binary() => ram_node:stored()}}},
    %% Set with the throw that ends a run, because the fun may catch that.
    outdated = false :: boolean()
}).

-spec is_running() -> boolean().
is_running() ->
    get(?TRANSACTION) =/= undefined.

-spec run(fun(() -> Result), ram_deadline:t()) -> Result.
run(Fun, Deadline) ->
    case get(?TRANSACTION) of
        undefined -> attempt(Fun, Deadline, 0);
        Outer -> nested(Fun, Outer)
    end.

%% An exception undoes the writes of the inner fun. Its reads still count.
nested(Fun, #run{edits = Edits, written = Written}) ->
    try
        Fun()
    catch
        Class:Reason:Stack ->
            put(?TRANSACTION, (get(?TRANSACTION))#run{edits = Edits, written = Written}),
            erlang:raise(Class, Reason, Stack)
    end.

attempt(Fun, Deadline, Failures) ->
    put(?TRANSACTION, new_run(Deadline)),
    Ending =
        try
            {returned, Fun()}
        catch
            Class:Reason:Stack -> {raised, Class, Reason, Stack}
        end,
    case finish(Ending, erase(?TRANSACTION), Deadline) of
        {done, Result} ->
            Result;
        conflict ->
            ram_deadline:back_off(Failures, Deadline),
            ram_deadline:passed(Deadline) andalso ram_update:give_up(),
            attempt(Fun, Deadline, Failures + 1)
    end.

new_run(Deadline) ->
    Epoch = ram_nif:epoch(),
    Revision = ram_node:fence(Deadline),
    case ram_nif:epoch() of
        Epoch -> #run{epoch = Epoch, revision = Revision};
        _ -> new_run(Deadline)
    end.

finish(_, #run{outdated = true}, _) ->
    conflict;
finish({raised, Class, Reason, Stack}, _, _) ->
    erlang:raise(Class, Reason, Stack);
finish({returned, Result}, #run{edits = []}, _) ->
    {done, Result};
finish({returned, Result}, #run{epoch = Epoch, guards = Guards, edits = Edits}, Deadline) ->
    ram_deadline:passed(Deadline) andalso
        ram_error:raise({not_applied, unavailable}, "the transaction ran past its timeout"),
    Add = fun(Read, Change, Operations) -> [condition(Read, Change) | Operations] end,
    case ram_node:commit([{if_epoch, Epoch} | maps:fold(Add, lists:reverse(Edits), Guards)],
                         Deadline) of
        {ok, _, _} -> {done, Result};
        conflict -> conflict
    end.

condition({Table, Key}, Change) -> {if_unchanged, Table, Key, Change};
condition(Table, Change) -> {if_unchanged, Table, Change}.

%% Reading

-spec read(binary(), binary()) -> ram_node:stored().
read(Table, Key) ->
    case written(Table) of
        {_, #{Key := Stored}} ->
            Stored;
        {true, _} ->
            none;
        {false, _} ->
            {Stored, Change} = ram_node:read_now(Table, Key),
            guard({Table, Key}, Change),
            Stored
    end.

%% @doc The stored rows, as this transaction's writes have left them. The keys that it has added are
%% only in {@link own_writes/1}.
-spec scan(binary(), non_neg_integer()) -> {[{binary(), binary()}], non_neg_integer()}.
scan(Table, Cursor) ->
    case written(Table) of
        {true, _} ->
            {[], 0};
        {false, Keys} ->
            {Rows, Next, Change} = ram_node:scan(Table, Cursor),
            guard(Table, Change),
            {[{Key, Value} || {Key, Old} <- Rows, Value <- [maps:get(Key, Keys, Old)],
                              Value =/= none],
             Next}
    end.

-spec own_writes(binary()) -> #{binary() => ram_node:stored()}.
own_writes(Table) ->
    element(2, written(Table)).

guard(Read, Change) ->
    #run{guards = Guards, revision = Revision} = Run = get(?TRANSACTION),
    case ram_nif:epoch() =:= Run#run.epoch of
        true when map_size(Guards) =:= 0 ->
            %% Nothing was read yet, so the run may as well have started later.
            Later = max(Revision, Change),
            put(?TRANSACTION, Run#run{guards = #{Read => Change}, revision = Later});
        true when Change =< Revision ->
            put(?TRANSACTION, Run#run{guards = Guards#{Read => Change}});
        _ ->
            put(?TRANSACTION, Run#run{outdated = true}),
            throw(?TRANSACTION)
    end,
    ok.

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
write([{take, Table, Key} | Rest]) ->
    case read(Table, Key) of
        none -> answer(0, Rest);
        Bytes -> answer(Bytes, [{erase, Table, Key} | Rest])
    end;
write([{add, Table, Key, Delta} | Rest]) ->
    case sum(read(Table, Key), Delta) of
        Sum when ?IS_INT64(Sum) ->
            answer(Sum, [{put_keeping_ttl, Table, Key, integer_to_binary(Sum)} | Rest]);
        _ ->
            bad_number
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
    #run{edits = Edits, written = Written} = Run = get(?TRANSACTION),
    Table = element(2, Edit),
    Changed = apply_edit(Edit, written(Table)),
    put(?TRANSACTION, Run#run{edits = [Edit | Edits], written = Written#{Table => Changed}}).

apply_edit({clear, _}, _) -> {true, #{}};
apply_edit({set_ttl_if_none, _, _, _}, Table) -> Table;
apply_edit({erase, _, Key}, {Cleared, Keys}) -> {Cleared, Keys#{Key => none}};
apply_edit(Put, {Cleared, Keys}) -> {Cleared, Keys#{element(3, Put) => element(4, Put)}}.
