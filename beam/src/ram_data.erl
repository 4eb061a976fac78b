%% @private
%% @doc Reads and writes for `ram' and `ram_ets'. Each goes to the caller's transaction if there is
%% one, and to the node otherwise.
-module(ram_data).

-export([fetch_quickly/2, read/2, commit/2, modify/3, scan/2, range/3, range/4, size/1]).
-export([catch_up/1, catch_up/2, confirm_skipped/1, contains_quickly/2]).
-export([ttl/2, version/2, table_change/1, fold/3]).
-export_type([cursor/0, version/0]).

-compile({no_auto_import, [size/1]}).

-include("ram.hrl").

%% A transaction's own writes come with the first chunk, and the later chunks skip those keys.
-type cursor() :: start | {Position :: non_neg_integer(), Skipped :: #{binary() => term()}}.

-type version() :: {ram_nif:epoch(), ram_nif:revision()} | absent | {written, ram_node:stored()}.

%% @doc Looks up a term in the usual case, as {@link ram_nif:fetch/3} does. After `wait', encode the
%% key and use {@link read/2}.
-spec fetch_quickly(term(), ram_options:t()) ->
    {ok, term()} | {stored, binary()} | error | none | wait.
fetch_quickly(Key, #options{table = Table, reads = Mode, raw = Raw}) ->
    case not Raw andalso ?MAY_READ_QUICKLY(Key) of
        true -> ram_nif:fetch(Table, Key, Mode);
        false -> wait
    end.

%% @doc The same for {@link ram_nif:contains/3}.
-spec contains_quickly(term(), ram_options:t()) -> ok | error | none | wait.
contains_quickly(Key, #options{table = Table, reads = Mode, raw = Raw}) ->
    case not Raw andalso ?MAY_READ_QUICKLY(Key) of
        true -> ram_nif:contains(Table, Key, Mode);
        false -> wait
    end.

%% @doc For a linearizable call that reads several things: see {@link ram_node:barrier/3}. The wait
%% is deducted from the timeout.
-spec catch_up(ram_options:t()) -> ram_options:t().
catch_up(#options{reads = now} = Options) -> Options;
catch_up(Options) -> catch_up(read, Options).

%% @doc The same, whatever the read mode. A transaction has its own barrier.
-spec catch_up(read | write, ram_options:t()) -> ram_options:t().
catch_up(Kind, #options{barrier = Before} = Options) ->
    case ram_transaction:is_running() orelse Before =:= none andalso ram_nif:may_read(none) of
        true ->
            Options;
        false ->
            Deadline = deadline(Options),
            Barrier = ram_node:barrier(Kind, Before, Deadline),
            Options#options{barrier = Barrier, timeout = ram_deadline:left(Deadline)}
    end.

%% @doc For a write that turns out to need no commit. If it has skipped its read barrier, it returns
%% to {@link ram_catalog:write/2}.
-spec confirm_skipped(ram_options:t()) -> true.
confirm_skipped(#options{barrier = skipped}) -> throw(?NEEDS_BARRIER);
confirm_skipped(_) -> true.

%% Outside a transaction, the NIF checks that the options still describe the table.
checked(#options{table = Table, definition = unknown}) -> Table;
checked(#options{table = Table, definition = Definition}) -> {Table, Definition}.

-spec read(binary(), ram_options:t()) -> ram_node:stored().
read(Key, #options{table = Table, reads = Mode, barrier = Barrier} = Options) ->
    case {ram_transaction:is_running(), Mode} of
        {true, _} -> ram_transaction:read(Table, Key);
        {false, now} -> element(1, ram_node:read_now(checked(Options), Key));
        {false, lease} ->
            element(1, ram_node:read(read, checked(Options), Key, Barrier, deadline(Options)))
    end.

-spec ttl(binary(), ram_options:t()) -> timeout() | none.
ttl(Key, #options{table = Table} = Options) ->
    case {read(Key, Options), ram_transaction:is_running()} of
        {none, _} -> none;
        {_, true} -> ram_transaction:ttl(Table, Key);
        {_, false} -> element(1, ram_node:ttl_now(checked(Options), Key))
    end.

%% @doc A linearizable read that does not copy the value. Equal versions of a key have equal values.
-spec version(binary(), ram_options:t()) -> version().
version(Key, #options{table = Table} = Options) ->
    case ram_transaction:is_running() of
        true ->
            ram_transaction:version(Table, Key);
        false ->
            _ = fence(Options),
            element(1, ram_node:version_now(checked(Options), Key))
    end.

%% @doc A linearizable read of the revision that last changed the table.
-spec table_change(ram_options:t()) -> ram_nif:revision().
table_change(#options{table = Table} = Options) ->
    case ram_transaction:is_running() of
        true ->
            ram_transaction:table_change(Table);
        false ->
            _ = ram_nif:may_read(Table) orelse fence(Options),
            ram_node:table_change_now(Table)
    end.

%% @doc Conditions must come first. Only the first edit's answer is returned, and only it may fail;
%% or else all edits are appends. If the guard fails, it returns to {@link ram_catalog:retry/1}.
-spec commit([ram_nif:operation()], ram_options:t()) -> ram_nif:outcome().
commit(Operations, Options) ->
    case ram_transaction:is_running() of
        true -> ram_transaction:write(Operations);
        false -> commit(Operations, Options, deadline(Options))
    end.

%% After a conflict, this node has every write that came before the commit.
commit(Operations, #options{guard = Guard}, Deadline) ->
    case ram_node:commit(Guard ++ ram_fill_mark:cancel_fills(Operations), Deadline) of
        conflict ->
            has_condition(Operations) andalso
                ram_node:still_hold(Guard, ram_node:own_commit(), Deadline) orelse
                throw(?START_AGAIN),
            conflict;
        Outcome ->
            Outcome
    end.

has_condition([First | _]) ->
    lists:member(element(1, First), [if_absent, if_present, if_epoch]).

%% @doc An atomic read-modify-write of one key. Returns the step's result.
-spec modify(binary(), ram_step:t(), ram_options:t()) -> term().
modify(Key, Step, #options{table = Table, ttl = Ttl, guard = Guard} = Options) ->
    case ram_transaction:is_running() of
        true ->
            {Result, New} = ram_step:run(Step, ram_transaction:read(Table, Key)),
            _ = ram_transaction:write([ram_update:edit(Table, Key, New, Ttl) || New =/= keep]),
            Result;
        false ->
            {Form, Decode, Change} = Step,
            Bound = {Form, Decode, ram_sandbox:bind(Change)},
            ram_update:modify(Table, Key, Bound, Ttl, Guard, Options#options.barrier,
                              deadline(Options))
    end.

%% @doc Returns the next rows of a table, perhaps none.
-spec scan(cursor(), ram_options:t()) -> {[{binary(), binary()}], cursor() | done}.
scan(start, #options{table = Table} = Options) ->
    Own =
        case ram_transaction:is_running() of
            true -> ram_transaction:own_writes(Table);
            false -> #{}
        end,
    {Rows, Next} = scan({0, Own}, Options),
    Add = fun(_, none, In) -> In; (Key, Stored, In) -> [{Key, Stored} | In] end,
    {maps:fold(Add, Rows, Own), Next};
scan({Position, Skipped}, #options{table = Table, reads = Mode} = Options) ->
    {Rows, Next} =
        case ram_transaction:is_running() of
            true ->
                ram_transaction:scan(Table, Position);
            false ->
                _ = Mode =:= now orelse fence(Options),
                erlang:delete_element(3, ram_node:scan(checked(Options), Position))
        end,
    {[Row || {Key, _} = Row <- Rows, not is_map_key(Key, Skipped)],
     case Next of 0 -> done; _ -> {Next, Skipped} end}.

%% @doc Returns about `Limit' rows from the start of a range, perhaps none, and the rest of it.
-spec range(ram_range:t(), pos_integer(), ram_options:t()) ->
    {[{binary(), binary()}], ram_range:t() | done}.
range(Range, Limit, Options) ->
    range(Range, Limit, all, Options).

%% @doc `Added' says which of the keys that the caller's transaction has added are among the rows.
%% A transaction that has written to the table cannot ask for `objects'.
-spec range(ram_range:t(), ram_nif:selection(), ram_transaction:added(), ram_options:t()) ->
    {[ram_nif:row()], ram_range:t() | done}.
range(Range, Limit, Added, #options{table = Table, reads = Mode} = Options) ->
    {Rows, Last} =
        case {ram_transaction:is_running(), Mode} of
            {true, _} ->
                ram_transaction:range(Table, Range, Limit, Added);
            {false, now} ->
                erlang:delete_element(3, ram_node:range_now(checked(Options), Range, Limit));
            {false, lease} ->
                Read = ram_node:range(checked(Options), Range, Limit, Options#options.barrier,
                                      deadline(Options)),
                erlang:delete_element(3, Read)
        end,
    {Rows, case Last of none -> done; _ -> ram_range:beyond(Last, Range) end}.

-spec size(ram_options:t()) -> non_neg_integer().
size(#options{table = Table} = Options) ->
    case ram_transaction:is_running() of
        true -> fold(fun(_, Count) -> Count + 1 end, 0, Options);
        false -> ram_node:table_size(Table, Options#options.barrier, deadline(Options))
    end.

-spec fold(fun(({binary(), binary()}, Acc) -> Acc), Acc, ram_options:t()) -> Acc.
fold(Fun, Acc, Options) ->
    fold(Fun, Acc, start, catch_up(Options)).

fold(_, Acc, done, _) ->
    Acc;
fold(Fun, Acc, Cursor, Options) ->
    {Rows, Next} = scan(Cursor, Options),
    fold(Fun, lists:foldl(Fun, Acc, Rows), Next, Options).

fence(#options{barrier = Barrier} = Options) ->
    ram_node:has_passed(Barrier) orelse ram_node:fence(deadline(Options)).

deadline(#options{timeout = Timeout}) ->
    ram_bootstrap_delay:deadline(Timeout).
