%% @private
%% @doc Runs a match specification over a table, one chunk of rows at a time.
-module(ram_ets_select).

-export([new/4, fold/3, page/2, next_page/1, edit/2]).
-export_type([query/0, continuation/0]).

-include("ram.hrl").

%% The VM may copy an object of this size, as the result of a match, in one step.
-define(COPY_BYTES_MAX, 8192).

%% The chunks of a range grow from the first size to the second, so that a small page reads little.
-define(FIRST_CHUNK_ROWS, 16).
-define(CHUNK_ROWS_MAX, 512).

-record(query, {
    spec :: ets:match_spec(),
    compiled :: ets:comp_match_spec() | undefined,
    options :: ram_options:t(),
    %% What is left to read: the keys that the specification binds, a range of an `ordered_set', or
    %% a `set' from a cursor on.
    source :: {keys, [binary()]} | ram_range:t() | ram_data:cursor() | done,
    chunk_rows = ?FIRST_CHUNK_ROWS :: pos_integer()
}).

-opaque query() :: #query{}.
-opaque continuation() :: {#query{}, Pending :: [term()], Limit :: pos_integer()}.

%% @doc A `set' ignores the direction.
-spec new(ets:match_spec(), pos_integer(), ram_range:direction(), ram_options:t()) -> query().
new([], _, _, Options) ->
    #query{spec = [], options = Options, source = done};
new(Spec, KeyPosition, Direction, Options) ->
    try ets:match_spec_compile(Spec) of
        Compiled ->
            #query{spec = Spec, compiled = Compiled, options = Options,
                   source = source([key_of(Head, KeyPosition) || {Head, _, _} <- Spec], Direction,
                                   Options)}
    catch
        error:badarg -> ram_error:badarg("not a match specification", Spec)
    end.

key_of(Head, KeyPosition) when tuple_size(Head) >= KeyPosition -> element(KeyPosition, Head);
key_of(_, _) -> '_'.

source(Patterns, Direction, #options{ordered = Ordered}) ->
    case {lists:all(fun ram_key:is_bound/1, Patterns), Ordered, Direction} of
        {true, false, _} -> {keys, encoded(fun ram_key:try_encode/1, Patterns)};
        {true, true, forward} -> {keys, encoded(fun ram_key:try_encode_ordered/1, Patterns)};
        {true, true, backward} ->
            {keys, lists:reverse(encoded(fun ram_key:try_encode_ordered/1, Patterns))};
        {false, true, _} -> ram_range:of_patterns(Patterns, Direction);
        {false, false, _} -> start
    end.

encoded(Encode, Keys) ->
    lists:usort(lists:map(Encode, Keys)) -- [bad_key].

-spec fold(fun((term(), Acc) -> Acc), Acc, query()) -> Acc.
fold(_, Acc, #query{source = done}) ->
    Acc;
fold(Fun, Acc, Query) ->
    {Rows, Rest} = next_rows(Query),
    fold(Fun, lists:foldl(Fun, Acc, matches(Rows, Query)), Rest).

-spec page(query(), pos_integer()) -> {[term()], continuation()} | '$end_of_table'.
page(Query, Limit) ->
    next_page({Query, [], Limit}).

-spec next_page(continuation()) -> {[term()], continuation()} | '$end_of_table'.
next_page({#query{source = done}, [], _}) ->
    '$end_of_table';
next_page({#query{source = Source} = Query, Pending, Limit})
  when Source =:= done; length(Pending) >= Limit ->
    {Page, Rest} = lists:split(min(Limit, length(Pending)), Pending),
    {Page, {Query, Rest, Limit}};
next_page({#query{} = Query, Pending, Limit}) ->
    {Rows, Rest} = next_rows(Query),
    next_page({Rest, Pending ++ matches(Rows, Query), Limit});
next_page(Other) ->
    ram_error:badarg("not a continuation", Other).

%% @doc `Edit' returns at most one operation for the key and the result of a match. Each chunk's
%% matches are read again and edited in a transaction of their own. Returns the number of edits.
-spec edit(fun((binary(), term()) -> [ram_nif:operation()]), query()) -> non_neg_integer().
edit(Edit, Query) ->
    edit(Edit, Query, 0).

edit(_, #query{source = done}, Count) ->
    Count;
edit(Edit, #query{options = Options} = Query, Count) ->
    {Rows, Rest} = next_rows(Query),
    Keys = [element(3, Operation) || Operation <- edits(Edit, Rows, Query)],
    Commit = fun() ->
        Operations = edits(Edit, read_rows(Keys, Options), Query),
        {ok, _, _} = ram_data:commit(Operations, Options),
        length(Operations)
    end,
    edit(Edit, Rest, Count + ram_transaction:run(Commit, ram_deadline:in(?DEFAULT_TIMEOUT_MS))).

edits(Edit, Rows, Query) ->
    [Operation || {Key, _} = Row <- Rows, Result <- match(Row, Query),
                  Operation <- Edit(Key, Result)].

next_rows(#query{source = {keys, Keys}, options = Options} = Query) ->
    {read_rows(Keys, Options), Query#query{source = done}};
next_rows(#query{source = {range, _, _, _} = Range, chunk_rows = Limit} = Query) ->
    {Rows, Rest} = ram_data:range(Range, Limit, Query#query.options),
    {Rows, Query#query{source = Rest, chunk_rows = min(4 * Limit, ?CHUNK_ROWS_MAX)}};
next_rows(#query{source = Cursor, options = Options} = Query) ->
    {Rows, Next} = ram_data:scan(Cursor, Options),
    {Rows, Query#query{source = Next}}.

read_rows(Keys, Options) ->
    [{Key, Value} || Key <- Keys, Value <- [ram_data:read(Key, Options)], Value =/= none].

%% Row by row, so that the process yields: decoding counts as work, and matching hardly does.
matches(Rows, Query) ->
    [Match || Row <- Rows, Match <- match(Row, Query)].

match({Key, Value}, #query{spec = Spec, compiled = Compiled}) ->
    Object = ram_value:decode_object(ram_key:decode(Key), Value),
    case byte_size(Key) + byte_size(Value) =< ?COPY_BYTES_MAX of
        true -> ets:match_spec_run([Object], Compiled);
        false -> ram_ets_match:run(Object, Spec)
    end.
